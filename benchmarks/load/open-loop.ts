/** The open loop of `vivarium bench`, for a number of calls that must all succeed. */
import { openLoop as keepPace, monotonicMs } from '../../lib/cli/bench/loops.ts'

export interface Pace {
  readonly perSecond: number
  readonly count: number
}

/** Resolves with the latency of each call in ms, from the time at which it was due. Rejects if one fails. */
export function openLoop(
  { perSecond, count }: Pace,
  call: (index: number, done: (succeeded: boolean) => void) => void,
): Promise<number[]> {
  const latencies: number[] = []
  return new Promise((resolve, reject) => {
    const loop = keepPace({ perSecond, count }, (since, done, index) =>
      call(index, succeeded => {
        if (!succeeded) reject(new Error('a call has failed'))
        latencies.push(monotonicMs() - since)
        done()
      }),
    )
    loop.then(() => resolve(latencies), reject)
  })
}
