/**
 * The members of an ensemble, from the option `members`.
 *
 * Always holds: a list without complaints has each address once, this peer, and at least one voter.
 */

import { isPeerId, type PeerId } from '../../model/ids.js'
import { type Member, votersOf } from '../../model/members/ensemble-config.js'
import { type MemberEntries, readEntries } from '../../model/members/member-entries.js'
import { isPlain, listComplaints } from '../../model/members/member-rules.js'
import { isRecord } from '../../platform/option-checks.js'

export type { MemberOptions } from '../../model/members/member-entries.js'

/** In ascending order of id. Errors go to `complaints`, unwise choices to `warnings`. */
export function resolveMembers(
  given: MemberEntries | undefined,
  self: PeerId,
  complaints: string[],
  warnings: string[],
): Member[] {
  if (given === undefined) return isPeerId(self) ? [{ id: self, address: 'memory://alone', role: 'participant' }] : []
  if (!isRecord(given)) return []
  const members = readEntries(given, 'members', complaints)
  for (const { id, address } of members)
    if (members.some(other => other.id < id && other.address === address))
      complaints.push(`members.${id}: the address ${address} is given twice`)
  if (isPeerId(self) && !members.some(({ id }) => id === self))
    complaints.push(`members does not name this peer (${self})`)
  if (members.length === 0) return members
  complaints.push(...listComplaints(members))
  const voters = votersOf({ members }).size
  if (voters % 2 === 0 && members.every(isPlain))
    warnings.push(`${voters} voters tolerate no more failures than ${voters - 1}: use an odd number`)
  return members
}
