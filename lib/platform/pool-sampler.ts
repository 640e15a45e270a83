/**
 * Measures the queueing delay of libuv's thread pool with a job that does almost nothing. Also reports how long the
 * event loop has been busy, since a blocked loop delays every callback. Tests substitute their own probe.
 */
import { randomFill } from 'node:crypto'
import { performance } from 'node:perf_hooks'

export interface PoolSampler {
  /** Calls back when the job ran. */
  ask(done: () => void): void
  /** The event loop's busy time since the process started, in ms. */
  loopBusyMs(): number
  readonly threads: number
}

/** libuv's own default and bound. */
const THREADS_DEFAULT = 4
const THREADS_MAX = 1024

export function systemPoolSampler(): PoolSampler {
  const byte = new Uint8Array(1)
  const { UV_THREADPOOL_SIZE } = process.env
  const given = Number.parseInt(UV_THREADPOOL_SIZE ?? '', 10)
  return {
    ask(done) {
      // Errors are ignored: the job got its thread either way.
      randomFill(byte, () => done())
    },
    loopBusyMs: () => performance.eventLoopUtilization().active,
    threads: Number.isNaN(given) ? THREADS_DEFAULT : Math.min(Math.max(1, given), THREADS_MAX),
  }
}
