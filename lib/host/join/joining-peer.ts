/**
 * A peer that is not a member yet. In each attempt it queries the peers it can find, and joins, bootstraps or waits.
 * - A directory that has seen the ensemble never bootstraps one, and prevents the peers that query it from doing so.
 *   That ends only with the proof that all members were in memory and have ended (former-members.ts).
 * - It bootstraps only with the option `bootstrap`, when discovery works and every queried address has answered.
 * - It defers to a joining peer with an earlier address, and reports that peer's reason to wait. So one peer asks all
 *   addresses and proposes, and each of the others asks a few.
 */

import { blockingCause, type HealthCause, healthCodes } from '../../model/health-causes.js'
import { votersOf } from '../../model/members/ensemble-config.js'
import { bootstrapIdOf } from '../../model/members/lineage.js'
import { storedVoterSets } from '../../model/messages/log-summary.js'
import { SETTLE_MS } from '../../model/timing.js'
import type { Logger } from '../../platform/logger.js'
import { jitter, pause } from '../../platform/waits.js'
import type { DataLocation } from '../../storage/storage.js'
import { spacingMs } from '../links/dial-targets.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { ALL_IDS_TAKEN } from './admission.js'
import { chooseEnsemble } from './choose-ensemble.js'
import type { Discover } from './discovery.js'
import { describePeer, type EarlierData, mayList, memberConfigInFixedList } from './entries.js'
import { requester } from './exchange.js'
import { areInMemory, FormerMembers } from './former-members.js'
import {
  BootstrapBallot,
  bootstrapBlocker,
  chooseInitialVoters,
  initialMemberConfig,
  named,
  reasonToSuspectEnsemble,
} from './initial-voters.js'
import type { JoinState } from './join-state.js'
import { KnownAddresses } from './known-addresses.js'
import {
  type InitialVoter,
  type JoiningPeerState,
  type JoinRequestBody,
  type JoinResponse,
  type MemberConfig,
  type MemberState,
  type PeerDescription,
  reasonOf,
  type SendRequest,
  whyNot,
} from './messages.js'
import { missingQuorum } from './missing-quorum.js'
import { compareAddresses, type Found, PeerQuery, type QueryResult } from './peer-query.js'
import { passConsent } from './recovery/requests.js'
import { takeOver } from './recovery/takeover.js'
import { foreignData } from './returning-member.js'

interface JoiningPeerDependencies {
  readonly options: ResolvedPeerOptions
  readonly discover: Discover
  readonly state: JoinState
  readonly location: DataLocation
  readonly volatile: boolean
  readonly data: EarlierData | undefined
  readonly logger: Logger
}

/** The reason to wait. Undefined when the peer has its membership, or when its data can never get one. */
type Wait = HealthCause | undefined

/** A peer that has waited so long also asks one further address each time. Its contact may reach fewer than it does. */
const ASK_FURTHER_AFTER_MS = 3000
const TURN_CHECK_MS = 250
const START_VOTERS =
  'Start every voter once. If one is lost for good, stop all peers, empty their directories and start them: ' +
  'they then begin an empty ensemble'
const IF_ENDED = 'If those processes have ended, restart the peers that wait. They then begin an empty ensemble'

const WAITS_FOR_BACKUP = blockingCause(
  'recovering',
  "recover is 'backup', and no peer has a restored directory",
  'Run "vivarium restore FILE --data-dir DIRECTORY --ensemble NAME" with the directory and the ensemble of one ' +
    'waiting peer. Peers in memory: remove the option recover, then run "vivarium import FILE --server LIST"',
)

export class JoiningPeer {
  readonly #dependencies: JoiningPeerDependencies
  readonly #known: KnownAddresses
  readonly #former: FormerMembers
  readonly #sendRequest: SendRequest
  readonly #startedAt: number
  /** The members that have not admitted this peer. It tries the others first. */
  readonly #refusing = new Set<string>()
  #settling = { peers: '', since: 0 }
  #contact: string | undefined
  #waits = blockingCause('joining', 'no peer has answered yet')
  #furtherAsked = 0

