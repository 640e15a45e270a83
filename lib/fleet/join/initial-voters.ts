/** Chooses the initial voters among the joining peers, and agrees on them. */

import type {
  AcceptorState,
  Ballot,
  InitialVoter,
  JoiningPeerState,
  JoinRequestBody,
  MemberConfig,
  PeerDescription,
  SendRequest,
} from '../../host/contracts/join-messages.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import { ZERO } from '../../model/zxid.ts'
import { compareBallots } from './join-state.ts'
import { compareAddresses, type QueryResult } from './peer-query.ts'

const NAMED_MAX = 5

/** The reason why these peers cannot bootstrap an ensemble of `expect` voters, if there is one. */
export function bootstrapBlocker(joiningPeers: readonly JoiningPeerState[], expect: number): HealthCause | undefined {
  const conflict = (why: string, next: string) => blockingCause('bootstrap-conflict', why, next)
  const candidates = candidatesAmong(joiningPeers)
  const other = candidates.find(each => each.expect !== expect)
  if (other !== undefined) {
    const why = `bootstrap expects ${expect} here, but ${other.expect} at ${other.self.address}`
    return conflict(why, 'Give all peers the same bootstrap')
  }
  const restored = candidates.filter(isRestored).map(({ self }) => self.address)
  if (restored.length > 1)
    return conflict(
      `${named(restored)} have restored data`,
      'Keep one. Move the data of the others aside, and start them empty',
    )
  const addresses = candidates.map(({ self }) => self.address)
  const shared = addresses.find((address, index) => address === addresses[index + 1])
  if (shared !== undefined) return conflict(`two peers advertise ${shared}`, 'Give each its own address')
  if (candidates.length >= expect) return undefined
  return blockingCause('too-few-peers', `bootstrap expects ${expect} peers, and has found ${named(addresses)}`)
}

/**
 * Takes a restored directory first, with its id, and permanent members until they are a majority. Each voter comes from
 * the zone with the fewest so far. There a permanent member is preferred, and then the earliest address.
 */
export function chooseInitialVoters(
  joiningPeers: readonly JoiningPeerState[],
  expect: number,
): readonly InitialVoter[] {
  const left = candidatesAmong(joiningPeers)
  const voters: InitialVoter[] = []
  const isTemporary = ({ stay }: PeerDescription) => stay === 'temporary'
  const rank = (each: JoiningPeerState): number => {
    if (isRestored(each)) return -1
    const inZone = voters.filter(({ zone }) => zone === each.self.zone).length
    if (!isTemporary(each.self)) return inZone
    const hasPermanentMajority = 2 * voters.filter(voter => !isTemporary(voter)).length > expect
    return inZone + (hasPermanentMajority ? 0.5 : expect)
  }
  let free = 1
  while (voters.length < expect) {
    const best = left.reduce((one, other) => (rank(other) < rank(one) ? other : one))
    const [{ self, volatile }] = left.splice(left.indexOf(best), 1) as [JoiningPeerState]
    while (voters.some(({ id }) => id === free)) free++
    voters.push({ ...self, id: self.id ?? (free as PeerId), volatile })
  }
  return voters
}

export function initialMemberConfig(voters: readonly InitialVoter[], id: PeerId): MemberConfig {
  const members = voters.map(({ volatile, ...entry }) => ({
    ...entry,
    ...(volatile && { volatile }),
    role: 'participant' as const,
  }))
  members.sort((one, other) => one.id - other.id)
  return { id, list: { version: ZERO, members } }
}

export function named(texts: readonly string[]): string {
  const more = texts.length > NAMED_MAX ? ` and ${texts.length - NAMED_MAX} more` : ''
  return `${texts.slice(0, NAMED_MAX).join(', ')}${more}`
}

function candidatesAmong(joiningPeers: readonly JoiningPeerState[]): JoiningPeerState[] {
  const candidates = joiningPeers.filter(({ expect }) => expect !== undefined)
  return candidates.sort((one, other) => compareAddresses(one.self.address, other.self.address))
}

function isRestored({ self }: JoiningPeerState): boolean {
  return self.id !== undefined
}

/**
 * Agrees on the initial voters by single-decree Paxos (Lamport, "Paxos Made Simple"). The quorum of a ballot is
 * every peer that its proposer has found.
 * - Peers that will not be initial voters are acceptors too. So six peers that expect three cannot form two ensembles.
 * - If two quorums share a data directory, both ballots choose the same voters, or one of them fails.
 * - A crashed proposer blocks nothing: a higher ballot takes over its proposal.
 * - A proposal whose voters have all ended counts as none. It can never start an ensemble.
 */
export class BootstrapBallot {
  readonly #sendRequest: SendRequest
  readonly #acceptors: QueryResult['joiningPeers']
  readonly #ballot: Ballot
  readonly #haveEnded: (voters: readonly InitialVoter[]) => boolean

  /** @param acceptors includes the proposer, whose incarnation is `by` */
  constructor(
    sendRequest: SendRequest,
    acceptors: QueryResult['joiningPeers'],
    by: string,
    haveEnded: (voters: readonly InitialVoter[]) => boolean = () => false,
  ) {
    this.#haveEnded = haveEnded
    this.#sendRequest = sendRequest
    this.#acceptors = acceptors
    this.#ballot = { round: 1 + Math.max(...acceptors.map(each => each.acceptor.promised?.round ?? 0)), by }
  }

  /** Resolves with the initial voters, which may be an earlier ballot's. Undefined if any acceptor does not agree. */
  async decide(wanted: readonly InitialVoter[], signal: AbortSignal): Promise<readonly InitialVoter[] | undefined> {
    const ballot = this.#ballot
    const promises = await this.#requestAll({ kind: 'prepare', ballot }, signal)
    if (!promises.every(({ promised }) => this.#isOwn(promised))) return undefined
    const earlier = promises
      .flatMap(({ accepted }) => accepted ?? [])
      .filter(({ initialVoters }) => !this.#haveEnded(initialVoters))
      .sort((a, b) => compareBallots(a.ballot, b.ballot))
    const voters = earlier.at(-1)?.initialVoters ?? wanted
    const votes = await this.#requestAll({ kind: 'accept', plan: { ballot, initialVoters: voters } }, signal)
    return votes.every(({ accepted }) => this.#isOwn(accepted?.ballot)) ? voters : undefined
  }

  /** A response from another data directory at an acceptor's address does not count. */
  #requestAll(body: JoinRequestBody, signal: AbortSignal): Promise<AcceptorState[]> {
    return Promise.all(
      this.#acceptors.map(async ({ at, self }) => {
        const answer = await this.#sendRequest(at, body, signal)
        return answer.kind === 'joining' && answer.self.incarnation === self.incarnation ? answer.acceptor : {}
      }),
    )
  }

  #isOwn(ballot: Ballot | undefined): boolean {
    return ballot !== undefined && compareBallots(ballot, this.#ballot) === 0
  }
}
