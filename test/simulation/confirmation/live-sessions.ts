/** Which instances count for a change of settings: those that have a session (W24). */
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'

/** Call it before a change. Its result says, after the change, whether the client has had one session throughout. */
export function keepsSession(fleet: StoredFleet, zk: object): () => boolean {
  const id = internalsOf(zk).session?.id
  const isSame = (session: string) => id !== undefined && BigInt(`0x${session}`) === BigInt.asUintN(64, id)
  // A client that is frozen or cut off does not know that its session has ended, and neither does its replica.
  return () =>
    internalsOf(zk).session?.id === id &&
    fleet.instances.every(
      ({ machine, serves }) =>
        !serves || [...machine.host!.core.replica.sessions.all()].some(({ session }) => isSame(session)),
    )
}
