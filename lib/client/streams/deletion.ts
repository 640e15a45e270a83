/**
 * Reports once that a znode is gone. Unlike `exists$`, it needs no read after the event.
 * A peer in this process adds the znode's siblings to that event, so the next waiter for a lock needs no other read.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { sessionIdToBigint } from '../../model/ids.ts'
import type { Response } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import { ConflatedRead } from './observe.ts'
import type { Watches, WatchObserver } from './watches.ts'

/** No method is called synchronously. */
export interface DeletionSink {
  /** A read has found the znode. */
  present(): void
  /** @param siblings the children of its parent, as a read would list them now. Undefined if it takes that read. */
  gone(siblings: readonly string[] | undefined): void
  failed(error: ZooKeeperError): void
}

/** Returns the function that stops watching. Throws if the client has ended. */
export function watchDeletion(session: Session, watches: Watches, path: string, sink: DeletionSink): () => void {
  const { end } = session
  if (end !== undefined) throw end
  const observer = new DeletionObserver(session, path, sink)
  const unwatch = watches.observe(path, 'persistent', observer)
  return () => {
    observer.read.stop()
    unwatch()
  }
}

class DeletionObserver implements WatchObserver {
  readonly wantsSiblings = true
  readonly read: ConflatedRead
  readonly #session: Session
  readonly #sink: DeletionSink
  #isOwn = false

  constructor(session: Session, path: string, sink: DeletionSink) {
    this.#session = session
    this.#sink = sink
    this.read = new ConflatedRead(
      session,
      { kind: 'exists', path, watch: false },
      response => this.#answered(response, path),
      error => sink.failed(error),
    )
  }

  event({ type, zxid, siblings }: WatchEvent): void {
    if (type !== 'deleted') return
    // The reply to the session's own delete follows the event. A read lets `release()` resolve before the next grant.
    const replacesRead = siblings !== undefined && !this.#isOwn && this.#session.acceptsAsRead(zxid!)
    this.#sink.gone(replacesRead ? siblings : undefined)
  }

  resumed(): void {
    this.read.read()
  }

  suspended(): void {}

  ended(error: ZooKeeperError | undefined): void {
    this.#sink.failed(error ?? new ZooKeeperError('CLOSED', 'the client was closed'))
  }

  #answered(response: Response, path: string): void {
    if (response.kind !== 'error') {
      const owner = response.kind === 'stat' ? response.stat.ephemeralOwner : undefined
      this.#isOwn = owner !== undefined && sessionIdToBigint(owner) === this.#session.info.id
      this.#sink.present()
    } else if (response.code === 'NO_NODE') this.#sink.gone(undefined)
    else this.#sink.failed(replyError(response, 'exists', path))
  }
}
