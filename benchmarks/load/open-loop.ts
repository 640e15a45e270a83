/** Starts calls at a fixed pace, whether or not the earlier ones have been answered. */

export interface Pace {
  readonly perSecond: number
  readonly count: number
}

/** Resolves with the latency of each call in ms. Rejects if one fails. */
export function openLoop(
  { perSecond, count }: Pace,
  call: (index: number, done: (succeeded: boolean) => void) => void,
): Promise<number[]> {
  return new Promise((resolve, reject) => {
    const latencies: number[] = []
    const begun = performance.now()
    const dueIn = (index: number) => begun + (1000 * index) / perSecond - performance.now()
    let started = 0
    const startDue = (): void => {
      while (started < count && dueIn(started) <= 0) {
        const sent = performance.now()
        call(started++, succeeded => {
          if (!succeeded) reject(new Error('a call has failed'))
          else if (latencies.push(performance.now() - sent) === count) resolve(latencies)
        })
      }
      if (started < count) setTimeout(startDue, Math.max(1, Math.ceil(dueIn(started))))
    }
    startDue()
  })
}
