/** Makes the stop of `start()` know a function that a recipe runs. */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import type { RecipeCall } from '../../platform/stopping/running-calls.ts'

/** Settles as `work` does. If the call's signal has aborted, the stop waits for it. */
export function keepOpen<R>({ started }: ClientInternals, call: RecipeCall, work: () => Promise<R>): Promise<R> {
  return started?.calls?.during(call, work) ?? work()
}
