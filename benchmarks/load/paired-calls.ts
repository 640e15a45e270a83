/**
 * The same calls to two ensembles at the same time, to compare their CPU time.
 * - Both get the same number of calls at the same pace, so a change in the machine's speed affects both.
 * - Each is called first in every second wave.
 */
import { cpuMs } from '../machine.ts'
import { type Caller, type Calls, openCaller } from './calls.ts'

const WARM_IN_FLIGHT = 512
const WARM_MS = 2000

type Servers = Pick<Calls, 'hosts' | 'pids'>

export interface PairedCalls extends Pick<Calls, 'operation' | 'bytes' | 'inFlight' | 'ms'> {
  readonly kind: 'pairedCalls'
  /** Calls to each ensemble before the measurement. */
  readonly warmCalls: number
  readonly pair: readonly [Servers, Servers]
}

/** Resolves with the CPU time of each ensemble for one call, in ms. */
export async function pairedCalls(job: PairedCalls): Promise<number[]> {
  const callers = await Promise.all(job.pair.map(({ hosts }) => openCaller({ ...job, hosts })))
  await waves(callers, WARM_IN_FLIGHT, calls => calls >= job.warmCalls)
  await waves(callers, job.inFlight, after(WARM_MS))
  const before = job.pair.map(({ pids }) => cpuMs(pids))
  const calls = await waves(callers, job.inFlight, after(job.ms))
  const costs = job.pair.map(({ pids }, side) => (cpuMs(pids) - before[side]!) / calls)
  await Promise.all(callers.map(caller => caller.close()))
  return costs
}

function after(ms: number): () => boolean {
  const end = performance.now() + ms
  return () => performance.now() >= end
}

/** Resolves with the number of calls to each ensemble. */
async function waves(
  callers: readonly Caller[],
  inFlight: number,
  enough: (calls: number) => boolean,
): Promise<number> {
  let calls = 0
  const order = [...callers]
  for (; !enough(calls); calls += inFlight) await Promise.all(order.reverse().map(caller => wave(caller, inFlight)))
  return calls
}

/** Starts `count` calls at once, and waits for all of them. */
function wave(caller: Caller, count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let open = count
    const done = (succeeded: boolean): void => {
      if (!succeeded) reject(new Error('a call has failed'))
      else if (--open === 0) resolve()
    }
    for (let lane = 0; lane < count; lane++) caller.call(lane, done)
  })
}
