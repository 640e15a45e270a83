/**
 * The tokens that one instance counts in its memory, over a sliding window. The caller passes the time.
 * - A key belongs to one of a fixed number of slots. Slots have owners, and keep each `Map` small.
 * - A token counts for its whole window. Those of a very busy key share expiry times, and count up to 1 % longer.
 * - Counts add up, so two instances can merge theirs in any order.
 */
import { BLOCK } from '../token-record.js'

const SLOTS = 1024
export const KEYS_MAX = 1_000_000
/** From this number of expiry times on, a key rounds them up to this part of the window. */
const TIMES_EXACT = 128

/** Questions and answers are tuples, because they travel as JSON. `blockMs` is 0 for no block. */
export type Question = readonly [
  purpose: 'take' | 'peek' | 'refund' | 'reset',
  key: string,
  cost: number,
  limit: number,
  windowMs: number,
  blockMs: number,
]
/** `retryAfterMs` is 0 if the call is allowed. `full` refuses a new key past `KEYS_MAX`. */
export type Answer = readonly [remaining: number, retryAfterMs: number, resetMs: number] | 'full'
/** A key on its way to another instance, with pairs of the ms until an expiry and the tokens that expire. */
export type MovedKey = readonly [key: string, ...pairs: number[]]

/** The number of tokens, and then pairs of a time and the tokens that expire at it, earliest first. */
type Tokens = [count: number, ...pairs: number[]]

/** FNV-1a, and MurmurHash3's finalizer. All instances must compute the same, also across releases. */
export function hashOf(text: string, seed = 0): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  hash ^= Math.imul(seed, 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

export function slotOf(key: string): number {
  return hashOf(key) % SLOTS
}

export class KeyCounts {
  readonly #slots = new Map<number, Map<string, Tokens>>()
  #size = 0

  /** The number of keys, with those that have expired since the last sweep. */
  get size(): number {
    return this.#size
  }

  /** The slots that have keys. */
  slots(): number[] {
    return [...this.#slots.keys()]
  }

  decide(slot: number, [purpose, key, cost, limit, windowMs, blockMs]: Question, now: number): Answer {
    const known = this.#slots.get(slot)?.get(key)
    if (known === undefined && purpose === 'take' && cost <= limit)
      return this.#insert(slot, key, [cost, now + windowMs, cost]) ? [limit - cost, 0, windowMs] : 'full'
    const tokens = known ?? [0]
    expire(tokens, purpose === 'reset' ? Number.POSITIVE_INFINITY : now)
    const isRefused = (purpose === 'take' || purpose === 'peek') && tokens[0] + cost > limit
    if (purpose === 'refund') removeNewest(tokens, cost)
    else if (purpose === 'take' && !isRefused) add(tokens, now, windowMs, cost)
    else if (purpose === 'take' && blockMs > 0 && tokens[0] < BLOCK)
      tokens.splice(0, tokens.length, BLOCK, now + blockMs, BLOCK)
    return [
      Math.max(0, limit - tokens[0]),
      isRefused ? Math.max(1, msUntil(timeOfCount(tokens, limit - cost), now)) : 0,
      msUntil(tokens.at(-2) ?? now, now),
    ]
  }

  /** Forgets the keys of a slot whose tokens have all expired. Returns how many keys it has examined. */
  sweep(slot: number, now: number): number {
    const keys = this.#slots.get(slot)
    if (keys === undefined) return 0
    const { size } = keys
    for (const [key, tokens] of keys) if ((tokens.at(-2) ?? now) <= now) this.#delete(slot, keys, key)
    return size
  }

  /** Moves keys of a slot to `moved`, until they take `bytesMax` as JSON. Returns an upper bound of their bytes. */
  moveOut(slot: number, moved: MovedKey[], bytesMax: number, now: number): number {
    const keys = this.#slots.get(slot) ?? new Map<string, Tokens>()
    let bytes = 0
    for (const [key, tokens] of keys) {
      if (bytes >= bytesMax) break
      this.#delete(slot, keys, key)
      expire(tokens, now)
      moved.push([key, ...tokens.slice(1).map((value, at) => (at % 2 === 0 ? msUntil(value, now) : value))])
      bytes += 6 * key.length + 16 * tokens.length
    }
    return bytes
  }

  moveIn(moved: readonly MovedKey[], now: number): void {
    for (const [key, ...pairs] of moved) {
      const slot = slotOf(key)
      const known = this.#slots.get(slot)?.get(key)
      const tokens = known ?? [0]
      for (let at = 0; at < pairs.length; at += 2) add(tokens, now, pairs[at]!, pairs[at + 1]!)
      if (known === undefined) this.#insert(slot, key, tokens)
    }
  }

  #insert(slot: number, key: string, tokens: Tokens): boolean {
    if (this.#size >= KEYS_MAX) return false
    const keys = this.#slots.get(slot)
    if (keys === undefined) this.#slots.set(slot, new Map([[key, tokens]]))
    else keys.set(key, tokens)
    this.#size += 1
    return true
  }

  #delete(slot: number, keys: Map<string, Tokens>, key: string): void {
    keys.delete(key)
    this.#size -= 1
    if (keys.size === 0) this.#slots.delete(slot)
  }
}

/** Rounds up, but not for the error of a floating-point sum. */
function msUntil(time: number, now: number): number {
  return Math.max(0, Math.ceil(time - now - 0.001))
}

function add(tokens: Tokens, now: number, forMs: number, count: number): void {
  // With powers of two, the times of different windows coincide.
  const step = tokens.length > 2 * TIMES_EXACT ? 2 ** Math.floor(Math.log2(Math.max(1, forMs) / TIMES_EXACT)) : 0
  const until = step === 0 ? now + forMs : Math.ceil((now + forMs) / step) * step
  let at = tokens.length
  while (at > 1 && tokens[at - 2]! > until) at -= 2
  if (at > 1 && tokens[at - 2] === until) tokens[at - 1]! += count
  else tokens.splice(at, 0, until, count)
  tokens[0] += count
}

function expire(tokens: Tokens, now: number): void {
  let at = 1
  for (; at < tokens.length && tokens[at]! <= now; at += 2) tokens[0] -= tokens[at + 1]!
  if (at > 1) tokens.splice(1, at - 1)
}

function removeNewest(tokens: Tokens, count: number): void {
  for (let left = count; left > 0 && tokens.length > 1; ) {
    const newest = tokens.pop()!
    const removed = Math.min(left, newest)
    if (removed < newest) tokens.push(newest - removed)
    else tokens.pop()
    tokens[0] -= removed
    left -= removed
  }
}

/** The earliest time at which at most `count` tokens count. */
function timeOfCount(tokens: Tokens, count: number): number {
  let at = 1
  for (let left = tokens[0]; at < tokens.length && left > count; at += 2) left -= tokens[at + 1]!
  return tokens[at - 2] ?? 0
}
