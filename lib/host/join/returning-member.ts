/**
 * What a member asks the others before it opens its directory again: whether its id is still its own.
 * - Only a serving member of its own ensemble decides that. Others of the same name may answer first.
 * - The directory is refused only if discovery shows another ensemble, and no address at which its own may be.
 * - It asks a few addresses, and the others only if these answers suggest such a refusal.
 */

import { ZooKeeperError } from '../../model/errors.js'
import { bootstrapIdOf, succeeds } from '../../model/members/lineage.js'
import { RESTART_CHECK_MS } from '../../model/timing.js'
import type { Logger } from '../../platform/logger.js'
import { within } from '../../platform/waits.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Discover, Discovered } from './discovery.js'
import { describePeer, isSameEnsemble } from './entries.js'
import { type ExchangeDependencies, requester } from './exchange.js'
import type { MemberState, SendRequest, StoredJoinState } from './messages.js'
import { compareAddresses, type Found, PeerQuery, type QueryResult, voterAddresses } from './peer-query.js'

interface ReturningMemberDependencies {
  readonly options: ExchangeDependencies & Pick<ResolvedPeerOptions, 'join' | 'autopilot'>
  readonly discover: Discover
  readonly logger: Logger
}

/** Another directory has the member's id, or a recovery has replaced its ensemble. */
export type Stale = 'displaced' | 'superseded'

/** Enough for every voter. */
const ASKED_MAX = 8

export class ReturningMember {
  readonly #dependencies: ReturningMemberDependencies
  readonly #stored: Required<StoredJoinState>
  readonly #sendRequest: SendRequest

  constructor(dependencies: ReturningMemberDependencies, stored: Required<StoredJoinState>) {
    const { options } = dependencies
    this.#dependencies = dependencies
    this.#stored = stored
    this.#sendRequest = requester(options, () =>
      describePeer(options, { id: stored.memberConfig.id, incarnation: stored.incarnation }),
    )
  }

  /** Undefined if the member may open its directory. Rejects with ENSEMBLE_MISMATCH. */
  check(): Promise<Stale | undefined> {
    const { options, discover, logger } = this.#dependencies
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
    const { clock, transport } = this.#dependencies.options
    const found = new Set(discovered.addresses)
    const voters = voterAddresses(this.#stored.memberConfig.list)
    const addresses = [...voters, ...[...found].sort(compareAddresses)]
    const seeks = (member: MemberState) =>
      (member.serving && this.#isOwn(member)) || succeeds(member.list, this.#stored.memberConfig.list)
    const queryPeers = (mayAsk: (at: string) => boolean, limit: number) => {
      const plan = { seeks, limit, mayAsk: (at: string) => at !== transport!.address && mayAsk(at) }
      return new PeerQuery(clock, this.#sendRequest, plan).of(addresses, signal)
    }
    // If all members have moved, their listed addresses would delay each start.
    const view = await queryPeers(at => found.has(at), ASKED_MAX)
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
    if (isOnlyVoter && addresses.includes(this.#dependencies.options.transport!.address)) return false
    const theirs = new Set(members.flatMap(member => member.list.members.map(({ address }) => address)))
    for (const { address } of list.members) theirs.delete(address)
    return addresses.every(at => answers.get(at)?.kind !== 'refused' || theirs.has(at))
  }

  async #checkAt({ at, list }: Found<MemberState>, signal: AbortSignal): Promise<Stale | undefined> {
    const { memberConfig, incarnation } = this.#stored
    const holder = list.members.find(each => each.id === memberConfig.id)?.incarnation ?? incarnation
    if (holder === incarnation) return undefined
    const { kind } = await this.#sendRequest(at, { kind: 'admit', bootstrapId: bootstrapIdOf(list) }, signal)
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
