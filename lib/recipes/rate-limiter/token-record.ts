/**
 * The znodes of a rate limiter, and the arithmetic on them. All functions are pure.
 * - `PATH/tokens` has the rate as JSON. `PATH/tokens/FOLDER/NAME` has the record of one key.
 * - A writer cannot know the time of its write. So it stores what it asks for, and the write's `mtime` decides how much
 *   it gets. Every reader computes the same result, and that never exceeds the limit.
 */
import { type Codec, json } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { TOKEN_WRITE_MS_MAX } from '../../model/timing.ts'

/** The child of a limiter's path that has its znodes. */
export const TOKENS = 'tokens'

export const LIMIT_MAX = 1e12

export interface Rate {
  readonly limit: number
  readonly windowMs: number
  /** Each call may have another window. Otherwise a key's tokens of a longer window are those of a former rate. */
  readonly varies?: boolean | undefined
  /** A refusal blocks the key for this time, after which all its tokens are free. */
  readonly blockMs?: number | undefined
  /** The key counts hits, and the caller has the limit. A rough count costs fewer writes. */
  readonly counts?: 'exactly' | 'roughly' | undefined
}

const PORTION_MS_MAX = 5000

/** The longest time for which a process may use a portion. */
export function portionMsOf({ windowMs }: Rate): number {
  return Math.min(PORTION_MS_MAX, Math.ceil(windowMs / 10))
}

/** How long tokens count after their write. At a fixed rate, those of a far longer window count for the present one. */
export function lifetimeOf({ at, until }: Spent, rate?: Rate): number {
  const isFormer = rate !== undefined && !rate.varies && until - at > rate.windowMs + 1 + TOKEN_WRITE_MS_MAX
  return isFormer ? rate.windowMs + portionMsOf(rate) : until - at
}

/** Tokens that count against the limit. Times are those of the ensemble, in ms since 1970. */
export interface Spent {
  /** The last write that took any of them, and its time. */
  readonly zxid: bigint
  readonly at: number
  readonly until: number
  readonly tokens: number
}

export interface TokenRecord {
  /** The beginning of the key, for operators. */
  readonly key: string
  /** In the order of their writes. */
  readonly spent: readonly Spent[]
  /** What the last write asks for. */
  readonly asked?: { readonly tokens: number; readonly forMs: number; readonly limit: number } | undefined
}

export const tokenRecord: Codec<TokenRecord> = Object.freeze({
  name: 'rate limiter',
  encode: ({ key, spent, asked }: TokenRecord) =>
    json.encode({ key, spent: spent.map(({ zxid, at, until, tokens }) => [`${zxid}`, at, until, tokens]), asked }),
  decode(bytes: Uint8Array): TokenRecord {
    const { key, spent, asked } = json.decode(bytes)
    return {
      key: String(key),
      spent: (spent as unknown[][]).map(([zxid, at, until, tokens]) => ({
        zxid: BigInt(String(zxid)),
        at: whole(at),
        until: whole(until),
        tokens: whole(tokens),
      })),
      asked: asked && { tokens: whole(asked.tokens), forMs: whole(asked.forMs), limit: whole(asked.limit) },
    }
  },
})

function whole(value: unknown): number {
  if (Number.isSafeInteger(value) && Number(value) >= 0) return Number(value)
  throw new RangeError(`not a whole number: ${value}`)
}

/** The tokens that counted right after the record was written, with those that this write got. */
export function spentIn(record: TokenRecord | undefined, { mtime, mzxid }: Pick<Stat, 'mtime' | 'mzxid'>): Spent[] {
  const spent = record?.spent.filter(({ until }) => until > mtime) ?? []
  if (record?.asked === undefined) return spent
  const tokens = Math.min(record.asked.tokens, record.asked.limit - countAt(spent, mtime))
  // Times are whole milliseconds, so the write may have been up to 1 ms later.
  return tokens > 0 ? [...spent, { zxid: mzxid, at: mtime, until: mtime + 1 + record.asked.forMs, tokens }] : spent
}

