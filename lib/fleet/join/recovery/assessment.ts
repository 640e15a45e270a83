/**
 * Decides from the answers of an ensemble's members whether it needs a recovery, and from which copy.
 * - There is no loss while a member has a leader, or while those that answer could elect one.
 * - The best copy is the one that would win an election. It has every committed txn of the others.
 * - The token names the ensemble, that directory, its epoch and its last zxid. A new leader or a write changes it.
 */

import { voterSetsOf } from '../../../core/quorum/member-lists.ts'
import { quorumInEach } from '../../../core/quorum/quorum.ts'
import type { MemberState } from '../../../host/contracts/join-messages.ts'
import type { Copy, Loss } from '../../../host/contracts/loss.ts'
import { entriesIn } from '../../../host/links/known-members.ts'
import { CRC_START, crcText, crcValue } from '../../../model/crc32.ts'
import { namedIds, type PeerId } from '../../../model/ids.ts'
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import { compareZxid, formatZxid } from '../../../model/zxid.ts'

export type Survivor = MemberState & { readonly copy: Copy }

export interface Assessment {
  readonly loss: Loss
  /** Those with sound data, the best copy first. */
  readonly survivors: readonly Survivor[]
}

/**
 * A string is the reason why there is nothing to recover.
 * @param members of one ensemble, each directory once
 */
export function assess(members: readonly MemberState[], ensemble: string): Assessment | string {
  const serving = members.find(each => each.serving)
  if (serving !== undefined) return `member ${serving.id} serves, so the ensemble has a quorum`
  const unknown = members.find(({ copy }) => copy === undefined)
  if (unknown !== undefined)
    return `member ${unknown.id} may have the best copy, but has a fixed list: change or stop it`
  const all = members as readonly Survivor[]
  const led = all.find(({ copy }) => copy.role !== 'looking')
  if (led !== undefined) return `member ${led.id} has a leader`
  const survivors = all.filter(({ copy }) => !copy.faulty && copy.epoch > 0).sort(bestFirst)
  const [best] = survivors
  if (best === undefined || bootstrapIdOf(best.list) === undefined)
    return 'no member that answers has a sound copy of a working ensemble'
  const list = best.copy.logged ?? best.list
  const isListed = ({ id, copy: { incarnation } }: Survivor) =>
    entriesIn(list).some(entry => entry.id === id && (entry.incarnation ?? incarnation) === incarnation)
  const present = survivors.filter(isListed).map(({ id }) => id)
  const quorum = quorumInEach(voterSetsOf(list))
  if (quorum.isQuorum(present)) return `a quorum can be formed from ${namedIds('member', present)}`
  const missing = [...quorum.voters].filter(id => !present.includes(id)).sort((one, other) => one - other)
  const faulty = all.filter(({ copy }) => copy.faulty).map(({ id }) => id)
  return { loss: lossOf(best, missing, faulty, ensemble), survivors }
}

/** Equal copies are ordered too, so that all members name the same one. */
function bestFirst(one: Survivor, other: Survivor): number {
  const [a, b] = [one.copy, other.copy]
  return b.epoch - a.epoch || compareZxid(b.zxid, a.zxid) || one.id - other.id
}

function lossOf(best: Survivor, missing: readonly PeerId[], faulty: readonly PeerId[], ensemble: string): Loss {
  const { address, zxid, time } = best.copy
  const token = tokenOf(best)
  const message =
    `no quorum can be formed without ${namedIds('voter', missing)}. The best copy is member ${best.id} ` +
    `at ${address}, up to zxid ${formatZxid(zxid)} (${new Date(time).toISOString()}). A recovery loses every later write` +
    (faulty.length === 0 ? '' : `, also from the damaged data of ${namedIds('member', faulty)}`)
  const next =
    'Bring the voters back. They may still run and serve, if this member is only cut off: a lock would then have two ' +
    'holders after a recovery. If their data are lost for good, make sure that they are stopped. Then start any one ' +
    `instance with VIVARIUM_RECOVER=${token} (the option recover), or run: vivarium recover --peer ${address} ` +
    `--ensemble ${quoted(ensemble)} --secret-file FILE --consent ${token}`
  return { token, address, missing, message, next }
}

export function tokenOf({ list, copy: { incarnation, epoch, zxid } }: Survivor): string {
  const checksum = crcValue(crcText(CRC_START, `${bootstrapIdOf(list)} ${incarnation} ${epoch}`)) >>> 0
  return `${formatZxid(zxid)}-${incarnation.slice(0, 4)}${checksum.toString(16).padStart(8, '0')}`
}

/** For a shell. */
function quoted(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : `'${name.replace(/\p{Cc}/gu, '?').replaceAll("'", "'\\''")}'`
}
