/**
 * Chooses the initial voters by single-decree Paxos (Lamport, "Paxos Made Simple"). The quorum of a ballot is every
 * peer that its proposer has found.
 * - Peers that will not be initial voters are acceptors too. So six peers that expect three cannot form two ensembles.
 * - If two quorums share a data directory, both ballots choose the same voters, or one of them fails.
 * - A crashed proposer blocks nothing: a higher ballot takes over its proposal.
 */
import { compareBallots } from './join-state.js'
import type { AcceptorState, Ballot, InitialVoter, JoinRequestBody, SendRequest } from './messages.js'
import type { ProbeResult } from './probe.js'

export class BootstrapBallot {
  readonly #sendRequest: SendRequest
  readonly #acceptors: ProbeResult['joiningPeers']
  readonly #ballot: Ballot

  /** @param acceptors includes the proposer, whose incarnation is `by` */
  constructor(sendRequest: SendRequest, acceptors: ProbeResult['joiningPeers'], by: string) {
    this.#sendRequest = sendRequest
    this.#acceptors = acceptors
    this.#ballot = { round: 1 + Math.max(...acceptors.map(({ pledges }) => pledges.promised?.round ?? 0)), by }
  }

  /** Resolves with the initial voters, which may be an earlier ballot's. Undefined if any acceptor does not agree. */
  async decide(wanted: readonly InitialVoter[], signal: AbortSignal): Promise<readonly InitialVoter[] | undefined> {
    const ballot = this.#ballot
    const promises = await this.#requestAll({ kind: 'prepare', ballot }, signal)
    if (!promises.every(({ promised }) => this.#isOwn(promised))) return undefined
    const earlier = promises
      .flatMap(({ accepted }) => accepted ?? [])
      .sort((a, b) => compareBallots(a.ballot, b.ballot))
    const founders = earlier.at(-1)?.founders ?? wanted
    const votes = await this.#requestAll({ kind: 'accept', plan: { ballot, founders } }, signal)
    return votes.every(({ accepted }) => this.#isOwn(accepted?.ballot)) ? founders : undefined
  }

  /** A response from another data directory at an acceptor's address does not count. */
  #requestAll(body: JoinRequestBody, signal: AbortSignal): Promise<AcceptorState[]> {
    return Promise.all(
      this.#acceptors.map(async ({ at, self }) => {
        const answer = await this.#sendRequest(at, body, signal)
        return answer.kind === 'newcomer' && answer.self.incarnation === self.incarnation ? answer.pledges : {}
      }),
    )
  }

  #isOwn(ballot: Ballot | undefined): boolean {
    return ballot !== undefined && compareBallots(ballot, this.#ballot) === 0
  }
}
