/**
 * A peer that is not a member yet. In each attempt it probes the peers it can find, and joins, bootstraps or waits.
 * - A directory that has seen the ensemble never bootstraps one, and prevents the peers that probe it from doing so.
 * - It bootstraps only with the option `bootstrap`, when discovery works and every probed address has answered.
 */
import { ZooKeeperError } from '../../model/errors.js'
import { RateLimit } from '../../model/rate-limit.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import { SEEDS_MAX } from '../options/join-options.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Discover } from './discovery.js'
import { describePeer, type EarlierData, membershipInFixedList } from './entries.js'
import { type ExchangeDependencies, requester } from './exchange.js'
import {
  BootstrapBallot,
  bootstrapBlocker,
  chooseInitialVoters,
  initialMembership,
  named,
  reasonToSuspectEnsemble,
} from './initial-voters.js'
import type { JoinState } from './join-state.js'
import {
  type InitialVoter,
  type JoinRequestBody,
  type JoinResponse,
  type Membership,
  type PeerDescription,
  whyNot,
} from './messages.js'
import { Probe, type ProbeResult } from './probe.js'

interface JoiningPeerDependencies {
  readonly options: ExchangeDependencies & Pick<ResolvedPeerOptions, 'join'>
  readonly discover: Discover
  readonly state: JoinState
  readonly volatile: boolean
  readonly data: EarlierData | undefined
}

/** The reason to wait. Undefined when the peer has its membership, or when its data can never get one. */
type Wait = string | undefined

/** How long the set of peers must be stable before a ballot, so that peers which start together find each other. */
const SETTLE_MS = 1000

export class JoiningPeer {
  readonly #dependencies: JoiningPeerDependencies
  readonly #known: KnownAddresses
  readonly #probe: Probe
  #settling = { peers: '', since: 0 }

  constructor(dependencies: JoiningPeerDependencies) {
    const { options } = dependencies
    const sendRequest = requester(options, () => this.#self)
    this.#dependencies = dependencies
    this.#known = new KnownAddresses(options.clock)
    // Behind NAT a peer may not reach its own address.
    this.#probe = new Probe(options.clock, (address, body, signal) =>
      address === this.#self.address ? this.answer(body, this.#self) : sendRequest(address, body, signal),
    )
  }

