/**
 * Measures the queueing delay of libuv's thread pool with a job that does almost nothing. Also tells how long the event
 * loop has been busy, since a blocked loop hears late of everything.
 *
 * A port: tests have one of their own.
 */
import { randomFill } from 'node:crypto'
import { performance } from 'node:perf_hooks'

export interface PoolProbe {
  /** Calls back when the job ran. */
  ask(done: () => void): void
  /** Milliseconds since the process began. */
  loopBusyMs(): number
  readonly threads: number
}

/** libuv's own default and bound. */
const THREADS_DEFAULT = 4
const THREADS_MAX = 1024

export function systemPoolProbe(): PoolProbe {
  const byte = new Uint8Array(1)
  const { UV_THREADPOOL_SIZE } = process.env
  const given = Number.parseInt(UV_THREADPOOL_SIZE ?? '', 10)
  return {
    ask(done) {
      // An error would do as well, since the job has then had its thread.
      randomFill(byte, () => done())
    },
    loopBusyMs: () => performance.eventLoopUtilization().active,
    threads: Number.isNaN(given) ? THREADS_DEFAULT : Math.min(Math.max(1, given), THREADS_MAX),
  }
}
