/**
 * The tokens that one instance counts in its memory, over a sliding window. The caller passes the time.
 * - A key belongs to one of a fixed number of slots. Slots have owners, and keep each table small.
 * - A token counts for its whole window. Those of a very busy key share expiry times, and count up to 1 % longer.
 * - Counts add up, so two instances can merge theirs in any order.
 */
import { BLOCK } from '../token-record.ts'
import { KeyTable } from './key-table.ts'

const SLOTS = 1024
export const KEYS_MAX = 1_000_000
/** New keys may fill this part of the memory. The rest is for further tokens of known keys, and for a handover. */
const NEW_KEYS_PART = 0.75
/** JSON writes these characters as one byte, and others as up to six. */
const PLAIN = /^[\w/.:%@-]*$/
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
/** `retryAfterMs` is 0 if the call is allowed. `full` refuses a call for which there is no room. */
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

/** The limit of the heap is the best hint at how much memory this process may use. */
function defaultBytesMax(): number {
  return Math.max(256 * 1024 * 1024, process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit / 2)
}

export class KeyCounts {
  readonly #slots = new Map<number, KeyTable>()
  readonly #bytesMax: number
  #size = 0
  #bytes = 0

  /** @param bytesMax the last growth of one slot may exceed it */
  constructor(bytesMax = defaultBytesMax()) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The number of keys, with those that have expired since the last sweep. */
  get size(): number {
    return this.#size
  }

  /** The slots that have keys. */
  slots(): number[] {
    return [...this.#slots.keys()]
  }

  decide(slot: number, [purpose, key, cost, limit, windowMs, blockMs]: Question, now: number): Answer {
    const record = this.#slots.get(slot)?.find(key)
    const isFull = this.#size >= KEYS_MAX || this.#bytes >= NEW_KEYS_PART * this.#bytesMax
    if (record === undefined && purpose === 'take' && isFull) return 'full'
    const tokens = this.#read(slot, record)
    expire(tokens, purpose === 'reset' ? Number.POSITIVE_INFINITY : now)
    const isRefused = (purpose === 'take' || purpose === 'peek') && tokens[0] + cost > limit
    if (purpose === 'refund') removeNewest(tokens, cost)
    else if (purpose === 'take' && !isRefused) add(tokens, now, windowMs, cost)
    else if (purpose === 'take' && blockMs > 0 && tokens[0] < BLOCK)
      tokens.splice(0, tokens.length, BLOCK, now + blockMs, BLOCK)
    if (!this.#write(slot, key, record, tokens)) return 'full'
    return [
      Math.max(0, limit - tokens[0]),
      isRefused ? Math.max(1, msUntil(timeOfCount(tokens, limit - cost), now)) : 0,
      msUntil(tokens.at(-2) ?? now, now),
    ]
  }

  /** Forgets the keys of a slot whose tokens have all expired. Returns how many keys it has examined. */
  sweep(slot: number, now: number): number {
    const size = this.#slots.get(slot)?.size ?? 0
    this.#change(slot, table => {
      for (const record of table.records()) if ((table.numbersOf(record).at(-2) ?? now) <= now) table.delete(record)
      table.shrink()
    })
    return size
  }

  /**
   * Moves keys of a slot to `moved`, until they take `bytesMax` as JSON. Returns an upper bound of their bytes.
   * @param only moves no other key
   */
  moveOut(slot: number, moved: MovedKey[], bytesMax: number, now: number, only?: string): number {
    let bytes = 0
    this.#change(slot, table => {
      for (const record of only === undefined ? table.records() : [table.find(only)]) {
        if (record === undefined || bytes >= bytesMax) break
        const [key, tokens] = [table.keyOf(record), this.#read(slot, record)]
        table.delete(record)
        expire(tokens, now)
        const entry: [string, ...number[]] = [key]
        for (let at = 1; at < tokens.length; at += 2) entry.push(msUntil(tokens[at]!, now), tokens[at + 1]!)
        moved.push(entry)
        bytes += (PLAIN.test(key) ? 1 : 6) * key.length + 16 * tokens.length
      }
    })
    return bytes
  }

  /** Takes keys also past `KEYS_MAX`. Returns the number of those for which there was no memory. */
  moveIn(moved: readonly MovedKey[], now: number): number {
    let dropped = 0
    for (const [key, ...pairs] of moved) {
      const slot = slotOf(key)
      const record = this.#slots.get(slot)?.find(key)
      const tokens = this.#read(slot, record)
      for (let at = 0; at < pairs.length; at += 2) add(tokens, now, pairs[at]!, pairs[at + 1]!)
      if (!this.#write(slot, key, record, tokens)) dropped += 1
    }
    return dropped
  }

  #read(slot: number, record: number | undefined): Tokens {
    return record === undefined ? [0] : (this.#slots.get(slot)!.numbersOf(record) as Tokens)
  }

  /** False if that needs more memory than is left. */
  #write(slot: number, key: string, record: number | undefined, tokens: Tokens): boolean {
    if (record === undefined && tokens.length === 1) return true
    const fits = record !== undefined && this.#slots.get(slot)!.fits(record, tokens)
    if (!fits && this.#bytes >= this.#bytesMax) return false
    this.#change(slot, table => (record === undefined ? table.add(key, tokens) : table.replace(record, tokens)))
    return true
  }

  /** Keeps the totals, and only the tables that have keys. */
  #change(slot: number, change: (table: KeyTable) => void): void {
    const known = this.#slots.get(slot)
    const table = known ?? new KeyTable()
    const [size, bytes] = [table.size, known?.bytes ?? 0]
    change(table)
    this.#size += table.size - size
    this.#bytes += (table.size === 0 ? 0 : table.bytes) - bytes
    if (table.size === 0) this.#slots.delete(slot)
    else if (known === undefined) this.#slots.set(slot, table)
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
  else if (at === tokens.length) tokens.push(until, count)
  else tokens.splice(at, 0, until, count)
  tokens[0] += count
}

function expire(tokens: Tokens, now: number): void {
  let at = 1
  for (; at < tokens.length && tokens[at]! <= now; at += 2) tokens[0] -= tokens[at + 1]!
  if (at > 1) tokens.splice(1, at - 1)
}

function removeNewest(tokens: Tokens, count: number): void {
  for (let left = count; left > 0 && tokens.length > 1;) {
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
