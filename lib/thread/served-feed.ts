/**
 * The peer's end of one feed of the application. When the backlog is full, the feed pauses until the backlog is read.
 *
 * - `changes$` then resumes from the log, as with a token. If transactions are missing, it gets a snapshot.
 * - A mirror is stale during the pause, and then gets a snapshot.
 */
import type { Channel } from '../client/channel/channel.ts'
import type { CommittedTransaction, FollowedZnode, SubtreeFeedReceiver } from '../client/channel/subtree-feed.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import { MAX_COUNTER, MAX_EPOCH, type Zxid } from '../model/zxid.ts'
import { queueMicrotask } from '../platform/timers.ts'
import { type Backlog, OVERHEAD_BYTES } from './backlog.ts'
import type { PeerMailbox } from './mailbox.ts'
import type { Of } from './messages.ts'
import { pack } from './packed.ts'

/** A snapshot is sent in chunks of this size, one per event-loop turn. */
const CHUNK_BYTES = 128 * 1024

export class ServedFeed implements SubtreeFeedReceiver {
  readonly #request: Of<'follow'>
  readonly #channel: Channel
  readonly #mailbox: PeerMailbox
  readonly #backlog: Backlog
  #stop: () => void
  #cancelled = false
  #unreadSnapshots = 0
  /** The mirror was marked stale only because of a pause. */
  #isBehind = false

  constructor(request: Of<'follow'>, channel: Channel, mailbox: PeerMailbox, backlog: Backlog) {
    this.#request = request
    this.#channel = channel
    this.#mailbox = mailbox
    this.#backlog = backlog
    this.#stop = channel.followSubtree!(request.path, request.options, this)
  }

  cancel(): void {
    this.#cancelled = true
    this.#stop()
  }

  snapshot(
    zxid: Zxid,
    znodes: ReadonlyMap<string, FollowedZnode>,
    why: Of<'snapshot'>['why'],
    time?: number,
    isHidden = false,
  ): void {
    const { id } = this.#request
    for (const chunk of chunksOf(znodes)) {
      this.#mailbox.endBatch()
      this.#mailbox.send({ kind: 'znodes', id, znodes: chunk })
    }
    this.#mailbox.send({ kind: 'snapshot', id, zxid, why: this.#isBehind ? 'resynchronised' : why, time, isHidden })
    // Snapshots are counted separately. Otherwise one that exceeds the backlog would trigger the next snapshot.
    this.#mailbox.whenRead(() => this.#unreadSnapshots--)
    if (++this.#unreadSnapshots > 1) this.#pause(zxid)
    // A stale replica has reported that before its snapshot.
    else queueMicrotask(() => this.#isBehind && this.stale(false))
  }

  transactions(list: readonly CommittedTransaction[]): void {
    this.#mailbox.send({ kind: 'transactions', id: this.#request.id, list })
    this.#backlog.add(bytesOf(list))
    if (this.#backlog.full) this.#pause(list.at(-1)!.zxid)
  }

  stale(stale: boolean): void {
    this.#isBehind = false
    this.#mailbox.send({ kind: 'stale', id: this.#request.id, stale })
  }

  ended(error: ZooKeeperError | undefined): void {
    this.#mailbox.send({ kind: 'feedEnded', id: this.#request.id, error: pack(error) })
  }

  /** @param since the last transaction that was sent. */
  #pause(since: Zxid): void {
    const { path, options } = this.#request
    const { recursive, credentials, presentOnly = false } = options
    this.#stop()
    if (presentOnly) {
      this.stale(true)
      // This feed delivers nothing. It lets the peer name the mirror as one that has not confirmed a change.
      const never = { epoch: MAX_EPOCH, counter: MAX_COUNTER }
      this.#stop = this.#channel.followSubtree!(path, { presentOnly, since: never }, this)
    }
    this.#mailbox.whenRead(() => {
      if (this.#cancelled) return
      this.#stop()
      this.#isBehind = presentOnly
      this.#stop = this.#channel.followSubtree!(path, presentOnly ? options : { recursive, credentials, since }, this)
    })
  }
}

function* chunksOf(znodes: ReadonlyMap<string, FollowedZnode>): Generator<Of<'znodes'>['znodes']> {
  let chunk: [string, FollowedZnode][] = []
  let bytes = 0
  for (const [path, znode] of znodes) {
    chunk.push([path, znode])
    bytes += OVERHEAD_BYTES + path.length + (znode.data?.length ?? 0)
    if (bytes < CHUNK_BYTES) continue
    yield chunk
    chunk = []
    bytes = 0
  }
  yield chunk
}

function bytesOf(list: readonly CommittedTransaction[]): number {
  let bytes = 0
  // Cloning a view copies its whole buffer, and short values share a buffer (model/tree/znode-data.ts).
  const buffers = new Set<ArrayBufferLike | undefined>()
  for (const { changes } of list) {
    for (const { path, data, previous } of changes) {
      bytes += OVERHEAD_BYTES + path.length
      buffers.add(data?.buffer).add(previous?.buffer)
    }
  }
  for (const buffer of buffers) bytes += buffer?.byteLength ?? 0
  return bytes
}
