/**
 * A peer that is not a member yet. In each attempt it probes the peers it can find, and joins, bootstraps or waits.
 * - A directory that has seen the ensemble never bootstraps one, and prevents the peers that probe it from doing so.
 * - It bootstraps only with the option `bootstrap`, when discovery works and every probed address has answered.
 */
import { ZooKeeperError } from '../../model/errors.js'
import type { Clock } from '../../platform/clock.js'
import { SEEDS_MAX } from '../options/join-options.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { FoundingBallot } from './ballot.js'
import type { Discover } from './discovery.js'
import { type EarlierData, seatInFixedList } from './earlier-data.js'
import { applicantOf } from './entries.js'
import { asker, type ExchangePorts } from './exchange.js'
import { chooseFounders, doubtIn, named, obstacleAmong, seatAmong } from './initial-voters.js'
import type { JoinNote } from './join-state.js'
import { type Answer, type Applicant, type Founder, type Question, type Seat, whyNot } from './messages.js'
import { Survey, type View } from './probe.js'

export interface NewcomerPorts {
  readonly options: ExchangePorts & Pick<ResolvedPeerOptions, 'join'>
  readonly discover: Discover
  readonly note: JoinNote
  readonly volatile: boolean
  readonly data: EarlierData | undefined
}

/** The reason to wait. Undefined when the peer has its membership, or when its data can never get one. */
type Wait = string | undefined

/** How long the set of peers must be stable before a ballot, so that peers which start together find each other. */
const SETTLE_MS = 1000

export class Newcomer {
  readonly #ports: NewcomerPorts
  readonly #known: Acquaintances
  readonly #survey: Survey
  #settling = { peers: '', since: 0 }

  constructor(ports: NewcomerPorts) {
    const { options } = ports
    const ask = asker(options, () => this.#self)
    this.#ports = ports
    this.#known = new Acquaintances(options.clock)
    // Behind NAT a peer may not reach its own address.
    this.#survey = new Survey(options.clock, (address, question, signal) =>
      address === this.#self.address ? this.answer(question, this.#self) : ask(address, question, signal),
    )
  }

  get #self(): Applicant {
    const { options, note, data } = this.#ports
    return applicantOf(options, { id: data?.id, incarnation: note.value.incarnation })
  }

  async answer(question: Question, from: Applicant): Promise<Answer> {
    const { options, note, volatile } = this.#ports
    if (options.transport!.understands(from.address)) this.#known.meet(from.address)
    if (question.kind === 'prepare') await note.promise(question.ballot)
    if (question.kind === 'accept') await note.accept(question.plan)
    const [{ expect }, { pledges }] = [options.join!, note.value]
    return { kind: 'newcomer', self: this.#self, volatile, expect, knows: this.#known.addresses, pledges }
  }

  async attempt(signal: AbortSignal): Promise<Wait> {
    const { discover, data } = this.#ports
    const { addresses, trouble } = await discover(signal)
    if (trouble === undefined) this.#known.forgetOld()
    for (const address of addresses) this.#known.meet(address)
    const view = await this.#survey.of([this.#self.address], signal)
    if (data !== undefined && !data.epochs.origin) return this.#resume(data, view)
    if (view.members.some(({ founders }) => founders === undefined)) return this.#enter(view, signal)
    const doubt = trouble === undefined ? doubtIn(view) : `join has failed: ${trouble}`
    const seated = view.members[0]?.founders
    if (seated !== undefined) await this.#ports.note.learn({ chosen: seated })
    const chosen = seated ?? view.newcomers.find(({ pledges }) => pledges.chosen)?.pledges.chosen
    if (chosen !== undefined) return this.#follow(chosen, doubt)
    return doubt ?? this.#found(view, signal)
  }

  async #resume(data: EarlierData, view: View): Promise<Wait> {
    const seat = seatInFixedList(data, view)
    if (seat !== undefined) return typeof seat === 'string' ? seat : this.#sit(seat)
    // The data of a single voter exist nowhere else, so they must not be set aside.
    if ((data.epochs.electorates?.at(-1)?.length ?? 1) === 1) throw foreignData(view.members[0]!.at)
    return view.members.some(({ serving }) => serving) ? undefined : 'the members do not list it, and have no quorum'
  }

  async #enter({ members }: View, signal: AbortSignal): Promise<Wait> {
    const { note, data } = this.#ports
    const member = members.find(({ serving }) => serving) ?? members[0]!
    if (data !== undefined) throw foreignData(member.at)
    // This also saves the incarnation, by which the ensemble recognises a repeated request.
    await note.learn({ witness: true })
    if (!member.serving) return `the ensemble exists, but has no quorum at ${named(members.map(({ at }) => at))}`
    const answer = await this.#survey.ask(member.at, { kind: 'admit' }, signal)
    return answer.kind === 'admitted' ? this.#sit(answer.seat) : `${member.at} has not admitted it: ${whyNot(answer)}`
  }

  async #found({ newcomers }: View, signal: AbortSignal): Promise<Wait> {
    const { options, note } = this.#ports
    const { expect, find } = options.join!
    if (expect === undefined) return 'join finds no member, and without bootstrap this peer starts no ensemble'
    const obstacle = obstacleAmong(newcomers, expect)
    if (obstacle !== undefined) return obstacle
    const [peers, now] = [newcomers.map(({ self }) => self.incarnation).join(), options.clock.now()]
    if (peers !== this.#settling.peers) this.#settling = { peers, since: now }
    const wanted = chooseFounders(newcomers, expect)
    // A single proposer avoids duelling ballots. Safety does not depend on it.
    const { incarnation, address } = wanted[0]!
    const waits = `waiting for ${address} to propose the initial voters`
    if (incarnation !== this.#self.incarnation) return waits
    if (find !== undefined && now - this.#settling.since < SETTLE_MS) return waits
    const chosen = await new FoundingBallot(this.#survey.ask, newcomers, incarnation).decide(wanted, signal)
    if (chosen === undefined) return 'not all peers have agreed on the initial voters'
    await note.learn({ chosen })
    return this.#follow(chosen, undefined)
  }

  /**
   * The first election needs every initial voter. One without a disk cannot move, so it has exited if this peer has its
   * address. This peer then takes over its id, like a voter with a wiped disk (Z29).
   */
  async #follow(chosen: readonly Founder[], doubt: string | undefined): Promise<Wait> {
    const { incarnation, address } = this.#self
    const mayInherit = doubt === undefined && this.#ports.volatile
    const own =
      chosen.find(founder => founder.incarnation === incarnation) ??
      chosen.find(founder => mayInherit && founder.volatile && founder.address === address)
    if (own === undefined)
      return doubt ?? `the initial voters must all start: ${named(chosen.map(each => each.address))}`
    await this.#ports.note.learn({ chosen })
    return this.#sit(seatAmong(chosen, own.id), own.incarnation)
  }

  async #sit(seat: Seat, incarnation?: string): Promise<Wait> {
    await this.#ports.note.sit(seat, incarnation)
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
class Acquaintances {
  readonly #clock: Clock
  readonly #metAt = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get addresses(): readonly string[] {
    return [...this.#metAt.keys()]
  }

  /** Keeps one address more than the limit, so that a probe can detect that it is incomplete. */
  meet(address: string): void {
    if (this.#metAt.has(address) || this.#metAt.size <= SEEDS_MAX) this.#metAt.set(address, this.#clock.now())
  }

  forgetOld(): void {
    for (const [address, at] of this.#metAt) if (this.#clock.now() - at > KEPT_MS) this.#metAt.delete(address)
  }
}
