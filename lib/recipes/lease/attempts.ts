/** Repeats work that does not depend on one session, until it is done. */
import type { ClientPorts } from '../../client/session/client-internals.js'
import { hasCode } from '../../model/errors.js'
import { answered, pause } from './scope.js'

/** The longest pause after a conflict, in durations of one attempt. */
const ROUNDS_MAX = 16

/**
 * Repeats `attempt` after a lost answer, after a conflict (BAD_VERSION), and after an expiry if the client opens another
 * session. So an attempt must be safe to repeat. Rejects with every other error.
 */
export async function untilDone<R>(
  ports: ClientPorts,
  signal: AbortSignal | undefined,
  attempt: () => Promise<R>,
): Promise<R> {
  for (let conflicts = 0; ; ) {
    const began = ports.clock.now()
    try {
      return await answered(ports, signal, attempt)
    } catch (error) {
      if (hasCode(error, 'SESSION_EXPIRED')) {
        await ports.nextSession({ signal })
        continue
      }
      if (!hasCode(error, 'BAD_VERSION')) throw error
    }
    const longest = (ports.clock.now() - began) * Math.min(2 ** conflicts++, ROUNDS_MAX)
    await pause(ports, (longest * ports.random.uint32()) / 2 ** 32, signal)
  }
}
