/**
 * The FIFO queue of inputs for the core. The core is never re-entered: an input that arises during a step or its
 * effects waits here.
 *
 * - At most one `tick` is queued. Client requests are refused beyond `capacity` (R2).
 * - Completions and messages are always accepted. Completions are bounded by the operations that the peer has started,
 *   and links pause while the inbox is `congested`.
 */
import type { Input } from '../core/input.ts'

const INBOX_CAPACITY = 65_536

export class Inbox {
  readonly #capacity: number
  #inputs: Input[] = []
  #head = 0
  #tickQueued = false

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
      if (this.#tickQueued) return
      this.#tickQueued = true
    }
    this.#inputs.push(input)
  }

  /** For an event that happened before all queued inputs. */
  putFirst(input: Input): void {
    if (this.#head === 0) this.#inputs.unshift(input)
    else this.#inputs[--this.#head] = input
  }

  /** For client requests, which have no other bound. False if the inbox is full. */
  offer(input: Input): boolean {
    if (this.length >= this.#capacity) return false
    this.push(input)
    return true
  }

  take(): Input | undefined {
    if (this.#head === this.#inputs.length) return undefined
    const input = this.#inputs[this.#head++]!
    if (input.kind === 'tick') this.#tickQueued = false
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
    this.#tickQueued = false
  }
}
