/** Waiting for a condition of another process, which may not answer meanwhile. */
import { setTimeout as pause } from 'node:timers/promises'

/** Resolves with the milliseconds that it took. An error of `holds` counts as false, and is named at the deadline. */
export async function eventually(what: string, withinMs: number, holds: () => Promise<boolean>): Promise<number> {
  const began = performance.now()
  let failure = ''
  while (performance.now() - began < withinMs) {
    try {
      if (await holds()) return performance.now() - began
    } catch (error) {
      failure = ` (${error})`
    }
    await pause(200)
  }
  throw new Error(`not within ${withinMs} ms: ${what}${failure}`)
}
