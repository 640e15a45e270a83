/** Pauses and rates around an event, from the times of acknowledgements. */

/** The longest gap between `from` and `to`. All are ms of one clock. `times` need not be in order. */
export function longestPause(times: readonly number[], from: number, to: number): number {
  let longest = 0
  let last = from
  for (const at of [...times.filter(time => time > from && time < to).sort((a, b) => a - b), to]) {
    longest = Math.max(longest, at - last)
    last = at
  }
  return longest
}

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
