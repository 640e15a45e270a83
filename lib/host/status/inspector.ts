/**
 * Answers the queries of model/messages/inspection.ts between two batches of the peer. It needs no quorum.
 *
 * - The caller needs every permission on the root, as for a backup. A refusal is audited.
 * - A path is shown only to a caller that may list its parent (CVE-2024-23944).
 */

import type { Access } from '../../core/tree/access.js'
import type { InspectedMember } from '../../model/messages/inspection.js'
import { Permission, TRUSTED } from '../../model/tree/acl.js'
import { parentOf } from '../../model/tree/path.js'
import { formatZxid } from '../../model/zxid.js'
import type { Audit } from '../clients/audit.js'
import { permitsAll } from '../clients/root-access.js'
import { reportHealth } from './health-report.js'
import { type ListDependencies, listEphemerals, listSessions, listWaitQueues, listWatches } from './inspected-lists.js'
import type { Inspected, Question } from './peer-inspection.js'
import { reportStatus } from './status-report.js'
import type { StatusSource } from './status-source.js'

const lists = { sessions: listSessions, ephemerals: listEphemerals, watches: listWatches, lines: listWaitQueues }

export function inspect(
  peer: StatusSource,
  { access, audit }: { readonly access: Access; readonly audit: Pick<Audit, 'administered'> },
  question: Question,
): Inspected {
  const { topic, filter, identities = TRUSTED, address } = question
  const { tree } = peer.core.replica
  if (!permitsAll(access, tree.get('/')!.acl, identities)) {
    audit.administered('inspect', 'NO_AUTH', identities, address)
    return undefined
  }
  if (topic === 'member') return inspectMember(peer)
  const dependencies: ListDependencies = {
    core: peer.core,
    member: peer.options.id,
    nameOf: identity => `${identity.scheme}:${access.userName(identity)}`,
    shows(path) {
      // A watch can be set on a path whose parents do not exist.
      let above = parentOf(path)
      while (!tree.has(above)) above = parentOf(above)
      return access.permits(tree.get(above)!.acl, identities, Permission.READ)
    },
  }
  return lists[topic](dependencies, filter)
}

function inspectMember(peer: StatusSource): InspectedMember {
  const { id, ensemble, state, role, serving, leader, epoch, members, clients } = reportStatus(peer)
  const { replica, counts, leadership } = peer.core
  const acked = new Map(leadership?.learners.map(learner => [learner.peer, formatZxid(learner.acked)]))
  return {
    ...{ id, ensemble, state, role, serving, leader, epoch, clients },
    applied: formatZxid(replica.zxid),
    znodes: replica.tree.size,
    sessions: replica.sessions.size,
    watches: counts.watches,
    causes: reportHealth(peer).causes,
    links: members.map(({ id, address, role, connected, trouble }) => ({
      ...{ id, address, connected, trouble },
      votes: role !== 'observer',
      acked: acked.get(id),
    })),
    roles: peer.monitors.roles.changes,
  }
}
