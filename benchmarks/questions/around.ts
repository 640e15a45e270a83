/** Rates around an event, from the times of acknowledgements. */

export interface Around {
  readonly beforeMs: number
  readonly afterMs: number
  readonly stepMs: number
}

/** The rate per second in each step around `event`, which is 0 on the result's axis. */
export function perSecondAround(
  times: readonly number[],
  event: number,
  { beforeMs, afterMs, stepMs }: Around,
): [ms: number, perSecond: number][] {
  const steps = new Array<number>((beforeMs + afterMs) / stepMs).fill(0)
  for (const at of times) {
    const step = Math.floor((at - event + beforeMs) / stepMs)
    if (step >= 0 && step < steps.length) steps[step]! += 1
  }
  return steps.map((count, step) => [step * stepMs - beforeMs, (count * 1000) / stepMs])
}
