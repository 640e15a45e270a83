/** The options of `close` on a client or a peer. They limit the caller's wait, and never stop the closing. */
import type { ErrorCode } from '../../model/errors.ts'
import { rethrowWithCallers } from '../../platform/caller.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { awaitUntilLimit } from '../../platform/waits.ts'
import { type CallOptions, callNames, checkCallOptions } from '../values/client-options.ts'

/** Rejects with BAD_ARGUMENTS for an invalid limit, with ABORTED, and with `timeoutCode`. */
export async function awaitClosing(
  clock: ClientClock,
  what: string,
  closing: Promise<void>,
  limits: CallOptions,
  timeoutCode?: ErrorCode,
): Promise<void> {
  // The call may end first, and then no caller gets a failure.
  closing.catch(() => undefined)
  checkCallOptions(limits, callNames)
  await awaitUntilLimit(clock, what, limits, closing, timeoutCode).catch(rethrowWithCallers)
}
