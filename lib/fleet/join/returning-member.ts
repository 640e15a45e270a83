/**
 * What a member asks the others before it opens its directory again: whether its id is still its own.
 * - Only a serving member of its own ensemble decides that. Others of the same name may answer first.
 * - The directory is refused if discovery shows another ensemble, and no address at which its own may be. It is also
 *   refused if its ensemble uses another store.
 * - It asks a few addresses, and the others only if these answers suggest such a refusal.
 */

import type { MemberState, StoredJoinState } from '../../host/contracts/join-messages.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { bootstrapIdOf, succeeds } from '../../model/members/lineage.ts'
import { RESTART_CHECK_MS } from '../../model/timing.ts'
import { within } from '../../platform/waits.ts'
import type { OpeningContext, Stale } from './context.ts'
import type { Discovered } from './discovery.ts'
import { describePeer, isSameEnsemble } from './entries.ts'
import { requester } from './exchange.ts'
import {
  addressesIn,
  compareAddresses,
  PeerQuery,
  type QueryResult,
  SAMPLE_SIZE,
  voterAddresses,
} from './peer-query.ts'

/** Undefined if the member may open its directory. Rejects with ENSEMBLE_MISMATCH. */
export function checkReturn(
  { options, discover, logger, store, listFound }: OpeningContext,
  { memberConfig: { id, list }, incarnation }: Required<StoredJoinState>,
): Promise<Stale | undefined> {
  const sendRequest = requester(options, () => describePeer(options, { id, incarnation }))
  const [ownAddress, voters] = [options.transport!.address, voterAddresses(list)]
  const isOwn = (member: MemberState) => isSameEnsemble(list, member.list)
  const decides = (member: MemberState) => member.serving && isOwn(member)
  const supersedes = (member: MemberState) => succeeds(member.list, list)

  /** False if its own ensemble has answered, or may be at a discovered address that has not. */
  const showsOnlyOthers = ({ members, answers }: QueryResult, { addresses, failure }: Discovered): boolean => {
    if (failure !== undefined || members.some(isOwn)) return false
    const isOnlyVoter = list.members.every(each => each.id === id || each.role === 'observer')
    if (isOnlyVoter && addresses.includes(ownAddress)) return false
    const theirs = new Set(members.flatMap(member => addressesIn(member.list)))
    for (const { address } of list.members) theirs.delete(address)
    return addresses.every(at => answers.get(at)?.kind !== 'refused' || theirs.has(at))
  }

  return within(options.clock, RESTART_CHECK_MS, options.join!.signal, async signal => {
    const discovered = await discover(signal)
    const found = discovered.addresses.toSorted(compareAddresses)
    const query = (allowed: ReadonlySet<string>, limit: number) => {
      const mayAsk = (at: string) => at !== ownAddress && allowed.has(at)
      const plan = { seeks: (member: MemberState) => decides(member) || supersedes(member), mayAsk, limit }
      return new PeerQuery({ options, sendRequest }, plan).of([...voters, ...found], signal)
    }
    // If all members have moved, their listed addresses would delay each start.
    let view = await query(new Set(found), SAMPLE_SIZE)
    if (view.members.some(({ serving }) => serving) && showsOnlyOthers(view, discovered) && !signal.aborted)
      view = await query(new Set([...found, ...voters]), Infinity)

    for (const member of view.members) listFound(member.list)
    if (view.members.some(supersedes)) return 'superseded'
    const own = view.members.find(decides)
    if (own !== undefined) {
      const refusal = await store?.refusal({ options, sendRequest }, own.at, own.list, signal)
      if (refusal?.code === 'store-conflict')
        throw new ZooKeeperError('ENSEMBLE_MISMATCH', `${refusal.message}. ${refusal.next}`)
      const holder = own.list.members.find(each => each.id === id)?.incarnation ?? incarnation
      if (holder === incarnation) return undefined
      const { kind } = await sendRequest(own.at, { kind: 'admit', bootstrapId: bootstrapIdOf(own.list) }, signal)
      return kind === 'displaced' ? kind : undefined
    }
    const other = view.members.find(member => member.serving && !succeeds(list, member.list))
    if (other === undefined) return undefined
    if (!signal.aborted && showsOnlyOthers(view, discovered)) throw foreignData(other.at)
    logger.warn('join finds another ensemble of the same name; this member stays with its own', { at: other.at })
    return undefined
  })
}

export function foreignData(member: string): ZooKeeperError {
  return new ZooKeeperError(
    'ENSEMBLE_MISMATCH',
    `the data directory is not from the ensemble at ${member}, which has the same name, and join finds no other. ` +
      'If its own members are restarting too, start it again. Otherwise let join find them, or stop that ensemble. ' +
      'To give up these data and join it, move them aside, and start with an empty directory',
  )
}
