/**
 * What a simulated disk should contain: the log, the epochs, the tree of the last checkpoint and the durable watermark.
 * - Entries are one chain from `base`, and base ≤ checkpoint ≤ last (Z30).
 * - A change is complete when its method returns.
 * - Flaws are not here but in disk-flaws.ts.
 * Mirrors storage/level/log/log-store.ts and tree-store.ts.
 */

import type { SessionId } from '../../../../lib/model/ids.ts'
import { invariant } from '../../../../lib/model/invariant.ts'
import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { EMPTY_DIGEST } from '../../../../lib/model/tree/digest.ts'
import type { ReplicaChanges, ReplicaImage } from '../../../../lib/model/tree/replica-image.ts'
import type { SessionRecord } from '../../../../lib/model/tree/session-record.ts'
import type { Znode } from '../../../../lib/model/tree/znode.ts'
import { isAfter, isAtMost, sameZxid, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import { requireChained, requireNotBeforeCheckpoint, requireRising } from '../../../../lib/storage/storage.ts'
import { SimulatedMark } from './simulated-watermark.ts'

export interface Checkpoint {
  readonly generation: number
  readonly zxid: Zxid
  readonly time: number
  readonly digest: ReplicaImage['digest']
  readonly nodes: Map<string, Znode>
  readonly sessions: Map<SessionId, SessionRecord>
}

const NO_EPOCHS: Epochs = { accepted: 0, current: 0 }

export class DiskContent {
  epochs: Epochs
  base: Zxid = ZERO
  entries: Proposal[] = []
  checkpoint: Checkpoint = emptyCheckpoint()
  readonly mark: SimulatedMark

  constructor(epochs: Epochs = NO_EPOCHS) {
    this.epochs = epochs
    this.mark = new SimulatedMark({ generation: 1, zxid: ZERO, epochs })
  }

  get last(): Zxid {
    return this.entries.at(-1)?.zxid ?? this.base
  }

  /** Whether this disk has been given the entry, in its log or below. */
  covers(zxid: Zxid): boolean {
    return isAtMost(zxid, this.checkpoint.zxid) || isAtMost(zxid, this.base) || this.find(zxid) !== undefined
  }

  find(zxid: Zxid): Proposal | undefined {
    const found = this.entries[this.firstFrom(zxid)]
    return found !== undefined && sameZxid(found.zxid, zxid) ? found : undefined
  }

  /** Index of the first entry that is not before `zxid`. */
  firstFrom(zxid: Zxid): number {
    let low = 0
    let high = this.entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isAfter(zxid, this.entries[middle]!.zxid)) low = middle + 1
      else high = middle
    }
    return low
  }

  append(entries: readonly Proposal[]): void {
    requireChained(this.last, entries)
    for (const entry of entries) this.entries.push(entry)
  }

  /** The watermark is written first: see `truncated`. */
  truncate(after: Zxid): readonly Proposal[] {
    invariant(this.covers(after), 'Z19: a log is cut only at an entry it has')
    requireNotBeforeCheckpoint(this.checkpoint.zxid, after)
    const kept = this.entries.filter(each => isAtMost(each.zxid, after))
    const dropped = this.entries.slice(kept.length)
    this.entries = kept
    return dropped
  }

  saveEpochs(epochs: Epochs): Epochs {
    const before = this.epochs
    requireRising(before, epochs)
    this.epochs = epochs
    return before
  }

  /** The switch: it makes the received tree valid and the log of the previous generation void. */
  install({ zxid, time, digest, nodes, sessions }: ReplicaImage): readonly Proposal[] {
    const dropped = this.entries
    const generation = this.checkpoint.generation + 1
    const bySession = new Map([...sessions].map(each => [each.session, each]))
    this.checkpoint = { generation, zxid, time, digest, nodes: new Map(nodes), sessions: bySession }
    this.base = zxid
    this.entries = []
    return dropped
  }

  writeCheckpoint({ zxid, time, digest, nodes, sessions }: ReplicaChanges): void {
    invariant(isAtMost(zxid, this.last), 'Z30: a checkpoint is never ahead of its log')
    const { generation, nodes: all, sessions: allSessions } = this.checkpoint
    for (const [path, znode] of nodes) put(all, path, znode)
    for (const [session, record] of sessions) put(allSessions, session, record)
    this.checkpoint = { generation, zxid, time, digest, nodes: all, sessions: allSessions }
  }

  /** Drops history older than the checkpoint, except the last `entriesKept` entries. */
  purge(entriesKept: number): void {
    const behind = this.entries.findIndex(each => isAfter(each.zxid, this.checkpoint.zxid))
    const drop = (behind === -1 ? this.entries.length : behind) - entriesKept
    if (drop <= 0) return
    this.dropUpTo(this.entries[drop - 1]!.zxid)
  }

  dropUpTo(base: Zxid): void {
    this.base = base
    this.entries = this.entries.filter(each => isAfter(each.zxid, base))
  }
}

export function emptyCheckpoint(): Checkpoint {
  return { generation: 1, zxid: ZERO, time: 0, digest: EMPTY_DIGEST, nodes: new Map(), sessions: new Map() }
}

function put<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}
