/**
 * Sorts keys that lie in buffers, without an object for each key.
 * The quicksort is lazy: it splits only the part that is read next, so a million keys do not block the event loop.
 */
import { Column } from './column.ts'

/** The most keys that one call of `sort` gets. */
const RUN_LENGTH = 2048
const SAMPLES = 31

/** Each key has a number, from 0 in the order of `add`. */
export class SortedKeys {
  readonly #buffers: readonly Uint8Array[]
  readonly #bufferNumbers = new Column()
  readonly #starts = new Column()
  readonly #ends = new Column()
  #size = 0

  constructor(buffers: readonly Uint8Array[]) {
    this.#buffers = buffers
  }

  /** Adds the bytes [start, end) of the buffer with this index. Returns the number of the key. */
  add(buffer: number, start: number, end: number): number {
    this.#bufferNumbers.set(this.#size, buffer)
    this.#starts.set(this.#size, start)
    this.#ends.set(this.#size, end)
    return this.#size++
  }

  bufferOf(key: number): number {
    return this.#bufferNumbers.get(key)
  }

  startOf(key: number): number {
    return this.#starts.get(key)
  }

  endOf(key: number): number {
    return this.#ends.get(key)
  }

  /** The numbers of the keys, by their bytes. Of equal keys, the one that was added last comes first. */
  *[Symbol.iterator](): Generator<number, void, undefined> {
    const parts: Int32Array[] = [new Int32Array(this.#size).map((_, key) => key)]
    for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
      if (part.length <= RUN_LENGTH) yield* part.sort(this.#compare)
      else parts.push(...this.#halvesOf(part))
    }
  }

  #halvesOf(part: Int32Array): [later: Int32Array, earlier: Int32Array] {
    const samples = Array.from({ length: SAMPLES }, (_, n) => part[Math.floor((n * part.length) / SAMPLES)]!)
    const pivot = samples.sort(this.#compare)[SAMPLES >> 1]!
    let earlier = 0
    for (let at = 0; at < part.length; at++) {
      const key = part[at]!
      if (this.#compare(key, pivot) >= 0) continue
      part[at] = part[earlier]!
      part[earlier++] = key
    }
    return [part.subarray(earlier), part.subarray(0, earlier)]
  }

  readonly #compare = (a: number, b: number): number => {
    const left = this.#buffers[this.bufferOf(a)]!
    const right = this.#buffers[this.bufferOf(b)]!
    const leftEnd = this.endOf(a)
    const rightEnd = this.endOf(b)
    let i = this.startOf(a)
    let j = this.startOf(b)
    for (; i < leftEnd && j < rightEnd; i++, j++) if (left[i] !== right[j]) return left[i]! - right[j]!
    return leftEnd - i - (rightEnd - j) || b - a
  }
}
