/** The load of an ensemble: a client that writes at a fixed rate, whether its earlier writes are answered or not. */
import type { Client } from '../../../lib/index.ts'

const EVERY_MS = 10

/** Milliseconds on a clock that all processes of a machine share. */
export const machineNow = (): number => Number(process.hrtime.bigint()) / 1e6

export interface Written {
  readonly latenciesMs: number[]
  readonly errors: string[]
}

export class Writer {
  readonly #zk: Client<string>
  readonly #path: string
  readonly #timer = setInterval(() => void this.write(), EVERY_MS)
  #written: Written = { latenciesMs: [], errors: [] }

  constructor(zk: Client<string>, path: string) {
    this.#zk = zk
    this.#path = path
  }

  async write(): Promise<void> {
    const [{ latenciesMs, errors }, began] = [this.#written, machineNow()]
    await this.#zk.set(this.#path, 'x'.repeat(100)).then(
      () => latenciesMs.push(machineNow() - began),
      error => errors.push(`${this.#path}: ${error}`),
    )
  }

  /** Writes once more. Resolves with all writes that have begun since the last call. */
  async take(): Promise<Written> {
    const [written, last] = [this.#written, this.write()]
    this.#written = { latenciesMs: [], errors: [] }
    await last
    return written
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}
