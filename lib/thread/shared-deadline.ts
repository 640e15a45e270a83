/**
 * The deadline of a session's lease, on the application's clock, in shared memory. The peer's thread writes it.
 * The application reads it without a message, so it can check a lease in the middle of a long computation.
 */

const NOT_HELD = -(2n ** 63n)

export class SharedDeadline {
  readonly memory: SharedArrayBuffer
  readonly #cell: BigInt64Array

  /** @param memory the buffer of the other thread's instance. @default a new deadline that has already passed */
  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)
    this.#cell = new BigInt64Array(this.memory)
    if (memory === undefined) this.end()
  }

  read(): number {
    return Number(Atomics.load(this.#cell, 0))
  }

  /** Never moves the deadline back. */
  extend(untilMs: number): void {
    if (untilMs > this.read()) Atomics.store(this.#cell, 0, BigInt(Math.floor(untilMs)))
  }

  end(): void {
    Atomics.store(this.#cell, 0, NOT_HELD)
  }
}
