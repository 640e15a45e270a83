/** The causes of a member that has no leader: what the quorum or the first start lacks, and the step that helps. */
import { describeWait } from '../../core/election/first-start.ts'
import type { FirstStartWait } from '../../core/peer-status.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import { namedVoters, quorumCause } from './quorum-causes.ts'
import type { StatusSource } from './status-report.ts'

const KEEP_ONE_ORIGIN =
  'Stop all members, move the data away on all but one (dataDir/vivarium after an import or a restore), ' +
  'and start them again'
const IF_GONE =
  'If they are gone for good, stop all peers, move their data aside, and start them to begin an empty ensemble'
const ADD_AS_OBSERVERS =
  "Restart all members with role: 'observer' for the new ones. When those serve, make them voters in a second restart"
const WAIT = 'Wait. The peer serves when it has synchronized with a leader'

/**
 * What the quorum lacks, as this member sees it. Undefined while it follows a leader.
 * @param linkCauses a member that one of them is about does not answer.
 */
export function quorumShortfall(host: StatusSource, linkCauses: readonly HealthCause[]): HealthCause | undefined {
  const { list, role, phase, logged, unsyncedVoters, damagedVoters, firstStartWait, listChangeWait } = host.core.status
  if (host.lifecycle.state !== 'running' || (role !== 'looking' && phase !== 'discovery')) return undefined
  if (listChangeWait?.added) return blockingCause('list-change', 'too many voters are new', ADD_AS_OBSERVERS)
  const answers = (id: PeerId) => !linkCauses.some(({ member }) => member === id)
  const present = [host.options.id, ...host.links.all.map(({ peer }) => peer)].filter(answers)
  // Empty voters are normal at a first start, also at one from restored data.
  const hasData = firstStartWait ? firstStartWait.holding.length > 0 : !sameZxid(logged, ZERO)
  const isLoss = hasData && listChangeWait === undefined && !firstStartWait?.origins.length
  // An empty peer that joins has no link, so only a query finds it. A link is newer than the last query.
  const { lostVoters, hasSuccessor } = host.signsOfLoss
  const replaced = lostVoters.filter(id => !present.includes(id))
  // Beside a copy, the others may be copies too, which need only the missing voters.
  const damaged = host.core.status.abstainsAsCopy ? [] : damagedVoters
  const lost = [...damaged, ...(isLoss ? unsyncedVoters : []), ...replaced]
  // Without any data, the first election needs every voter.
  const needsAll = !hasData && unsyncedVoters.length > 0
  const cause = quorumCause({ list, present, lost, needsAll, hasSuccessor, loss: host.loss })
  // An empty voter has no former list, so it cannot tell whether it is new or has lost its data.
  const mayBeNew = firstStartWait !== undefined && damagedVoters.length === 0 && !host.options.protocol.reconfigEnabled
  if (cause.code !== 'majority-lost' || !mayBeNew) return cause
  return {
    ...cause,
    message: `${cause.message}. If they are new in the list, nothing is lost: add them as observers first`,
  }
}

/** The cause of a voter without a history. */
export function firstStartCause(self: PeerId, wait: FirstStartWait, shortfall: HealthCause | undefined): HealthCause {
  return blockingCause('first-start', `not serving: ${describeWait(self, wait)}`, firstStartStep(wait, shortfall))
}

function firstStartStep({ unheard, holding, origins }: FirstStartWait, shortfall: HealthCause | undefined): string {
  if (origins.length > 1) return KEEP_ONE_ORIGIN
  if (shortfall === undefined) return WAIT
  if (holding.length === 0) {
    if (unheard.length === 0) return WAIT
    const start = `Start or reconnect ${namedVoters(unheard)}`
    return shortfall.code === 'majority-lost' ? `${start}. ${IF_GONE}` : start
  }
  if (origins.length === 0) return shortfall.next
  return `Stop ${namedVoters(holding)}, move the data away there, and start with an empty directory`
}
