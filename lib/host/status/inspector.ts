/**
 * Answers the questions of model/messages/inspection.ts between two turns of the peer. It needs no quorum.
 *
 * - The caller needs every permission on the root, as for a backup. A refusal is audited.
 * - A path is shown only to a caller that may list its parent (CVE-2024-23944).
 */

import type { InspectedMember, Inspections, Topic } from '../../model/messages/inspection.js'
import { type Identities, Permission, TRUSTED } from '../../model/tree/acl.js'
import { parentOf } from '../../model/tree/path.js'
import { formatZxid } from '../../model/zxid.js'
import type { BackupCaller } from '../backup/backup-service.js'
import { accessOf } from '../options/auth-options.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { PeerHost } from '../peer-host.js'
import { reportHealth } from './health-report.js'
import { type ListPorts, listEphemerals, listLines, listSessions, listWatches } from './inspected-lists.js'
import { reportStatus } from './status-report.js'

export interface Question {
  readonly topic: Topic
  readonly filter: string
  /** Undefined for all rights. */
  readonly identities?: Identities | undefined
  readonly address?: BackupCaller['address']
}

/** Undefined if the caller may not ask. */
export type Inspected = Inspections[Topic] | undefined

const lists = { sessions: listSessions, ephemerals: listEphemerals, watches: listWatches, lines: listLines }
const EACH = [Permission.READ, Permission.WRITE, Permission.CREATE, Permission.DELETE, Permission.ADMIN]

export function inspect(host: PeerHost, options: ResolvedPeerOptions, question: Question): Inspected {
  const { topic, filter, identities = TRUSTED, address } = question
  const access = accessOf(options)
  const { tree } = host.core.replica
  if (!EACH.every(permission => access.permits(tree.get('/')!.acl, identities, permission))) {
    host.parts.audit.administered('inspect', 'NO_AUTH', identities, address)
    return undefined
  }
  if (topic === 'member') return inspectMember(host, options)
  const ports: ListPorts = {
    core: host.core,
    member: options.id,
    nameOf: identity => `${identity.scheme}:${access.userName(identity)}`,
    shows(path) {
      // A watch may wait for a path whose parents are missing.
      let above = parentOf(path)
      while (!tree.has(above)) above = parentOf(above)
      return access.permits(tree.get(above)!.acl, identities, Permission.READ)
    },
  }
  return lists[topic](ports, filter)
}

function inspectMember(host: PeerHost, options: ResolvedPeerOptions): InspectedMember {
  const { id, ensemble, state, role, serving, leader, epoch, members, clients } = reportStatus(host, options)
  const { replica, counts, leadership } = host.core
  const acked = new Map(leadership?.learners.map(learner => [learner.peer, formatZxid(learner.acked)]))
  return {
    ...{ id, ensemble, state, role, serving, leader, epoch, clients },
    applied: formatZxid(replica.zxid),
    znodes: replica.tree.size,
    sessions: replica.sessions.size,
    watches: counts.watches,
    causes: reportHealth(host, options).causes,
    links: members.map(({ id, address, role, connected, trouble }) => ({
      ...{ id, address, connected, trouble },
      votes: role !== 'observer',
      acked: acked.get(id),
    })),
    roles: host.parts.roles.changes,
  }
}
