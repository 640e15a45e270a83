/**
 * Answers the queries of model/messages/inspection.ts between two batches of the peer. It needs no quorum.
 *
 * The caller needs every permission on the root, as for a backup. A refusal is audited.
 */

import type { Access } from '../../core/tree/access.ts'
import type { InspectedMember } from '../../model/messages/inspection.ts'
import { RELEASE } from '../../model/release.ts'
import { Permission, TRUSTED } from '../../model/tree/acl.ts'
import { formatZxid } from '../../model/zxid.ts'
import { loadOnce } from '../../platform/descriptors.ts'
import type { Logger } from '../../platform/logger.ts'
import type { Audit } from '../clients/audit.ts'
import { permitsAll } from '../clients/root-access.ts'
import type { Reading } from '../metrics/readings.ts'
import { reportHealth } from './health-report.ts'
import type { MemberReports } from './member-reports.ts'
import type { Inspect, Question } from './peer-inspection.ts'
import { inspectQuorum } from './safe-to-stop.ts'
import { reportStatus, type StatusSource } from './status-report.ts'

const ROLES_SENT_MAX = 50

interface InspectorParts {
  readonly access: Access
  readonly audit: Pick<Audit, 'administered'>
  readonly reports: Pick<MemberReports, 'collect'>
}

export const loadInspection = loadOnce(() => import('../inspection/index.ts'))

export function inspect(
  peer: StatusSource & { readonly logger: Logger },
  { access, audit, reports }: InspectorParts,
  question: Question,
): ReturnType<Inspect> {
  const { topic, filter, identities = TRUSTED, address } = question
  const { tree } = peer.core.replica
  if (!permitsAll(access, tree.get('/')!.acl, identities)) {
    audit.administered('inspect', 'NO_AUTH', identities, address)
    return undefined
  }
  if (topic === 'member') return inspectMember(peer)
  if (topic === 'others') {
    const { appliedList, leader } = peer.core.status
    const ids = appliedList.members.map(({ id }) => id)
    return reports.collect(ids, leader)
  }
  const list = loadInspection().then(({ answerList }) => answerList(peer, access, topic, filter, identities))
  list.catch(error => peer.logger.debug('a list for the admin page has failed', { topic, error }))
  return list
}

/** The metrics of queues and schedules. A member that does not serve has none, because its tree may be old. */
export async function readWorkMetrics({ core, options }: StatusSource, access: Access): Promise<readonly Reading[]> {
  if (!core.status.serving && !core.status.confirming) return []
  const { workReadings } = await loadInspection()
  return workReadings(core.replica.tree, options.clock, acl => access.permits(acl, [], Permission.READ))
}

/** Without the members that need no link, the reports of a fleet do not grow with the square of its size. */
export function reportForOthers(peer: StatusSource): InspectedMember {
  const report = inspectMember(peer)
  const links = report.links.filter(({ connected, needed }) => connected || needed)
  return { ...report, links, roles: report.roles.slice(-ROLES_SENT_MAX) }
}

/** Whether the crash of one voter could stop writes. A peer that is meant to be the only voter needs no redundancy. */
export function isQuorumAtRisk(peer: StatusSource): boolean {
  if (peer.core.status.list.members.length === 1 && peer.options.autopilot === undefined) return false
  const { causes } = reportHealth(peer)
  if (causes.some(({ code }) => code === 'single-voter')) return false
  const quorum = inspectQuorum(peer, causes)
  return quorum === undefined || quorum.needed.length > 0
}

function inspectMember(peer: StatusSource): InspectedMember {
  const { id, ensemble, state, role, serving, leader, epoch, members, clients } = reportStatus(peer)
  const { replica, counts, leadership, status } = peer.core
  const standbys = new Set(status.appliedList.members.flatMap(({ id, standby }) => (standby ? [id] : [])))
  const { causes, safeToStop } = reportHealth(peer)
  const acked = new Map(leadership?.learners.map(learner => [learner.peer, formatZxid(learner.acked)]))
  return {
    ...{ id, ensemble, state, role, serving, leader, epoch, clients },
    ...{ host: peer.hostname ?? 'unknown', release: RELEASE },
    applied: formatZxid(replica.zxid),
    znodes: replica.tree.size,
    sessions: replica.sessions.size,
    watches: counts.watches,
    ...{ causes, safeToStop },
    quorum: serving ? inspectQuorum(peer, causes) : undefined,
    activity: peer.monitors.meters?.activity.read(peer.options.clock.now()),
    links: members.map(({ id, address, role, connected, linkNeeded, trouble, service }) => ({
      ...{ id, address, connected, needed: linkNeeded, trouble, service },
      votes: role !== 'observer',
      standby: (role === 'observer' && standbys.has(id)) || undefined,
      acked: acked.get(id),
    })),
    roles: peer.monitors.roles.changes,
    crashes: peer.monitors.crashes.crashes,
  }
}
