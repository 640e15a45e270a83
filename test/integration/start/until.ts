import { setTimeout as pause } from 'node:timers/promises'

/** Polls on real time, for a state that has no event. */
export async function until(holds: () => boolean | Promise<boolean>, limitMs = 30_000): Promise<void> {
  for (const deadline = performance.now() + limitMs; !(await holds()); await pause(20))
    if (performance.now() > deadline) throw new Error(`not within ${limitMs} ms: ${holds}`)
}