  constructor(dependencies: JoiningPeerDependencies) {
    const { options, state } = dependencies
    const sendRequest = requester(options, () => this.#self)
    this.#dependencies = dependencies
    this.#known = new KnownAddresses(options.clock)
    this.#former = new FormerMembers(state.value.acceptor.witness === true)
    this.#startedAt = options.clock.now()
    // Behind NAT a peer may not reach its own address.
    this.#sendRequest = (address, body, signal) =>
      address === this.#self.address ? this.answer(body, this.#self) : sendRequest(address, body, signal)
  }

  get #self(): PeerDescription {
    const { options, state, data, volatile } = this.#dependencies
    return describePeer(options, { id: data?.id, incarnation: state.value.incarnation, volatile })
  }

  /** The outcome of the last attempt. */
  get waits(): HealthCause {
    return this.#waits
  }

  /** In a large fleet, attempts are further apart. The proposer and the initial voters go first. */
  async waitForTurn(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#dependencies.options
    const spacing = spacingMs(this.#known.addresses.length)
    if (spacing === 0 || this.#contact === undefined) return
    const until = clock.now() + spacing / 2 + jitter(spacing, random)
    while (clock.now() < until && !this.#mayBeChosen && !signal.aborted)
      await pause(clock, Math.min(TURN_CHECK_MS, Math.ceil(until - clock.now())), signal)
  }

  get #mayBeChosen(): boolean {
    return this.#isAmong(this.#dependencies.state.value.acceptor.accepted?.initialVoters)
  }

  async answer(body: JoinRequestBody, from: PeerDescription): Promise<JoinResponse> {
    const { options, state, volatile } = this.#dependencies
    if (options.transport!.understands(from.address)) this.#known.add(from.address)
    if (body.kind === 'prepare') await state.promise(body.ballot)
    if (body.kind === 'accept') await state.accept(body.plan)
    const { code, message, next } = this.#waits
    return {
      kind: 'joining',
      self: this.#self,
      volatile,
      expect: options.join!.expect,
      knows: this.#known.addresses,
      acceptor: state.value.acceptor,
      waits: { code, message: reasonOf(message), next: reasonOf(next) },
      contact: this.#contact,
    }
  }

  async attempt(signal: AbortSignal): Promise<Wait> {
    const wait = await this.#attempt(signal)
    if (wait !== undefined && !signal.aborted) this.#waits = wait
    return wait
  }

  async #attempt(signal: AbortSignal): Promise<Wait> {
    const { options, discover, data, state } = this.#dependencies
    const { addresses, failure } = await discover(signal)
    if (failure === undefined) this.#known.forgetOld()
    for (const address of addresses) this.#known.add(address)
    if (data !== undefined && !data.epochs.origin) return this.#resume(data, signal)
    const hasAskedChosen = state.value.acceptor.chosen !== undefined
    const waitedMs = options.clock.now() - this.#startedAt
    const view = await this.#queryPeers(waitedMs, signal)
    await this.#forgetEnded(view)
    const ahead = view.deferredTo
    this.#contact = (view.members.find(({ serving }) => serving) ?? view.members[0] ?? ahead)?.at
    const relayed = ahead && causeOf(ahead)
    // The other members may be another ensemble of the same name.
    const awaiting = view.members.find(({ initialVoters }) => this.#isAmong(initialVoters))?.initialVoters
    if (awaiting !== undefined) return this.#follow(awaiting, undefined, false)
    const electing = view.members.find(member => this.#mayBeElecting(member, waitedMs))
    if (electing !== undefined && !view.members.some(({ serving }) => serving)) return this.#awaitElection(electing)
    if (view.members.some(member => member.initialVoters === undefined))
      return this.#join(view, addresses, relayed, signal)
    const suspicion =
      failure === undefined ? this.#suspicion(view) : blockingCause('discovery-failed', `join has failed: ${failure}`)
    const chosen =
      view.members[0]?.initialVoters ??
      view.joiningPeers.map(({ acceptor }) => acceptor.chosen).find(each => each && !this.#former.haveEnded(each))
    if (chosen !== undefined) return this.#follow(chosen, suspicion, hasAskedChosen && ahead === undefined)
    if (relayed !== undefined && failure === undefined && !state.value.acceptor.witness) return relayed
    // A peer that has deferred lacks the whole view, and must not propose.
    return suspicion ?? relayed ?? this.#bootstrap(view, signal)
  }

  #queryPeers(waitedMs: number, signal: AbortSignal): Promise<QueryResult> {
    const { options } = this.#dependencies
    const { addresses } = this.#known
    const mayBeChosen = this.#mayBeChosen
    // Otherwise it could defer before it has heard them, and join another ensemble of the same name.
    const proposed = mayBeChosen ? this.#dependencies.state.value.acceptor.accepted!.initialVoters : []
    const hasWaited = waitedMs >= ASK_FURTHER_AFTER_MS && addresses.length > 0
    const next = addresses.indexOf(this.#self.address) + 1
    const further = hasWaited ? [addresses[(next + this.#furtherAsked++) % addresses.length]!] : []
    return new PeerQuery(
      { options, sendRequest: this.#sendRequest },
      {
        seeks: member => {
          if (mayBeChosen) return this.#isAmong(member.initialVoters)
          return member.serving ? !this.#refusing.has(member.at) : this.#mayBeElecting(member, waitedMs)
        },
        defersTo: peer => this.#defersTo(peer),
        atOnce: [...this.#former.nextToAsk(), ...proposed.map(({ address }) => address), ...further],
      },
    ).of([this.#self.address], signal)
  }

  /**
   * A voter without a leader is most likely in an election, as in each rollout. So at first this peer only asks it
   * again, and not every member of a large fleet.
   */
  #mayBeElecting({ id, list, initialVoters }: MemberState, waitedMs: number): boolean {
    const isEarly = waitedMs < spacingMs(list.members.length)
    return isEarly && this.#dependencies.data === undefined && initialVoters === undefined && votersOf(list).has(id)
  }

  async #awaitElection({ at }: Found<MemberState>): Promise<Wait> {
    // A peer without a contact does not wait for its turn.
    this.#contact = undefined
    await this.#dependencies.state.learn({ witness: true })
    return blockingCause('joining', `the voter at ${at} has no leader yet`)
  }

  /** Peers of release 0.2 report no `waits`, and propose by another rule. Peers with data decide for themselves. */
  #defersTo({ self, expect, waits }: JoiningPeerState): boolean {
    const { options, data, state } = this.#dependencies
    if (waits === undefined || waits.code === 'discovery-failed' || (self.id ?? data) !== undefined) return false
    if ((options.join!.expect ?? expect) !== expect || this.#predecessorIn(state.value.acceptor.chosen)) return false
    return compareAddresses(self.address, options.transport!.address) < 0
  }

  async #forgetEnded(view: QueryResult): Promise<void> {
    const { state, logger } = this.#dependencies
    const { witness, chosen } = state.value.acceptor
    this.#former.review(view)
    for (const { list, initialVoters } of view.members) if (initialVoters === undefined) this.#former.met(list)
    if (chosen !== undefined && this.#former.haveEnded(chosen)) await state.forget('chosen')
    if (!witness || this.#former.unproven?.length !== 0) return
    logger.warn('the ensemble was in memory, and all its members have ended; its data are lost')
    await state.forget('witness')
  }

  #suspicion(view: QueryResult): Wait {
    const { unproven } = this.#former
    if (unproven === undefined || unproven.length === 0) {
      const other = view.joiningPeers.find(({ acceptor, waits }) => acceptor.witness && waits?.code === 'ensemble-gone')
      return other && !this.#dependencies.state.value.acceptor.witness ? causeOf(other) : reasonToSuspectEnsemble(view)
    }
    const why = `its members at ${named(unproven.toSorted())} do not answer: they may have ended, or be cut off`
    return blockingCause(
      'ensemble-gone',
      `the ensemble exists in memory, as ${this.#self.address} has seen, and ${why}`,
      IF_ENDED,
    )
  }

  async #resume(data: EarlierData, signal: AbortSignal): Promise<Wait> {
    const seeks = ({ serving, list }: MemberState) => serving && mayList(list, data)
    const query = new PeerQuery({ options: this.#dependencies.options, sendRequest: this.#sendRequest }, { seeks })
    const view = await query.of([this.#self.address], signal)
    const memberConfig = memberConfigInFixedList(data, view)
    if (typeof memberConfig === 'string')
      return blockingCause('list-change', memberConfig, 'Start a member with reconfigEnabled, or all former voters')
    if (memberConfig !== undefined) return this.#saveMemberConfig(memberConfig)
    // The data of a single voter exist nowhere else, so they must not be set aside.
    if ((storedVoterSets(data.epochs)?.at(-1)?.length ?? 1) === 1) throw foreignData(view.members[0]!.at)
    const serving = view.members.find(each => each.serving)
    if (serving === undefined) return blockingCause('no-quorum', 'the members do not list it, and have no quorum')
    // Those members may be another ensemble of the same name, and its own may be at a silent address.
    const listed = new Set(serving.list.members.map(({ address }) => address))
    const silent = [...view.answers].filter(([at, { kind }]) => kind === 'refused' && !listed.has(at))
    if (silent.length === 0) return undefined
    const unheard = named(silent.map(([at]) => at).sort())
    return blockingCause('seed-silent', `the ensemble at ${serving.at} does not list it, and no answer from ${unheard}`)
  }

  async #join(view: QueryResult, discovered: readonly string[], relayed: Wait, signal: AbortSignal): Promise<Wait> {
    const { options, state, data, logger, location } = this.#dependencies
    const serving = view.members.filter(each => each.serving)
    if (data !== undefined) {
      const dependencies = { location, data, options, self: this.#self, sendRequest: this.#sendRequest, signal }
      const memberConfig = await takeOver(view.members, dependencies)
      return 'list' in memberConfig ? this.#saveMemberConfig(memberConfig) : memberConfig
    }
    // This also saves the incarnation, by which the ensemble recognises a repeated request.
    await state.learn({ witness: true })
    if (serving.length === 0) {
      const refusal = await passConsent(this.#sendRequest, view.members, options.join!.recover, signal)
      if (refusal !== undefined) {
        const cause = missingQuorum(view, discovered)
        return { ...cause, message: `${cause.message}; the option recover has no effect: ${refusal}` }
      }
      const knowsMore = relayed?.code === 'no-quorum' || relayed?.code === 'majority-lost'
      return knowsMore ? relayed : missingQuorum(view, discovered)
    }
    if (serving.every(({ at }) => this.#refusing.has(at))) this.#refusing.clear()
    const found = serving.find(({ at }) => !this.#refusing.has(at))!
    const dependencies = { options, sendRequest: this.#sendRequest, logger }
    return this.#apply(await chooseEnsemble(dependencies, found, discovered, signal), signal)
  }

  /** Peers apply to the leader first, so that those which start together share one change of the list. */
  async #apply({ at: found, id, leader, list }: Found<MemberState>, signal: AbortSignal): Promise<Wait> {
    const atLeader = list.members.find(member => member.id === leader && leader !== id)?.address
    const at = atLeader === undefined || this.#refusing.has(atLeader) ? found : atLeader
    this.#former.met(list)
    const answer = await this.#sendRequest(at, { kind: 'admit', bootstrapId: bootstrapIdOf(list) }, signal)
    if (answer.kind === 'admitted') return this.#saveMemberConfig(answer.memberConfig)
    this.#refusing.add(at)
    const why = whyNot(answer)
    const next = why === ALL_IDS_TAKEN ? 'Remove members that are gone, or use connect() in place of a peer' : undefined
    return blockingCause('joining', `${at} has not admitted it: ${why}`, next)
  }

  async #bootstrap({ joiningPeers }: QueryResult, signal: AbortSignal): Promise<Wait> {
    const { options } = this.#dependencies
    const { expect, find } = options.join!
    if (expect === undefined)
      return blockingCause('no-ensemble', 'join finds no member, and without bootstrap this peer starts no ensemble')
    const blocker = bootstrapBlocker(joiningPeers, expect)
    if (blocker !== undefined) return blocker
    const [peers, now] = [joiningPeers.map(({ self }) => self.incarnation).join(), options.clock.now()]
    if (peers !== this.#settling.peers) this.#settling = { peers, since: now }
    const wanted = chooseInitialVoters(joiningPeers, expect)
    // A single proposer avoids duelling ballots. Safety does not depend on it.
    const restored = joiningPeers.find(({ self, expect }) => self.id !== undefined && expect !== undefined)
    if (restored === undefined && options.join!.recover === 'backup') return WAITS_FOR_BACKUP
    const { incarnation, address } = restored?.self ?? this.#self
    const waits = blockingCause('joining', `waiting for ${address} to propose the initial voters`)
    if (incarnation !== this.#self.incarnation) return waits
    if (find !== undefined && now - this.#settling.since < SETTLE_MS) return waits
    const ballot = new BootstrapBallot(this.#sendRequest, joiningPeers, incarnation, each =>
      this.#former.haveEnded(each),
    )
    const chosen = await ballot.decide(wanted, signal)
    if (chosen === undefined) return blockingCause('joining', 'not all peers have agreed on the initial voters')
    return this.#follow(chosen, undefined, false)
  }

  /** @param hasAskedAll the query has asked every address, including those of these voters */
  async #follow(chosen: readonly InitialVoter[], suspicion: Wait, hasAskedAll: boolean): Promise<Wait> {
    await this.#dependencies.state.learn({ chosen })
    this.#former.chosen(chosen)
    const own =
      chosen.find(voter => voter.incarnation === this.#self.incarnation) ??
      (hasAskedAll && suspicion === undefined ? this.#predecessorIn(chosen) : undefined)
    if (own !== undefined) return this.#saveMemberConfig(initialMemberConfig(chosen, own.id), own.incarnation)
    const why = `the initial voters must all start: ${named(chosen.map(each => each.address))}`
    if (suspicion === undefined) return blockingCause('first-start', why, START_VOTERS)
    if (!areInMemory(chosen) || suspicion.code !== 'seed-silent') return suspicion
    return blockingCause('first-start', `${why}, but ${suspicion.message}`, `Start them. ${IF_ENDED}`)
  }

  /**
   * The first election needs every initial voter. One without a disk cannot move, so it has exited if this peer has its
   * address. This peer then takes over its id, like a voter with a wiped disk (Z29).
   */
  #predecessorIn(chosen: readonly InitialVoter[] | undefined): InitialVoter | undefined {
    const { options, volatile } = this.#dependencies
    return chosen?.find(voter => volatile && voter.volatile && voter.address === options.transport!.address)
  }

  #isAmong(voters: readonly InitialVoter[] = []): boolean {
    return voters.some(({ incarnation }) => incarnation === this.#dependencies.state.value.incarnation)
  }

  async #saveMemberConfig(memberConfig: MemberConfig, incarnation?: string): Promise<Wait> {
    await this.#dependencies.state.saveMemberConfig(memberConfig, incarnation)
    return undefined
  }
}

/** A later release may report a code that this one does not have. */
function causeOf({ waits }: JoiningPeerState): Wait {
  return waits && blockingCause(healthCodes.find(code => code === waits.code) ?? 'joining', waits.message, waits.next)
}
