/**
 * One subscription to a topic. It keeps the number of its next message, and reads the messages by their numbers.
 * - Each message is emitted once and in order, or is counted in a gap.
 * - The Stat of the folder tells how many messages are new. So the folder is listed only at the start and at a gap.
 * - Nothing is buffered beyond one round of reads. Subscribers share the reads (topic-source.ts), not the position.
 */

import type { Subscriber } from 'rxjs'
import type { Client } from '../../client/client.js'
import { type HeldSession, internalsOf } from '../../client/session/client-internals.js'
import type { ExistsState } from '../../client/streams/streams.js'
import { type Codec, raw, tryDecode } from '../../client/values/codec.js'
import type { Stat } from '../../client/values/stat.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { fenceOf } from '../../model/fence.js'
import type { LossyRestore } from '../../model/messages/durability.js'
import { zxidFromBigint, zxidToBigint } from '../../model/zxid.js'
import { unlessAborted, untilDone } from '../lease/scope.js'
import { compareSequence } from '../lease/sequence.js'
import type { TopicLayout } from './topic-layout.js'
import { READS_AT_ONCE, TopicSource } from './topic-source.js'

/** The first record of a subscription. Every message that is published after it follows, or a gap. */
export interface TopicStart {
  readonly type: 'start'
  /** Pass it as `since` to resume after this record. */
  readonly token: string
}

/** A message of a topic. */
export interface TopicMessage<T> {
  readonly type: 'message'
  readonly value: T
  /** When it was published: the leader's wall clock, in ms since 1970. */
  readonly time: number
  /** Pass it as `since` to resume after this record. */
  readonly token: string
}

/** Messages are missing here: they have left the backlog, or one does not decode. Reload what they would update. */
export interface TopicGap {
  readonly type: 'gap'
  /** How many. Undefined if the topic was deleted, a restore may have lost some, or `since` is of another topic. */
  readonly missed: number | undefined
  /** Why the message does not decode. */
  readonly invalid?: ZooKeeperError
  /** Pass it as `since` to resume after this record. */
  readonly token: string
}

/** What `messages$` emits. */
export type TopicRecord<T> = TopicStart | TopicMessage<T> | TopicGap

export interface Position {
  /** Tells a folder from one that was deleted. After a lossy restore, the epoch of the last one follows. */
  readonly folder: string
  readonly next: number
}

/** Before the first message of a topic. */
const BEGINNING: Position = { folder: '0', next: 0 }
/** Matches no folder. */
const LOST_FOLDER = ''

/** Throws INVALID_TOKEN. */
export function positionOf(token: string, path: string): Position {
  const [, folder, next] = /^t([0-9a-z-]{1,40})\.(-?\d{1,10})$/.exec(token) ?? []
  if (folder !== undefined) return { folder, next: Number(next) | 0 }
  throw new ZooKeeperError('INVALID_TOKEN', 'messages$: since must be the token of a record of a topic', { path })
}

export class TopicReader<T> {
  readonly #zk: Client
  readonly #codec: Codec<T>
  readonly #layout: TopicLayout
  readonly #subscriber: Subscriber<TopicRecord<T>>
  readonly #stop = new AbortController()
  #position: Position | undefined
  /** The newest known state of the folder, and the number after its last message. Undefined if a listing is needed. */
  #known: { readonly stat: Stat; readonly end: number } | undefined
  /** A state from the watch that is not yet in `#known`. */
  #change: ExistsState | undefined
  /** The session in which `#known` was listed. */
  #listedIn: HeldSession | undefined
  #isStarted = false
  #isReading = false

  constructor(zk: Client<T>, codec: Codec<T>, layout: TopicLayout, subscriber: Subscriber<TopicRecord<T>>) {
    this.#zk = zk.withCodec(raw)
    this.#codec = codec
    this.#layout = layout
    this.#subscriber = subscriber
  }

