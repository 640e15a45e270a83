/** Which sessions stay in the record. The leader and the member that has written an entry apply the same rule. */

import type { SteppedCore } from '../../../host/stepped-core.ts'
import { isAfter, type Zxid } from '../../../model/zxid.ts'
import type { FleetRecord, RecordedSession } from '../record.ts'

export interface SessionFacts {
  readonly applied: Zxid
  /** The ids of the sessions that are open at `applied`. Needed only if the record has sessions. */
  readonly openSessions: ReadonlySet<string>
  /** Those of them that have ephemeral znodes. */
  readonly holders: ReadonlySet<string>
}

export function sessionFacts(record: FleetRecord | undefined, replica: SteppedCore['replica']): SessionFacts {
  const open = record?.sessions === undefined ? [] : Array.from(replica.sessions.all(), ({ session }) => session)
  const holders = open.filter(session => {
    const [path] = replica.tree.ephemerals.of(session)
    return path !== undefined
  })
  return { applied: replica.zxid, openSessions: new Set(open.map(String)), holders: new Set(holders.map(String)) }
}

/** @param isInUse whether the member that has written the entry may grant a further lease without another write */
export function keptSessions(
  record: FleetRecord | undefined,
  { applied, openSessions, holders }: SessionFacts,
  isInUse: (entry: RecordedSession) => boolean,
): readonly RecordedSession[] {
  const mayHold = (entry: RecordedSession) => holders.has(entry.id) || (openSessions.has(entry.id) && isInUse(entry))
  return (record?.sessions ?? []).filter(entry => isAfter(entry.zxid, applied) || mayHold(entry))
}
