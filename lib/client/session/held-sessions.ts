/**
 * The successive sessions of one client, for code that depends on a session's lease and on its end.
 *
 * - Listeners are notified of the end before any call or stream of the application.
 * - A session that has ended never becomes current again.
 */
import { BehaviorSubject, filter, type Observable } from 'rxjs'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import type { ClientClock } from '../../platform/clock.js'
import type { HeldSession, SessionWait } from './client-internals.js'
import { endedBy } from './session-end.js'
import type { SessionInfo } from './session-types.js'

class Held implements HeldSession {
  readonly id: bigint
  readonly #clock: ClientClock
  readonly #listeners = new Set<(error: ZooKeeperError) => void>()
  #timeoutMs: number
  #until: () => number
  #end: ZooKeeperError | undefined

  constructor({ id, timeoutMs }: SessionInfo, until: () => number, clock: ClientClock) {
    this.id = id
    this.#timeoutMs = timeoutMs
    this.#until = until
    this.#clock = clock
  }

  get timeoutMs(): number {
    return this.#timeoutMs
  }

  get heldUntil(): number {
    return this.#until()
  }

  onEnd(listener: (error: ZooKeeperError) => void): () => void {
    // A new function each time, because the same listener may be registered twice.
    const called = (error: ZooKeeperError): void => {
      if (this.#listeners.delete(called)) listener(error)
    }
    this.#listeners.add(called)
    const end = this.#end
    if (end !== undefined) queueMicrotask(() => called(end))
    return () => {
      this.#listeners.delete(called)
    }
  }

  /** The session continues on a new attachment. */
  continues({ timeoutMs }: SessionInfo, until: () => number): void {
    this.#timeoutMs = timeoutMs
    this.#until = until
  }

  ended(error: ZooKeeperError): void {
    this.#end = error
    const until = Math.min(this.#until(), this.#clock.now())
    this.#until = () => until
    for (const called of [...this.#listeners]) called(error)
  }
}

export class HeldSessions {
  readonly #clock: ClientClock
  readonly #waiting = new Set<() => void>()
  readonly #news = new BehaviorSubject<SessionInfo | undefined>(undefined)
  #present: Held | undefined
  #end: ZooKeeperError | undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /** The current session, then each new one. Completes when the client has ended. */
  get session$(): Observable<SessionInfo> {
    return this.#news.pipe(filter(session => session !== undefined))
  }

  get present(): HeldSession | undefined {
    return this.#present
  }

  /** The client is attached. @param until returns the end of the session's lease. */
  attached(session: SessionInfo, until: () => number): void {
    if (this.#end !== undefined) return
    if (this.#present?.id === session.id) {
      this.#present.continues(session, until)
      return
    }
    // A read-only server and its ensemble do not share sessions.
    if (this.#present !== undefined) this.ended(endedBy('SESSION_EXPIRED'))
    this.#present = new Held(session, until, this.#clock)
    this.#look()
    this.#news.next(session)
  }

  /** The current session has ended. */
  ended(error: ZooKeeperError): void {
    const ended = this.#present
    this.#present = undefined
    if (ended !== undefined) this.#news.next(undefined)
    ended?.ended(error)
  }

  /** The client has ended, and with it its session. Only the first call counts. */
  over(error: ZooKeeperError): void {
    if (this.#end !== undefined) return
    this.#end = error
    this.ended(error)
    this.#look()
    this.#news.complete()
  }

  /** Resolves with the current session, or with the next one. */
  next({ signal, deadline }: SessionWait): Promise<HeldSession> {
    return new Promise((resolve, reject) => {
      const giveUp = (code: ErrorCode, message: string, cause?: unknown): void => {
        settle()
        reject(new ZooKeeperError(code, `waiting for a session: ${message}`, { cause }))
      }
      const look = (): void => {
        if (this.#end === undefined && this.#present === undefined) return
        settle()
        if (this.#present !== undefined) resolve(this.#present)
        else reject(this.#end)
      }
      const settle = (): void => {
        this.#waiting.delete(look)
        cancel?.()
        unlisten?.()
        over?.()
      }
      let cancel: (() => void) | undefined
      let unlisten: (() => void) | undefined
      let over: (() => void) | undefined
      const aborted = (): void => giveUp('ABORTED', 'aborted by its signal', signal?.reason)
      const late = (): void => giveUp('CONNECTION_LOSS', 'there is none at the deadline')
      if (signal?.aborted === true) return aborted()
      if (this.#end !== undefined || this.#present !== undefined) return look()
      const leftMs = deadline === undefined ? undefined : deadline - this.#clock.now()
      if (leftMs !== undefined && leftMs <= 0) return late()
      this.#waiting.add(look)
      over = this.#clock.waiting?.()
      unlisten = signal && onAbort(signal, aborted)
      if (leftMs !== undefined && leftMs !== Number.POSITIVE_INFINITY) cancel = this.#clock.schedule(leftMs, late)
    })
  }

  #look(): void {
    for (const look of [...this.#waiting]) look()
  }
}
