import { type ErrorCode, ZooKeeperError } from '../../model/errors.js'
import { changeComplaints, changedMembers } from '../../model/members/changed-members.js'
import { type EnsembleConfig, votersOf } from '../../model/members/ensemble-config.js'
import type { MemberChange } from '../../model/members/member-list.js'
import { formatZxid } from '../../model/zxid.js'

const advice: { readonly [Code in ErrorCode]?: string } = {
  RECONFIG_DISABLED: 'the leader does not allow changes of members; set reconfigEnabled on every member',
  RECONFIG_IN_PROGRESS: 'another change of members is not complete; try again',
  BAD_VERSION: 'read the member list again, and decide by that',
  BAD_ARGUMENTS:
    "each address must be one of the ensemble's transport, and with standaloneEnabled two participants must stay. " +
    'Apache ZooKeeper also needs a clientAddress in join, and the whole list if there are groups',
  NEW_CONFIG_NO_QUORUM: 'no quorum of the new voters is in step with the leader; start them, and let them catch up',
  NO_AUTH: 'it needs the permission to write /zookeeper/config, which by default only the super user has',
  UNIMPLEMENTED:
    'the first change needs every member that stays, running and on this release (see status.upgrade). ' +
    'A standalone server has no members to change. Apache ZooKeeper takes only tcp:// addresses with an ' +
    'electionPort, no zone or standby, and weights and groups only in the whole list',
}

/** Adds the cause and the remedy to the server's bare error code. @param list the member list, read afterwards */
export function explainRefusal(code: ErrorCode, change: MemberChange, list: EnsembleConfig | undefined): Error {
  return new ZooKeeperError(code, `reconfigure: ${(list && byList(code, change, list)) || advice[code] || 'refused'}`)
}

function byList(code: ErrorCode, change: MemberChange, list: EnsembleConfig): string | undefined {
  if (list.members.length === 0) return undefined
  if (code === 'BAD_ARGUMENTS') return changeComplaints(list.members, change).join('; ')
  if (code === 'BAD_VERSION') return `the present version is ${formatZxid(list.version)}; ${advice[code]}`
  if (code !== 'NEW_CONFIG_NO_QUORUM') return undefined
  const voters = votersOf({ members: changedMembers(list.members, change) })
  return `${[...voters].join(', ')} would vote, but ${advice[code]}`
}
