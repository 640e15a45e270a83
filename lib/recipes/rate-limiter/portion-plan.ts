/**
 * How many tokens a write asks for, and for how long. All functions are pure.
 * Tokens count for a window after the last moment at which they may be granted. Each millisecond that a portion lasts
 * thus lowers what a steady client gets, so portions shorten as a key nears its limit.
 */

import { TOKEN_WRITE_MS_MAX } from '../../model/timing.ts'
import { countAt, loadOf, merged, portionMsOf, type Rate, type Spent } from './token-record.ts'

/** A portion is at most this part of the free tokens. So the last ten are taken one by one, by any process. */
const SHARE_MAX = 0.1
/** The same for a key that counts hits, as a part of its count. */
const SHARE_OF_COUNT = { exactly: 0.01, roughly: 0.1 }
/** The part of a window that costs a steady client too little to matter. */
const NEGLIGIBLE = 1 / 512
/** An answer may always take this long if the window is long enough. */
export const ANSWER_MS = 250

export interface Need {
  readonly rate: Rate
  /** The tokens of the calls that wait. */
  readonly needed: number
  /** The tokens that this process has granted since its last write, and the time since then. */
  readonly used: number
  readonly usedMs: number
  /** The time to allow for the write. */
  readonly writeMs: number
}

export interface Plan {
  /** What remains of the record. */
  readonly spent: readonly Spent[]
  readonly tokens: number
  /** From the sending of the write: how long later calls may spend the portion, and how long the answer may take. */
  readonly usableMs: number
  readonly answerMs: number
}

/** @param now the ensemble's time */
export function planOf(spent: readonly Spent[], now: number, { rate, needed, used, usedMs, writeMs }: Need): Plan {
  const { limit, windowMs, counts } = rate
  const count = countAt(spent, now) + needed
  const ownLoad = used === 0 ? 0 : (used * windowMs) / (usedMs * limit)
  const load = counts === 'exactly' ? 1 : Math.max(ownLoad, loadOf(spent, rate, now, needed))
  // The portion and the merging each get a quarter of the time that the key can spare.
  const spareMs = (windowMs * (1 - load)) / 4
  const portionMs = Math.min(portionMsOf(rate), Math.ceil(Math.max(spareMs, windowMs * NEGLIGIBLE, 2 * writeMs)))
  // What the recent rate would use in the time of a portion, and at most twice the last use.
  const expected = used * Math.min(2, portionMs / usedMs)
  const most = counts === undefined ? (limit - count) * SHARE_MAX : count * SHARE_OF_COUNT[counts]
  // A refusal for the tokens in another process's portion would block a key that is below its limit.
  const mayBlock = rate.blockMs !== undefined && load > 0.5
  const extra = needed === 0 || mayBlock ? 0 : Math.floor(Math.max(0, Math.min(expected, most)))
  const usableMs = extra === 0 ? 0 : portionMs
  return {
    spent: merged(spent, counts === undefined ? rate : { windowMs, limit: count }, spareMs),
    tokens: needed + extra,
    usableMs,
    answerMs: Math.max(usableMs, answerMsOf(rate, writeMs)),
  }
}

/** How long the answer to a write without a portion may take. */
export function answerMsOf({ windowMs }: Rate, writeMs: number): number {
  return Math.ceil(Math.max(Math.min(writeMs, TOKEN_WRITE_MS_MAX), Math.min(ANSWER_MS, windowMs * NEGLIGIBLE)))
}

/** Whether tokens that were taken at the rate `taken` may be granted to a call. They may count 1 % too long for it. */
export function covers(taken: Rate, { limit, windowMs }: Rate): boolean {
  return taken.limit <= limit && windowMs <= taken.windowMs && windowMs >= taken.windowMs * 0.99
}