  get #self(): PeerDescription {
    const { options, state, data } = this.#dependencies
    return describePeer(options, { id: data?.id, incarnation: state.value.incarnation })
  }

  async answer(body: JoinRequestBody, from: PeerDescription): Promise<JoinResponse> {
    const { options, state, volatile } = this.#dependencies
    if (options.transport!.understands(from.address)) this.#known.add(from.address)
    if (body.kind === 'prepare') await state.promise(body.ballot)
    if (body.kind === 'accept') await state.accept(body.plan)
    const [{ expect }, knows] = [options.join!, this.#known.addresses]
    return { kind: 'newcomer', self: this.#self, volatile, expect, knows, pledges: state.value.pledges }
  }

  async attempt(signal: AbortSignal): Promise<Wait> {
    const { discover, data, state } = this.#dependencies
    const { addresses, failure } = await discover(signal)
    if (failure === undefined) this.#known.forgetOld()
    for (const address of addresses) this.#known.add(address)
    const view = await this.#probe.of([this.#self.address], signal)
    if (data !== undefined && !data.epochs.origin) return this.#resume(data, view)
    if (view.members.some(member => member.founders === undefined)) return this.#join(view, signal)
    const suspicion = failure === undefined ? reasonToSuspectEnsemble(view) : `join has failed: ${failure}`
    const reported = view.members[0]?.founders
    if (reported !== undefined) await state.learn({ chosen: reported })
    const chosen = reported ?? view.joiningPeers.find(each => each.pledges.chosen)?.pledges.chosen
    if (chosen !== undefined) return this.#follow(chosen, suspicion)
    return suspicion ?? this.#bootstrap(view, signal)
  }

  async #resume(data: EarlierData, view: ProbeResult): Promise<Wait> {
    const membership = membershipInFixedList(data, view)
    if (membership !== undefined) return typeof membership === 'string' ? membership : this.#saveMembership(membership)
    // The data of a single voter exist nowhere else, so they must not be set aside.
    if ((data.epochs.electorates?.at(-1)?.length ?? 1) === 1) throw foreignData(view.members[0]!.at)
    return view.members.some(({ serving }) => serving) ? undefined : 'the members do not list it, and have no quorum'
  }

  async #join({ members }: ProbeResult, signal: AbortSignal): Promise<Wait> {
    const { state, data } = this.#dependencies
    const member = members.find(({ serving }) => serving) ?? members[0]!
    if (data !== undefined) throw foreignData(member.at)
    // This also saves the incarnation, by which the ensemble recognises a repeated request.
    await state.learn({ witness: true })
    if (!member.serving) return `the ensemble exists, but has no quorum at ${named(members.map(({ at }) => at))}`
    const answer = await this.#probe.sendRequest(member.at, { kind: 'admit' }, signal)
    return answer.kind === 'admitted'
      ? this.#saveMembership(answer.seat)
      : `${member.at} has not admitted it: ${whyNot(answer)}`
  }

  async #bootstrap({ joiningPeers }: ProbeResult, signal: AbortSignal): Promise<Wait> {
    const { options, state } = this.#dependencies
    const { expect, find } = options.join!
    if (expect === undefined) return 'join finds no member, and without bootstrap this peer starts no ensemble'
    const blocker = bootstrapBlocker(joiningPeers, expect)
    if (blocker !== undefined) return blocker
    const [peers, now] = [joiningPeers.map(({ self }) => self.incarnation).join(), options.clock.now()]
    if (peers !== this.#settling.peers) this.#settling = { peers, since: now }
    const wanted = chooseInitialVoters(joiningPeers, expect)
    // A single proposer avoids duelling ballots. Safety does not depend on it.
    const { incarnation, address } = wanted[0]!
    const waits = `waiting for ${address} to propose the initial voters`
    if (incarnation !== this.#self.incarnation) return waits
    if (find !== undefined && now - this.#settling.since < SETTLE_MS) return waits
    const chosen = await new BootstrapBallot(this.#probe.sendRequest, joiningPeers, incarnation).decide(wanted, signal)
    if (chosen === undefined) return 'not all peers have agreed on the initial voters'
    await state.learn({ chosen })
    return this.#follow(chosen, undefined)
  }

  /**
   * The first election needs every initial voter. One without a disk cannot move, so it has exited if this peer has its
   * address. This peer then takes over its id, like a voter with a wiped disk (Z29).
   */
  async #follow(chosen: readonly InitialVoter[], suspicion: string | undefined): Promise<Wait> {
    const { incarnation, address } = this.#self
    const mayInherit = suspicion === undefined && this.#dependencies.volatile
    const own =
      chosen.find(voter => voter.incarnation === incarnation) ??
      chosen.find(voter => mayInherit && voter.volatile && voter.address === address)
    if (own === undefined)
      return suspicion ?? `the initial voters must all start: ${named(chosen.map(each => each.address))}`
    await this.#dependencies.state.learn({ chosen })
    return this.#saveMembership(initialMembership(chosen, own.id), own.incarnation)
  }

  async #saveMembership(membership: Membership, incarnation?: string): Promise<Wait> {
    await this.#dependencies.state.saveMembership(membership, incarnation)
    return undefined
  }
}

export function foreignData(member: string): ZooKeeperError {
  return new ZooKeeperError(
    'ENSEMBLE_MISMATCH',
    `the data directory is not from the ensemble at ${member}, which has the same name. ` +
      'Start with an empty directory to join it, or stop that ensemble to keep these data',
  )
}

const KEPT_MS = 30_000

/**
 * The addresses that a joining peer knows directly: from discovery, and from the peers that have contacted it.
 * - An address is kept for a while, so one partial answer of discovery hides no peer.
 * - Addresses that other peers report are not kept, so the address of a peer that is gone eventually expires.
 */
class KnownAddresses {
  readonly #clock: Clock
  readonly #seenAt = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get addresses(): readonly string[] {
    return [...this.#seenAt.keys()]
  }

  /** Keeps one address more than the limit, so that a probe can detect that it is incomplete. */
  add(address: string): void {
    if (this.#seenAt.has(address) || this.#seenAt.size <= SEEDS_MAX) this.#seenAt.set(address, this.#clock.now())
  }

  forgetOld(): void {
    for (const [address, at] of this.#seenAt) if (this.#clock.now() - at > KEPT_MS) this.#seenAt.delete(address)
  }
}

const WARN_EVERY_MS = 30_000

/** Logs why a peer waits: each new reason once, and a warning every 30 s. */
export function waitLog(clock: Clock, logger: Logger, message: string): (why: string) => void {
  let last: string | undefined
  const warnings = new RateLimit(WARN_EVERY_MS)
  warnings.admit(clock.now()) // the first warning comes after a whole interval
  return why => {
    if (warnings.admit(clock.now()) > 0) logger.warn(message, { why })
    else if (why !== last) logger.info(message, { why })
    last = why
  }
}
