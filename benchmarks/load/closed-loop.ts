/** The closed loop of `vivarium bench`, with a warm-up that runs into the measurement, and the servers' CPU time. */
import { setTimeout as pause } from 'node:timers/promises'
import { Latencies } from '../../lib/cli/bench/latencies.ts'
import { closedLoop as keepInFlight, monotonicMs } from '../../lib/cli/bench/loops.ts'
import { cpuMs } from '../machine.ts'

export interface Window {
  readonly inFlight: number
  readonly warmMs: number
  readonly ms: number
  /** The servers, whose CPU time is measured. */
  readonly pids: readonly number[]
}

export interface Load {
  readonly perSecond: number
  readonly errors: number
  /** For one operation. */
  readonly serverCpuMs: number
  readonly loadCpuMs: number
  /** Latencies in ms at `QUANTILES`. */
  readonly latencies: readonly number[]
}

/**
 * @param call starts one call; `done` is called once, with whether it succeeded
 * @example await closedLoop({ inFlight: 64, warmMs: 500, ms: 2000, pids }, (lane, done) => send(lane, done))
 */
export async function closedLoop(
  { inFlight, warmMs, ms, pids }: Window,
  call: (lane: number, done: (succeeded: boolean) => void) => void,
): Promise<Load> {
  const latencies = new Latencies()
  let errors = 0
  let phase: 'warm' | 'measured' | 'over' = 'warm'
  const loop = keepInFlight(
    inFlight,
    () => phase === 'over',
    (since, done, lane) =>
      call(lane, succeeded => {
        if (phase === 'measured' && succeeded) latencies.record(monotonicMs() - since)
        else if (phase === 'measured') errors++
        done()
      }),
  )
  await pause(warmMs)
  phase = 'measured'
  const begun = monotonicMs()
  const own = process.cpuUsage()
  const servers = cpuMs(pids)
  await pause(ms)
  phase = 'over'
  const elapsed = monotonicMs() - begun
  const serversAfter = cpuMs(pids)
  const { user, system } = process.cpuUsage(own)
  await loop
  const operations = latencies.count
  return {
    perSecond: (operations * 1000) / elapsed,
    errors,
    serverCpuMs: (serversAfter - servers) / operations,
    loadCpuMs: (user + system) / 1000 / operations,
    latencies: latencies.distribution(),
  }
}
