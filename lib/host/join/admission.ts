/**
 * Answers join requests on a member. It adds the joining peer by a reconfiguration that is conditional on the version
 * of the list, so two members never assign the same id. The joining peer retries a refused request.
 */

import { hasCode } from '../../model/errors.js'
import { MAX_PEER_ID } from '../../model/ids.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import { type MemberHost, submitChange } from '../members/member-changes.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { entryFor, entryOf, isCurrent, isForeign } from './entries.js'
import { answerOn, EXCHANGE_MS, type ExchangeDependencies } from './exchange.js'
import { type JoinRequest, type JoinResponse, type MemberState, type PeerDescription, refused } from './messages.js'

type AdmissionOptions = ExchangeDependencies & Pick<ResolvedPeerOptions, 'id' | 'random'>

export class Admission {
  readonly #host: MemberHost
  readonly #options: AdmissionOptions
  readonly #initialVoters: MemberState['founders']
  #isBusy = false

  constructor(host: MemberHost, options: AdmissionOptions, initialVoters?: MemberState['founders']) {
    this.#host = host
    this.#options = options
    this.#initialVoters = initialVoters
  }

  open(): void {
    const respond = (request: JoinRequest) => this.#answer(request)
    this.#host.links.answerJoinRequests(connection => answerOn(connection, this.#options, respond))
  }

  /** Never rejects. */
  async admit(peer: PeerDescription): Promise<JoinResponse> {
    if (!this.#host.isServing()) return refused('it has no quorum')
    if (this.#isBusy) return refused('it is admitting another peer')
    this.#isBusy = true
    const answer = await this.#join(peer).catch(error =>
      refused(hasCode(error, 'BAD_VERSION') ? 'another change of the members came first' : error),
    )
    this.#isBusy = false
    return answer
  }

  async #answer(request: JoinRequest): Promise<JoinResponse> {
    if (request.kind !== 'admit') return this.#state()
    if (!isForeign(this.#host.core.status.appliedList, request.founding)) return this.admit(request.from)
    return refused('it belongs to another ensemble of the same name')
  }

  #state(): MemberState {
    const { appliedList, epoch } = this.#host.core.status
    const { committed } = this.#host.links.known
    return {
      kind: 'member',
      id: this.#options.id,
      list: committed ?? appliedList,
      serving: this.#host.isServing(),
      founders: committed === undefined && epoch === 0 ? this.#initialVoters : undefined,
    }
  }

  async #join(peer: PeerDescription): Promise<JoinResponse> {
    let list = this.#host.core.status.appliedList
    const { version } = list
    const entry = entryFor(list, peer)
    const limit = { timeout: EXCHANGE_MS }
    if (entry === 'full') return refused(`all ${MAX_PEER_ID} ids are taken: remove members that are gone`)
    if (entry === 'displaced') {
      // The joining peer sets its data aside on this response. So an empty change first proves the list current.
      await submitChange(this.#host, this.#options, { version }, limit)
      return { kind: 'displaced' }
    }
    const { id, address } = entry
    if (!this.#options.transport!.understands(address)) return refused(`${address} is no address of its transport`)
    const present = entryOf(list, peer)
    if (sameZxid(version, ZERO) || !isCurrent(present, peer)) {
      list = await submitChange(this.#host, this.#options, { join: [entry], version }, limit)
      if (present === undefined) this.#host.logger.info('admitted a member', { member: id, address })
    }
    return { kind: 'admitted', seat: { id, list } }
  }
}
