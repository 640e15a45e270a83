/**
 * Exactly-once writes. A write is retried until it is answered, and its first step can succeed only once.
 * So a retry that fails at that step proves that an earlier attempt took effect.
 */
import type { ClientInternals, HeldSession } from '../../client/session/client-internals.ts'
import { type ErrorCode, hasCode, ZooKeeperError } from '../../model/errors.ts'
import { answered, inDoubt, isUnknown, unlessAborted, type WaitOptions, withLimits } from './scope.ts'

/**
 * Rejects with outcome `unknown` if the write may have taken effect.
 *
 * @param again the error code of the first step if the write has already taken effect
 * @param waits false for a write that does not wait for the store
 */
export async function once(
  internals: ClientInternals,
  signal: AbortSignal,
  again: ErrorCode,
  write: () => Promise<unknown>,
  waits = true,
): Promise<void> {
  let unanswered = false
  try {
    await answered(internals, signal, async () => {
      try {
        await write()
      } catch (error) {
        if (unanswered && hasCode(error, again) && (error as ZooKeeperError).index === 0)
          return waits ? internals.durability.stored(undefined, signal) : undefined
        unanswered ||= isUnknown(error)
        throw error
      }
    })
  } catch (error) {
    throw unanswered ? inDoubt(error) : error
  }
}

/**
 * Wraps a write of `once` whose first step creates an ephemeral. The next session cannot see whether an unanswered
 * attempt took effect, because the ephemeral is gone. So a retry in that session rejects with SESSION_EXPIRED.
 */
export function inOneSession(internals: ClientInternals, write: () => Promise<unknown>): () => Promise<unknown> {
  let unanswered: { readonly session: HeldSession | undefined } | undefined
  return async () => {
    if (unanswered !== undefined && (internals.session === undefined || internals.session !== unanswered.session))
      throw new ZooKeeperError('SESSION_EXPIRED', 'the session ended before the write was answered')
    try {
      return await write()
    } catch (error) {
      if (isUnknown(error)) unanswered = { session: internals.session }
      throw error
    }
  }
}

/** Like `withLimits`, for a write that continues after a limit. The error of a limit then has the outcome `unknown`. */
export function awaitWithin(
  internals: ClientInternals,
  what: string,
  options: WaitOptions,
  write: () => Promise<void>,
): Promise<void> {
  return withLimits(internals, what, options, signal =>
    unlessAborted(signal, write()).catch(error => {
      throw signal.aborted ? inDoubt(error) : error
    }),
  )
}
