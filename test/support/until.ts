/** Waits on real time, with a deadline. */
import { setTimeout as pause } from 'node:timers/promises'

export { turns, until } from '../../lib/testing/compliance/until.ts'

/**
 * Repeats an attempt until it does not throw, and resolves with its result. Rejects with its last error at the
 * deadline.
 * @example await eventually(async () => expect(await member.ask('/readyz')).to.equal(200))
 */
export async function eventually<T>(attempt: () => T | Promise<T>, withinMs = 30_000, everyMs = 50): Promise<T> {
  for (const deadline = performance.now() + withinMs; ; await pause(everyMs)) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > deadline) throw error
    }
  }
}
