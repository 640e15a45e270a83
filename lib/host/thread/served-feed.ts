/**
 * One feed of the application, in the peer's thread. It pauses when too much is unread, until the application has read
 * all of it.
 *
 * - `changes$` then goes on from the log, as with a token: no transaction is missing, or a snapshot says so.
 * - A mirror is stale during the pause, and then gets a snapshot.
 */
import type { Channel } from '../../client/channel/channel.js'
import type { CommittedTransaction, FollowedZnode, SubtreeFeedReceiver } from '../../client/channel/subtree-feed.js'
import type { ZooKeeperError } from '../../model/errors.js'
import type { Zxid } from '../../model/zxid.js'
import { type Backlog, OVERHEAD_BYTES } from './backlog.js'
import type { PeerMailbox } from './mailbox.js'
import type { Of } from './messages.js'
import { pack } from './packed.js'

/** A snapshot crosses in parts of this size, one a turn. */
const PART_BYTES = 128 * 1024

export class ServedFeed implements SubtreeFeedReceiver {
  readonly #asked: Of<'follow'>
  readonly #channel: Channel
  readonly #mailbox: PeerMailbox
  readonly #backlog: Backlog
  #stop: () => void
  #isLeft = false
  #unreadSnapshots = 0
  /** A mirror was told that it is stale only because of a pause. */
  #isBehind = false

  constructor(asked: Of<'follow'>, channel: Channel, mailbox: PeerMailbox, backlog: Backlog) {
    this.#asked = asked
    this.#channel = channel
    this.#mailbox = mailbox
    this.#backlog = backlog
    this.#stop = channel.followSubtree!(asked.path, asked.options, this)
  }

  leave(): void {
    this.#isLeft = true
    this.#stop()
  }

  snapshot(zxid: Zxid, znodes: ReadonlyMap<string, FollowedZnode>, why: Of<'snapshot'>['why'], time?: number): void {
    const { id } = this.#asked
    for (const part of partsOf(znodes)) {
      this.#mailbox.endBatch()
      this.#mailbox.send({ kind: 'znodes', id, znodes: part })
    }
    this.#mailbox.send({ kind: 'snapshot', id, zxid, why: this.#isBehind ? 'resynchronised' : why, time })
    // Snapshots are counted apart. One that is larger than the backlog would otherwise cause the next one.
    this.#mailbox.whenRead(() => this.#unreadSnapshots--)
    if (++this.#unreadSnapshots > 1) this.#pause(zxid)
    // A replica that is stale says so right after its snapshot.
    else queueMicrotask(() => this.#isBehind && this.stale(false))
  }

  transactions(list: readonly CommittedTransaction[]): void {
    this.#mailbox.send({ kind: 'transactions', id: this.#asked.id, list })
    this.#backlog.add(bytesOf(list))
    if (this.#backlog.full) this.#pause(list.at(-1)!.zxid)
  }

  stale(stale: boolean): void {
    this.#isBehind = false
    this.#mailbox.send({ kind: 'stale', id: this.#asked.id, stale })
  }

  ended(error: ZooKeeperError | undefined): void {
    this.#mailbox.send({ kind: 'feedEnded', id: this.#asked.id, error: pack(error) })
  }

  /** @param since the last transaction that was sent. */
  #pause(since: Zxid): void {
    const { path, options } = this.#asked
    const { recursive, presentOnly = false } = options
    this.#stop()
    if (presentOnly) this.stale(true)
    this.#mailbox.whenRead(() => {
      if (this.#isLeft) return
      this.#isBehind = presentOnly
      this.#stop = this.#channel.followSubtree!(path, presentOnly ? { recursive } : { recursive, since }, this)
    })
  }
}

function* partsOf(znodes: ReadonlyMap<string, FollowedZnode>): Generator<Of<'znodes'>['znodes']> {
  let part: [string, FollowedZnode][] = []
  let bytes = 0
  for (const [path, znode] of znodes) {
    part.push([path, znode])
    bytes += OVERHEAD_BYTES + path.length + (znode.data?.length ?? 0)
    if (bytes < PART_BYTES) continue
    yield part
    part = []
    bytes = 0
  }
  yield part
}

function bytesOf(list: readonly CommittedTransaction[]): number {
  let bytes = 0
  // A clone of a view has the view's whole buffer, and short data share a buffer (model/tree/znode-data.ts).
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
