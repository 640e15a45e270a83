/**
 * The flaws of a simulated disk, an overlay on its content: what a read returns instead of what was written.
 * - A record without a flaw reads as written. Writing a record removes its flaw.
 * - Flaws are bit rot, lost and misdirected writes, lost names, old copies, and torn writes (the tail).
 * - The consequences are not decided here. The reader finds them (disk-opening.ts, simulated-disk.ts), and a checker
 *   compares them with the content.
 */

import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import type { Znode } from '../../../../lib/model/tree/znode.ts'
import { isAfter, isAtMost, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import { zxidKey } from '../zxid-key.ts'
import type { Checkpoint, DiskContent } from './disk-content.ts'

/** A value with its checksum, as it is stored. */
export class StoredValue<T> {
  readonly content: T
  readonly intact: boolean

  constructor(content: T, intact: boolean) {
    this.content = content
    this.intact = intact
  }

  /** Verifies the checksum, as every read does (D1, D9). */
  read(): T {
    if (!this.intact) throw new ZooKeeperError('DATA_CORRUPT', 'the checksum does not match')
    return this.content
  }
}

/** Undefined if nothing is found there. */
type Found<T> = StoredValue<T> | undefined

export class DiskFlaws {
  /** By the zxidKey of the entry that should be there. */
  readonly log = new Map<number, Found<Proposal>>()
  readonly tree = new Map<string, Found<Znode>>()
  /** The epochs that a read finds, if they are not those written last. */
  epochs: { readonly found: Found<Epochs> } | undefined
  /** An earlier checkpoint in the place of the last one. */
  oldTree: Checkpoint | undefined
  identity: 'broken' | undefined
  readonly missing = new Set<'log' | 'tree' | 'mark'>()
  /** A write was in flight when the power failed: the bytes after the last entry are garbage. */
  tornTail = false

  /** Whether promised data may be lost or read wrong. */
  get any(): boolean {
    return (
      this.log.size + this.tree.size + this.missing.size > 0 ||
      this.epochs !== undefined ||
      this.oldTree !== undefined ||
      this.identity !== undefined
    )
  }

  entry(entry: Proposal): Found<Proposal> {
    const key = zxidKey(entry.zxid)
    return this.log.has(key) ? this.log.get(key) : new StoredValue(entry, true)
  }

  /** Removes every flaw of the log after `behind`, or of the whole log if it is undefined. */
  healLog(behind: Zxid | undefined): void {
    for (const key of this.log.keys()) if (behind === undefined || key > zxidKey(behind)) this.log.delete(key)
  }

  healTree(paths: Iterable<string>): void {
    for (const path of paths) this.tree.delete(path)
  }

  /** For a new log and tree, or for a disk that was found to be sound. */
  heal(): void {
    this.log.clear()
    this.tree.clear()
    this.epochs = undefined
    this.missing.clear()
    this.oldTree = undefined
    this.tornTail = false
  }

  /** Entries below the base of the log are not needed any more. */
  purged(base: Zxid): void {
    for (const key of this.log.keys()) if (key <= zxidKey(base)) this.log.delete(key)
  }

  /** The index of the first entry after `behind` that does not read as written, or undefined. */
  firstBad(entries: readonly Proposal[], behind: Zxid = ZERO): number | undefined {
    if (this.log.size === 0) return undefined
    const index = entries.findIndex(({ zxid }) => this.log.has(zxidKey(zxid)) && isAfter(zxid, behind))
    return index === -1 ? undefined : index
  }

  reads({ zxid }: Proposal): boolean {
    return !this.log.has(zxidKey(zxid))
  }
}

/** The bytes of another entry under the same key, as a flipped bit leaves them. */
export function rotten(entry: Proposal): StoredValue<Proposal> {
  return new StoredValue({ ...entry, time: entry.time + 1 }, false)
}

/**
 * The tree as it is read. Throws if a value is broken. Stale, misplaced and missing values show only in the digest of
 * the whole tree.
 */
export function readTree({ checkpoint: whole }: DiskContent, { tree, oldTree }: DiskFlaws): Checkpoint {
  const checkpoint = oldTree ?? whole
  if (tree.size === 0) return checkpoint
  const nodes = new Map(checkpoint.nodes)
  for (const [path, found] of tree) {
    if (found === undefined) nodes.delete(path)
    else nodes.set(path, found.read())
  }
  return { ...checkpoint, nodes }
}

/** The entries after `after` as they are read. Throws if an entry is broken or the chain has a gap. */
export function readLog(content: DiskContent, flaws: DiskFlaws, after: Zxid, count: number): readonly Proposal[] {
  const { entries } = content
  let first = content.firstFrom(after)
  if (first < entries.length && isAtMost(entries[first]!.zxid, after)) first += 1
  if (flaws.log.size === 0) return entries.slice(first, first + count)
  const batch: Proposal[] = []
  let last = after
  for (let index = first; index < entries.length && batch.length < count; index++) {
    const found = flaws.entry(entries[index]!)?.read()
    if (
      found === undefined ||
      zxidKey(found.zxid) !== zxidKey(entries[index]!.zxid) ||
      zxidKey(found.previous) !== zxidKey(last)
    )
      throw new ZooKeeperError('HISTORY_CONFLICT', 'the log does not go on there')
    batch.push(found)
    last = found.zxid
  }
  return batch
}