/** How many tokens count at this time. */
export function countAt(spent: readonly Spent[], time: number): number {
  return spent.reduce((sum, { until, tokens }) => (until > time ? sum + tokens : sum), 0)
}

/** The earliest time at which at most `count` tokens count. 0 if there are no more than that. */
export function timeOfCount(spent: readonly Spent[], count: number): number {
  let later = 0
  for (const { until, tokens } of spent.toSorted((a, b) => b.until - a.until)) {
    later += tokens
    if (later > count) return until
  }
  return 0
}

/** Without `count` tokens of the write `zxid`, which must still count. */
export function withoutUnused(spent: readonly Spent[], zxid: bigint, count: number): Spent[] {
  const own = spent.find(each => each.zxid >= zxid)
  return spent.map(each => (each === own ? { ...each, tokens: Math.max(0, each.tokens - count) } : each))
}

/** Without the `count` newest tokens. */
export function withoutNewest(spent: readonly Spent[], count: number): Spent[] {
  let left = count
  const without = (each: Spent): Spent => {
    const tokens = Math.max(0, each.tokens - left)
    left -= each.tokens - tokens
    return { ...each, tokens }
  }
  return spent.toReversed().map(without).reverse()
}

/** The tokens of a block. They exceed every limit, also after portions were given back. */
export const BLOCK = 2 * LIMIT_MAX

/**
 * The part of its limit that a key will use in a window, if its recent use goes on. Errs on the high side.
 *
 * @param needed the tokens of the write that is about to be sent
 */
export function loadOf(spent: readonly Spent[], { limit, windowMs }: Rate, now: number, needed: number): number {
  if (spent.length === 0) return needed / limit
  const ageMs = Math.max(1, now - spent[0]!.at)
  const tokensPerMs = (spanMs: number): number =>
    spent.reduce((sum, { at, tokens }) => (at > now - spanMs ? sum + tokens : sum), needed) / Math.min(spanMs, ageMs)
  return (Math.max(...[1, 4, 32].map(parts => tokensPerMs(windowMs / parts))) * windowMs) / limit
}

const SLOTS_MIN = 16
const SLOTS_MAX = 128
/** Only a key whose window varies needs this bound. */
export const ENTRIES_MAX = 160

/**
 * Merges the writes of each slot of a window. Merged tokens count until the later time, so a key near its limit has
 * short slots. Large entries stay apart. If the ensemble's time does not advance, all have one time, and must expire in
 * turn.
 *
 * @param spareMs by how much tokens may count too long
 */
export function merged(spent: readonly Spent[], { limit, windowMs }: Rate, spareMs: number): Spent[] {
  // With powers of two, a short slot lies within one long slot.
  let slots = SLOTS_MIN
  while (slots < SLOTS_MAX && windowMs / slots > spareMs) slots *= 2
  const slotOf = ({ at }: Spent): number => Math.floor(at / (windowMs / slots))
  const canMerge = (last: Spent, next: Spent): boolean =>
    slotOf(last) === slotOf(next) &&
    last.tokens + next.tokens <= limit / 10 &&
    Math.abs(last.until - next.until) <= windowMs / 4
  const result: Spent[] = []
  for (const next of spent) {
    const last = result.at(-1)
    if (last !== undefined && canMerge(last, next)) result.splice(-1, 1, joined(last, next))
    else result.push(next)
  }
  return result.filter(({ tokens }) => tokens > 0)
}

/** With at most `entriesMax` entries. It merges the neighbours whose tokens lose the least time by that. */
export function shortened(spent: readonly Spent[], entriesMax: number): readonly Spent[] {
  const result = [...spent]
  while (result.length > entriesMax) {
    const losses = result.slice(1).map((next, at) => {
      const last = result[at]!
      return Math.abs(last.until - next.until) * (last.until < next.until ? last : next).tokens
    })
    const at = losses.indexOf(Math.min(...losses))
    result.splice(at, 2, joined(result[at]!, result[at + 1]!))
  }
  return result
}

function joined(last: Spent, next: Spent): Spent {
  return { ...next, until: Math.max(last.until, next.until), tokens: last.tokens + next.tokens }
}
