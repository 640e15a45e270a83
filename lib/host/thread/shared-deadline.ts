/**
 * Until when a session is held, on the application's clock, in memory that both threads share. The peer's thread writes
 * it. The application reads it without a message, so a lease is judged rightly in the middle of a computation.
 */
const NOT_HELD = -(2n ** 63n)

export class SharedDeadline {
  readonly memory: SharedArrayBuffer
  readonly #cell: BigInt64Array

  /** @param memory that of the other thread's object. @default a new deadline, which has passed */
  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)
    this.#cell = new BigInt64Array(this.memory)
    if (memory === undefined) this.end()
  }

  read(): number {
    return Number(Atomics.load(this.#cell, 0))
  }

  /** Never moves it back. */
  extend(untilMs: number): void {
    if (untilMs > this.read()) Atomics.store(this.#cell, 0, BigInt(Math.floor(untilMs)))
  }

  end(): void {
    Atomics.store(this.#cell, 0, NOT_HELD)
  }
}
