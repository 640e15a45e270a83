/** Makes the stop of `start()` know a function that a recipe runs. */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import type { RecipeCall } from '../../platform/stopping/running-calls.ts'

/** Settles as `work` does. If the stop aborts the call's signal, it waits for that. */
export function keepOpen<R>({ started }: ClientInternals, call: RecipeCall, work: () => Promise<R>): Promise<R> {
  return started?.calls?.during(call, work) ?? work()
}
