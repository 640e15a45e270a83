/**
 * The earlier states of znodes, for `historyKept`. Each checkpoint adds the states replaced since the last one.
 * - It is complete from `since` to the checkpoint. The peer has the rest in memory.
 * - When any limit is reached, the oldest states are dropped.
 * - An installed snapshot replaces it by the history that came with the snapshot, or by an empty one.
 */

import { hasShape, isText } from '../model/members/member-list.ts'
import { chosen, type NumberOptions, type WithDefaults } from '../model/option-types.ts'
import { coverageAfter, type KeptSubtree } from '../model/tree/history-coverage.ts'
import {
  type HistoryImage,
  type HistoryPiece,
  type PieceSummary,
  type ReplacedQuery,
  type ReplacedZnode,
  STORED_HISTORY_BYTES,
} from '../model/tree/history-piece.ts'
import type { Zxid } from '../model/zxid.ts'

const MIB = 1024 * 1024

export const historyNumbers = {
  /** Changes of znodes. @default all that the bytes allow */
  changes: { min: 1, max: 1_000_000_000, byDefault: 1_000_000_000 },
  /** Bytes of replaced data and paths, and 64 for each change. @default 64 MiB */
  bytes: { min: 1024, max: 1024 * 1024 * MIB, byDefault: 64 * MIB },
  /** Maximum age in ms, measured from the checkpoint's last txn by the leaders' clocks. @default 10 years */
  ageMs: { min: 1, max: 10 * 365 * 86_400_000, byDefault: 10 * 365 * 86_400_000 },
} as const

/** The option `historyKept`: how much of the past of the znodes stays. */
export type HistoryKept = NumberOptions<typeof historyNumbers> & {
  /** The subtrees whose changes are kept. @example ['/config'] @default the whole tree */
  readonly paths?: readonly string[] | undefined
}
export type HistoryLimits = WithDefaults<HistoryKept>

export function historyLimits({ paths = ['/'], ...numbers }: HistoryKept): HistoryLimits {
  return { ...chosen(historyNumbers, numbers), paths }
}

/** The history that the members of a fleet keep between them. */
export type FleetHistory = Pick<HistoryLimits, 'paths' | 'ageMs'>

type Size = Pick<PieceSummary, 'changes' | 'bytes'>

export const NO_HISTORY: FleetHistory = { paths: [], ageMs: 0 }

/** All their paths, for the longest time. Undefined if they have no path. */
export function joinHistories(all: readonly (FleetHistory | undefined)[]): FleetHistory | undefined {
  const paths = [...new Set(all.flatMap(each => each?.paths ?? []))].sort()
  return paths.length === 0 ? undefined : { paths, ageMs: Math.max(...all.map(each => each?.ageMs ?? 0)) }
}

/** Adds the paths of the other members. With a `historyKept` of its own, a member keeps its limits of age and size. */
export function limitsWithOthers(own: HistoryLimits | undefined, { paths, ageMs }: FleetHistory): HistoryLimits {
  if (own === undefined) return historyLimits({ paths, ageMs: ageMs || undefined, bytes: STORED_HISTORY_BYTES })
  return { ...own, paths: [...new Set([...own.paths, ...paths])] }
}

export function isFleetHistory(value: unknown): value is FleetHistory {
  const paths = (each: unknown) => Array.isArray(each) && each.every(isText)
  return hasShape(value, { paths, ageMs: Number.isSafeInteger }, {})
}

export type { ReplacedQuery }

/** The past states of znodes that a storage keeps. */
export interface ZnodeHistory {
  /** Changes after this txn are kept. */
  readonly since: Zxid
  /**
   * True if the store does not use the bytes of a piece once its `checkpoint` has resolved. The peer then overwrites
   * them with later pieces. @default the store gets bytes of its own, which it may keep
   */
  readonly copiesPieces?: boolean
  /** In the order of zxids, a batch for each piece. */
  read(query: ReplacedQuery): AsyncIterable<readonly ReplacedZnode[]>
  /** The subtrees that it keeps. The peer records no others. @default the whole tree */
  readonly coverage?: readonly KeptSubtree[]
  /** The peer makes its pieces smaller than these limits. @default pieces of 500 changes or 256 KiB */
  readonly limits?: { readonly changes: number; readonly bytes: number }
  /**
   * The pieces that end after a zxid, newest first. It may leave out those that `since` has passed meanwhile.
   * @default snapshots and backups of this peer have no history
   */
  pieces?(after: Zxid): AsyncIterable<HistoryPiece>
  /** @internal The member has no `historyKept`, so it answers no query. */
  readonly isForOthers?: boolean | undefined
  /**
   * @internal Sets the paths that a member keeps beside its own, for the store and for new members. A new path is
   * recorded from the zxid on. Without any path, all states are deleted.
   */
  readonly keepForOthers?: ((kept: FleetHistory, applied: Zxid) => void) | undefined
  /** @internal The `shareOf` its pieces. Only a disk with a history of its own has it. */
  readonly usedShare?: (() => number) | undefined
}

/** What a storage keeps of the history that came with a snapshot. */
export function adopted(
  image: HistoryImage | undefined,
  limits: HistoryLimits,
  { zxid, time }: { readonly zxid: Zxid; readonly time: number },
): HistoryImage {
  const { since, coverage, pieces } = image ?? { since: zxid, coverage: [], pieces: [] }
  const gone = outdated(pieces, limits, time)
  return {
    since: pieces[gone - 1]?.last ?? since,
    coverage: coverageAfter(coverage, limits.paths, zxid),
    pieces: pieces.slice(gone),
  }
}

/** How much of the limits of size these pieces take at most. With 1, the history is full. */
export function shareOf(pieces: readonly Size[], limits: Size): number {
  return pieces.reduce((sum, { bytes, changes }) => sum + Math.max(bytes / limits.bytes, changes / limits.changes), 0)
}

/** How many of the oldest pieces are over a limit. */
export function outdated(pieces: readonly PieceSummary[], limits: HistoryLimits, now: number): number {
  let changes = 0
  let bytes = 0
  let kept = pieces.length
  for (; kept > 0; kept--) {
    const piece = pieces[kept - 1]!
    changes += piece.changes
    bytes += piece.bytes
    if (changes > limits.changes || bytes > limits.bytes || now - piece.time > limits.ageMs) break
  }
  return kept
}
