/**
 * Notes the state in which a shared value or map was read while a transaction's function ran. That read may be the
 * function's own, outside its view. Any other read of the process counts too, because they cannot be told apart.
 */

interface Reads {
  /** The state of the copy at the first of them. */
  readonly state: unknown
  /** Undefined stands for all keys. */
  keys: Set<string> | undefined
}

/** The reads of each copy, from the start of one function until the start of the next. */
interface Period {
  readonly reads: Map<object, Reads>
  next?: Period
}

/** Bounds the memory while a function hangs. */
const KEYS_MAX = 10_000

let running = 0
/** Undefined while no function runs, so that no old state is kept. */
let present: Period | undefined

/** @param key undefined for a read of the whole copy */
export function noteRead(copy: { peek(): unknown }, key: string | undefined): void {
  if (present === undefined) return
  const reads = present.reads.getOrInsertComputed(copy, () => ({ state: copy.peek(), keys: new Set() }))
  if (key === undefined || reads.keys?.size === KEYS_MAX) reads.keys = undefined
  else reads.keys?.add(key)
}

/** The reads during one run of a function. */
export class OuterReads {
  readonly #first: Period

  constructor() {
    this.#first = present?.reads.size === 0 ? present : { reads: new Map() }
    if (present !== undefined && present !== this.#first) present.next = this.#first
    present = this.#first
    running++
  }

  /** Undefined if that key of the copy has not been read. */
  firstOf<State>(copy: { peek(): State }, key: string): State | undefined {
    for (let period: Period | undefined = this.#first; period !== undefined; period = period.next) {
      const reads = period.reads.get(copy)
      if (reads !== undefined && (reads.keys?.has(key) ?? true)) return reads.state as State
    }
    return undefined
  }

  /** Call it once. */
  end(): void {
    if (--running === 0) present = undefined
  }
}
