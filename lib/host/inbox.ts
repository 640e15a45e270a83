/**
 * The queue of inputs for the core, in the order in which they happened. The core is never re-entered: what happens
 * during a step or its effects waits here.
 *
 * - At most one `tick` waits. Client requests are refused past `capacity` (R2).
 * - Completions and messages are always taken. Their number is bounded by what the peer has asked for, and links pause
 *   while the inbox is `congested`.
 */
import type { Input } from '../core/input.js'

const INBOX_CAPACITY = 65_536

export class Inbox {
  readonly #capacity: number
  #inputs: Input[] = []
  #head = 0
  #tickWaits = false

  constructor(capacity: number = INBOX_CAPACITY) {
    this.#capacity = capacity
  }

  get length(): number {
    return this.#inputs.length - this.#head
  }

  /** Whether the inbox is half full. Links should then pause. */
  get congested(): boolean {
    return this.length * 2 >= this.#capacity
  }

  push(input: Input): void {
    if (input.kind === 'tick') {
      if (this.#tickWaits) return
      this.#tickWaits = true
    }
    this.#inputs.push(input)
  }

  /** For what happened before everything that waits. */
  putFirst(input: Input): void {
    if (this.#head === 0) this.#inputs.unshift(input)
    else this.#inputs[--this.#head] = input
  }

  /** For client requests, whose number has no other bound. False when there is no room. */
  offer(input: Input): boolean {
    if (this.length >= this.#capacity) return false
    this.push(input)
    return true
  }

  /** The oldest input, or undefined. */
  take(): Input | undefined {
    if (this.#head === this.#inputs.length) return undefined
    const input = this.#inputs[this.#head++]!
    if (input.kind === 'tick') this.#tickWaits = false
    if (this.#head === this.#inputs.length) {
      this.#inputs = []
      this.#head = 0
    } else if (this.#head === 4096) {
      // Frees the inputs already taken while a long queue drains.
      this.#inputs = this.#inputs.slice(this.#head)
      this.#head = 0
    }
    return input
  }

  clear(): void {
    this.#inputs = []
    this.#head = 0
    this.#tickWaits = false
  }
}
