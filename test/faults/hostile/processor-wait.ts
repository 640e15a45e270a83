/**
 * Measures how long the main threads of processes were ready to run but had no processor, as Linux counts it.
 * On a shared machine this is most of a long answer time, and the server does not cause it. On other systems it is 0.
 */
import { openSync, readSync } from 'node:fs'

export class ProcessorWait {
  readonly #counts: readonly number[]
  readonly #buffer = Buffer.alloc(100)

  constructor(pids: readonly number[]) {
    this.#counts = pids.flatMap(opened)
  }

  /** The total of all processes so far. */
  get ms(): number {
    return this.#counts.reduce((sum, file) => sum + this.#read(file), 0)
  }

  #read(file: number): number {
    const length = readSync(file, this.#buffer, 0, this.#buffer.length, 0)
    const [, waitedNs] = this.#buffer.toString('latin1', 0, length).split(' ')
    return Number(waitedNs) / 1e6
  }
}

function opened(pid: number): number[] {
  try {
    return [openSync(`/proc/${pid}/schedstat`, 'r')]
  } catch {
    return []
  }
}
