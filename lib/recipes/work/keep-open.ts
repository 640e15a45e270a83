/** Makes the stop of a client know a function of the application that a recipe runs. */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import type { RecipeCall } from '../../platform/stopping/running-calls.ts'

/**
 * Settles as `work` does. If the stop aborts the call's signal, it waits for that.
 * @param work gets the limit of that wait, in ms
 */
export function keepOpen<R>(
  { stop, parts }: ClientInternals,
  call: RecipeCall,
  work: (limitMs: number) => Promise<R>,
): Promise<R> {
  const forgetClose = call.onStop && parts.add({ beforeClose: call.onStop })
  const running = stop.calls.during(call, work)
  return forgetClose === undefined ? running : running.finally(forgetClose)
}