  /** The first read is sent at once, so it precedes a `publish` of this client that follows the subscription. */
  start(since: Position | undefined): void {
    const subscriber = this.#subscriber
    this.#position = since
    subscriber.add(() => this.#stop.abort('unsubscribed'))
    void this.#read()
    subscriber.add(
      this.#zk.exists$(this.#layout.messages).subscribe({
        next: state => {
          this.#change = state
          if (!this.#isReading) void this.#read()
        },
        error: error => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
  }

  async #read(): Promise<void> {
    const { signal } = this.#stop
    const read = (source: TopicSource) =>
      untilDone(internalsOf(this.#zk), signal, () => unlessAborted(signal, this.#catchUp(source, signal)))
    this.#isReading = true
    try {
      do await TopicSource.use(this.#zk, this.#layout, read)
      while (this.#change !== undefined)
    } catch (error) {
      if (hasCode(error, 'CLOSED')) this.#subscriber.complete()
      else if (!signal.aborted) this.#subscriber.error(error)
    }
    this.#isReading = false
  }

  async #catchUp(source: TopicSource, signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted()
      if (this.#mayHaveLostWrites) await this.#verifyPosition()
      this.#applyChange()
      if (this.#known === undefined) await this.#list(source)
      if (this.#known === undefined) return
      const { stat: folder, end } = this.#known
      const { next } = this.#position!
      const count = compareSequence(end, next)
      if (count <= 0) return
      const numbers = Array.from({ length: Math.min(count, READS_AT_ONCE) }, (_, index) => (next + index) | 0)
      for (const read of await Promise.all(numbers.map(number => source.message(folder, number)))) {
        // A later znode of that name belongs to a folder that was created again.
        if (read === undefined || read.stat.czxid > folder.pzxid) {
          this.#known = undefined
          break
        }
        this.#emit(read.value, read.stat)
      }
    }
  }

  /** A new session may belong to an ensemble that was restored from a backup, and gives out the same numbers again. */
  get #mayHaveLostWrites(): boolean {
    const [known, change] = [this.#known?.stat, this.#change?.stat]
    if (known === undefined || change === undefined || change.pzxid === known.pzxid) return false
    return internalsOf(this.#zk).session !== this.#listedIn
  }

  /** The next listing reports a gap if the last number that was read is unused, or belongs to a later message. */
  async #verifyPosition(): Promise<void> {
    const { next } = this.#position!
    const last = await this.#zk.exists(this.#layout.message((next - 1) | 0), { signal: this.#stop.signal })
    const { pzxid } = this.#known!.stat
    // For a loss that the store has recorded, the listing finds the exact position.
    if (last && last.czxid > pzxid && (await this.#lossesSince(pzxid)).length === 0)
      this.#position = { folder: LOST_FOLDER, next }
    this.#known = undefined
  }

  /** Without those of release 0.4, whose tokens do not say on which side of a loss they were made. */
  async #lossesSince(zxid: bigint): Promise<readonly LossyRestore[]> {
    const losses = await internalsOf(this.#zk).durability?.lossesSince(zxid, this.#stop.signal)
    return losses?.filter(({ at }) => at !== undefined) ?? []
  }

  /** How many of these messages are known to precede the loss. */
  async #countKept(numbers: readonly number[], { kept }: LossyRestore): Promise<number> {
    let [count, low, high] = [0, 0, numbers.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      const stat = await this.#zk.exists(this.#layout.message(numbers[middle]!), { signal: this.#stop.signal })
      const isKept = stat !== undefined && stat.czxid <= zxidToBigint(kept)
      if (isKept) count = middle + 1
      // The oldest messages may have left the backlog since the listing. Only later ones can still tell.
      if (isKept || stat === undefined) low = middle + 1
      else high = middle
    }
    return count
  }

  #applyChange(): void {
    const [known, change] = [this.#known, this.#change]
    this.#change = undefined
    if (known === undefined || change === undefined) return
    const { stat } = change
    // A new epoch may follow a loss, which the tokens must name.
    if (stat?.czxid !== known.stat.czxid || stat.pzxid >> 32n !== known.stat.pzxid >> 32n) this.#known = undefined
    else if (stat.pzxid > known.stat.pzxid)
      this.#known = { stat, end: (known.end + createdBetween(known.stat, stat)) | 0 }
  }

  #emit(data: Uint8Array | undefined, { ctime }: Stat): void {
    const { folder, next } = this.#position!
    const { value, invalid } = tryDecode(this.#codec, data ?? null, this.#layout.message(next))
    const token = this.#moveTo({ folder, next: (next + 1) | 0 })
    this.#subscriber.next(
      invalid === undefined
        ? { type: 'message', value: value as T, time: ctime, token }
        : { type: 'gap', missed: 1, invalid, token },
    )
  }

  /** Finds the position among the messages that exist, and reports what is missing before it. */
  async #list(source: TopicSource): Promise<void> {
    // A token may come from a replica that is ahead of this one.
    const fresh = !this.#isStarted && this.#position !== undefined
    const found = await (this.#isStarted || fresh ? source.nextListing(fresh) : source.earliestListing())
    if (found === undefined) {
      this.#begin(BEGINNING)
      if (this.#position?.folder !== BEGINNING.folder) this.#skipTo(BEGINNING, undefined)
      return
    }
    const { stat, numbers } = found
    const deleted = createdBetween({ cversion: 0, numChildren: 0 }, stat) - stat.numChildren
    const end = numbers.length === 0 ? deleted : (numbers.at(-1)! + 1) | 0
    const znode = `${stat.czxid.toString(36)}-${stat.ctime.toString(36)}`
    const losses = await this.#lossesSince(stat.czxid)
    const folder = losses.length === 0 ? znode : `${znode}-${losses.at(-1)!.epoch.toString(36)}`
    const [czxid, ctime, knownLoss = '0'] = (this.#position?.folder ?? folder).split('-')
    const isSameZnode = isSameFolder(`${czxid}-${ctime}`, znode)
    const loss = isSameZnode ? losses.find(({ epoch }) => epoch > Number.parseInt(knownLoss, 36)) : undefined
    const kept = loss && (await this.#countKept(numbers, loss))
    this.#known = { stat, end }
    this.#listedIn = internalsOf(this.#zk).session
    this.#begin({ folder, next: end })

    const { folder: former, next } = this.#position!
    const oldest = { folder, next: numbers[0] ?? end }
    if (former === BEGINNING.folder) this.#skipTo(oldest, deleted)
    else if (kept !== undefined && (kept === 0 || compareSequence(next, numbers[kept] ?? end) > 0))
      this.#skipTo({ folder, next: numbers[kept] ?? end }, undefined)
    else if (!isSameZnode || compareSequence(next, end) > 0) this.#skipTo(oldest, undefined)
    else {
      const following = numbers.find(number => compareSequence(number, next) >= 0) ?? end
      this.#skipTo({ folder, next: following }, compareSequence(following, next))
    }
  }

  /** @param now the position of a subscription without `since` */
  #begin(now: Position): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.#subscriber.next({ type: 'start', token: this.#moveTo(this.#position ?? now) })
  }

  #skipTo(position: Position, missed: number | undefined): void {
    const token = this.#moveTo(position)
    if (missed !== 0) this.#subscriber.next({ type: 'gap', missed, token })
  }

  /** Returns the token of the position. */
  #moveTo(position: Position): string {
    this.#position = position
    return `t${position.folder}.${position.next}`
  }
}

/** A move to Apache ZooKeeper changes the czxid of a folder, and keeps its fence. */
function isSameFolder(one: string, other: string): boolean {
  const withFence = (folder: string): string =>
    folder.replace(/^[0-9a-z]+/, digits => {
      const czxid = [...digits].reduce((sum, digit) => sum * 36n + BigInt(Number.parseInt(digit, 36)), 0n)
      return `${fenceOf(zxidFromBigint(czxid))}`
    })
  return withFence(one) === withFence(other)
}

type Counts = Pick<Stat, 'cversion' | 'numChildren'>

/** How many children were created between two states. `cversion` counts creations and deletions, in 32 bits. */
function createdBetween(earlier: Counts, later: Counts): number {
  return (later.cversion - earlier.cversion + later.numChildren - earlier.numChildren) >>> 1
}
