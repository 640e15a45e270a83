/** The crashes that several members have seen, as the admin page and `vivarium status` report them. */
import type { Crash } from '../messages/inspection.ts'

/** Two members notice a silent end at different times, and by their own clocks. */
const SAME_CRASH_MS = 60_000

const oldestFirst = (a: Crash, b: Crash) => a.at - b.at

/** Each crash once, the newest first. Repeated crashes of a member count as often as one witness has seen them. */
export function mergedCrashes(witnesses: readonly (readonly Crash[] | undefined)[]): Crash[] {
  const merged: Crash[] = []
  for (const crashes of witnesses) {
    const unmatched = merged.toSorted(oldestFirst)
    for (const crash of crashes?.toSorted(oldestFirst) ?? []) {
      const known = unmatched.findIndex(({ id, at }) => id === crash.id && Math.abs(at - crash.at) < SAME_CRASH_MS)
      if (known < 0) merged.push(crash)
      else {
        const [same] = unmatched.splice(known, 1) as [Crash]
        if (same.host === undefined && crash.host !== undefined) merged[merged.indexOf(same)] = crash
      }
    }
  }
  return merged.sort((a, b) => b.at - a.at)
}
