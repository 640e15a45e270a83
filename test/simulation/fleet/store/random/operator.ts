/** Ends the faults of a random story, and does only what the manual asks of an operator. */
import type { StoredFleet } from '../stored-fleet.ts'

const ALARM_MS = 90_000
/** A program that exits may take the quorum with it after the faults have ended. */
const CONSENTS_MAX = 3

/** With a proof or a lease, the fleet must come back by itself. With neither, each wait must name a token. */
export async function recover(fleet: StoredFleet): Promise<void> {
  const { proof, storeLeaseMs } = fleet.setting
  fleet.heal()
  const consents = proof === 'none' && storeLeaseMs === undefined ? CONSENTS_MAX : 0
  for (let count = 0; count < consents && !(await worksAgain(fleet)); count++) await consent(fleet)
  await fleet.settle('A6')
}

async function worksAgain(fleet: StoredFleet): Promise<boolean> {
  const since = fleet.time.now()
  // A leader that is leaving still commits writes.
  const hasLeader = () => fleet.wanted.some(({ leads }) => leads)
  const works = () => hasLeader() && fleet.wanted.every(each => fleet.hasWritten(each, since))
  await fleet.ends(() => !works() && 'no write', ALARM_MS)
  return hasLeader()
}

async function consent(fleet: StoredFleet): Promise<void> {
  const token = () => fleet.wanted.map(({ token }) => token).find(Boolean)
  await fleet.until('A6', () => token() === undefined && 'no instance serves, and none names a token')
  fleet.count('tokens')
  const [consenting] = fleet.add(1, { recover: token() })
  consenting!.options = {}
}
