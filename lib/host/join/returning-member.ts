/**
 * What a member asks the others before it opens its directory again: whether its id is still its own.
 * - Only a serving member of its own ensemble decides that. Others of the same name may answer first.
 * - The directory is refused only if discovery shows another ensemble, and no address at which its own may be.
 * - It asks a few addresses, and the others only if these answers suggest such a refusal.
 */

import { ZooKeeperError } from '../../model/errors.js'
import { bootstrapIdOf, succeeds } from '../../model/members/lineage.js'
import { RESTART_CHECK_MS } from '../../model/timing.js'
import { within } from '../../platform/waits.js'
import type { OpeningContext } from './context.js'
import type { Discovered } from './discovery.js'
import { describePeer, isSameEnsemble } from './entries.js'
import { requester } from './exchange.js'
import type { MemberState, StoredJoinState } from './messages.js'
import {
  addressesIn,
  compareAddresses,
  type Found,
  PeerQuery,
  type QueryResult,
  type Requester,
  SAMPLE_SIZE,
  voterAddresses,
} from './peer-query.js'

/** Another directory has the member's id, or a recovery has replaced its ensemble. */
export type Stale = 'displaced' | 'superseded'

export class ReturningMember {
  readonly #context: OpeningContext & Requester
  readonly #stored: Required<StoredJoinState>

  constructor(context: OpeningContext, stored: Required<StoredJoinState>) {
    const self = () => describePeer(context.options, { id: stored.memberConfig.id, incarnation: stored.incarnation })
    this.#context = { ...context, sendRequest: requester(context.options, self) }
    this.#stored = stored
  }

  /** Undefined if the member may open its directory. Rejects with ENSEMBLE_MISMATCH. */
  check(): Promise<Stale | undefined> {
    const { options, discover, logger } = this.#context
    const { list } = this.#stored.memberConfig
    return within(options.clock, RESTART_CHECK_MS, options.join!.signal, async signal => {
      const discovered = await discover(signal)
      const view = await this.#queryPeers(discovered, signal)
      if (view.members.some(member => succeeds(member.list, list))) return 'superseded'
      const own = view.members.find(member => member.serving && this.#isOwn(member))
      if (own !== undefined) return this.#checkAt(own, signal)
      const other = view.members.find(member => member.serving && !succeeds(list, member.list))
      if (other === undefined) return undefined
      if (!signal.aborted && this.#showsOnlyOthers(view, discovered)) throw foreignData(other.at)
      logger.warn('join finds another ensemble of the same name; this member stays with its own', { at: other.at })
      return undefined
    })
  }

  async #queryPeers(discovered: Discovered, signal: AbortSignal): Promise<QueryResult> {
    const { transport } = this.#context.options
    const found = new Set(discovered.addresses)
    const voters = voterAddresses(this.#stored.memberConfig.list)
    const addresses = [...voters, ...[...found].sort(compareAddresses)]
    const seeks = (member: MemberState) =>
      (member.serving && this.#isOwn(member)) || succeeds(member.list, this.#stored.memberConfig.list)
    const queryPeers = (mayAsk: (at: string) => boolean, limit: number) => {
      const plan = { seeks, limit, mayAsk: (at: string) => at !== transport!.address && mayAsk(at) }
      return new PeerQuery(this.#context, plan).of(addresses, signal)
    }
    // If all members have moved, their listed addresses would delay each start.
    const view = await queryPeers(at => found.has(at), SAMPLE_SIZE)
    const mayRefuse = view.members.some(({ serving }) => serving) && this.#showsOnlyOthers(view, discovered)
    return mayRefuse && !signal.aborted ? queryPeers(at => found.has(at) || voters.includes(at), Infinity) : view
  }

  #isOwn({ list }: MemberState): boolean {
    return isSameEnsemble(this.#stored.memberConfig.list, list)
  }

  /** False if its own ensemble has answered, or may be at a discovered address that has not. */
  #showsOnlyOthers({ members, answers }: QueryResult, { addresses, failure }: Discovered): boolean {
    const { id, list } = this.#stored.memberConfig
    if (failure !== undefined || members.some(member => this.#isOwn(member))) return false
    const isOnlyVoter = list.members.every(each => each.id === id || each.role === 'observer')
    if (isOnlyVoter && addresses.includes(this.#context.options.transport!.address)) return false
    const theirs = new Set(members.flatMap(member => addressesIn(member.list)))
    for (const { address } of list.members) theirs.delete(address)
    return addresses.every(at => answers.get(at)?.kind !== 'refused' || theirs.has(at))
  }

  async #checkAt({ at, list }: Found<MemberState>, signal: AbortSignal): Promise<Stale | undefined> {
    const { memberConfig, incarnation } = this.#stored
    const holder = list.members.find(each => each.id === memberConfig.id)?.incarnation ?? incarnation
    if (holder === incarnation) return undefined
    const { kind } = await this.#context.sendRequest(at, { kind: 'admit', bootstrapId: bootstrapIdOf(list) }, signal)
    return kind === 'displaced' ? kind : undefined
  }
}

export function foreignData(member: string): ZooKeeperError {
  return new ZooKeeperError(
    'ENSEMBLE_MISMATCH',
    `the data directory is not from the ensemble at ${member}, which has the same name, and join finds no other. ` +
      'If its own members are restarting too, start it again. Otherwise let join find them, or stop that ensemble. ' +
      'To give up these data and join it, start with an empty directory',
  )
}
