/** A position as text, and the call `reach`. positions.ts has the waits. */
import { ZooKeeperError } from '../../model/errors.ts'
import { formatZxid, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { rethrowWithCallers } from '../../platform/caller.ts'
import { waitFor } from '../../platform/waits.ts'
import { badArguments } from '../values/client-options.ts'
import type { Session } from './session.ts'
import type { CallScope } from './session-types.ts'

/** The HTTP header with the position of the sender. */
export const POSITION_HEADER = 'vivarium-position'

/** Undefined unless the text has the form of a position. */
export function parsePosition(text: unknown): Zxid | undefined {
  return typeof text === 'string' && /^0x[\da-f]{1,16}$/.test(text) ? zxidFromBigint(BigInt(text)) : undefined
}

/** See `Client.reach`. It needs no session, so it outlasts one that is renewed. */
export function reach(session: Session, position: string, { signal, deadline }: CallScope): Promise<void> {
  const zxid = parsePosition(position)
  if (zxid === undefined) throw badArguments("reach takes the text that position() returns, such as '0x10000002a'")
  const { positions, channel, end } = session
  if (end !== undefined) throw end
  const atLimit = (limit: 'timeout' | 'signal'): never => {
    if (limit === 'signal')
      throw new ZooKeeperError('ABORTED', 'reach: aborted by its signal', { cause: signal?.reason })
    const why = session.current ? 'its peer or a mirror is behind' : 'it has no peer that serves in a quorum'
    throw new ZooKeeperError('OPERATION_TIMEOUT', `reach: the client is not at ${formatZxid(zxid)} in time: ${why}`)
  }
  if (signal?.aborted !== true && positions.check(zxid) === 'reached') return Promise.resolve()
  const limits = { ms: deadline - channel.clock.now(), signal, isAwaited: true }
  return waitFor<void>(channel.clock, limits, atLimit, (resolve, reject) =>
    signal?.aborted
      ? undefined
      : positions.wait(zxid, how => (how === 'reached' ? resolve() : reject(session.end)), true),
  ).catch(rethrowWithCallers)
}
