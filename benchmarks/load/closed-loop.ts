/** Keeps a number of calls in flight: each answer starts the next call. Measures after a warm-up. */
import { cpuMs } from '../machine.js'
import { distribution } from '../statistics.js'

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
  const latencies: number[] = []
  let errors = 0
  let phase: 'warm' | 'measured' | 'over' = 'warm'
  let running = inFlight
  let ended = () => {}
  const allEnded = new Promise<void>(resolve => {
    ended = resolve
  })
  const start = (lane: number): void => {
    const begun = performance.now()
    call(lane, succeeded => {
      if (phase === 'measured') {
        if (succeeded) latencies.push(performance.now() - begun)
        else errors++
      }
      if (phase === 'over') {
        running--
        if (running === 0) ended()
      } else start(lane)
    })
  }
  for (let lane = 0; lane < inFlight; lane++) start(lane)
  await pause(warmMs)
  phase = 'measured'
  const begun = performance.now()
  const own = process.cpuUsage()
  const servers = cpuMs(pids)
  await pause(ms)
  phase = 'over'
  const elapsed = performance.now() - begun
  const serversAfter = cpuMs(pids)
  const { user, system } = process.cpuUsage(own)
  await allEnded
  const operations = latencies.length
  return {
    perSecond: (operations * 1000) / elapsed,
    errors,
    serverCpuMs: (serversAfter - servers) / operations,
    loadCpuMs: (user + system) / 1000 / operations,
    latencies: distribution(latencies),
  }
}

function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
