/**
 * How a peer becomes a member. It repeats these steps until it has an id and a member list:
 * 1. It resolves the option `join` to addresses (discovery.ts), and asks the peers for their state (peer-query.ts).
 * 2. If a member serves, it asks the leader for admission. A reconfiguration adds it as an observer (admission.ts).
 * 3. If no ensemble exists, it agrees with the other joining peers on the initial voters (bootstrap.ts).
 *    With a store, the record decides that, and whether the peer restores a backup (fleet/store/restoration.ts).
 * 4. Otherwise it waits, and reports why. It never takes an ensemble without a quorum for none.
 * It saves the result, opens like any member (open-joining.ts), and gets the data from the leader.
 */

import {
  type JoinRequestBody,
  type JoinResponse,
  type MemberState,
  type PeerDescription,
  reasonOf,
  refused,
  type SendRequest,
  type StoredJoinState,
  whyNot,
} from '../../host/contracts/join-messages.ts'
import { spacingMs } from '../../host/links/dial-targets.ts'
import { Redial } from '../../host/links/dialer.ts'
import { SEEDS_MAX } from '../../host/options/join-options.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import { ADDRESS_KEPT_MS, RESTART_CHECK_MS } from '../../model/timing.ts'
import { jitter, pause, within } from '../../platform/waits.ts'
import { ALL_IDS_TAKEN } from './admission.ts'
import { Bootstrap, causeOf } from './bootstrap.ts'
import { chooseEnsemble } from './choose-ensemble.ts'
import type { EarlierData, JoiningContext, OpeningContext, Outcome } from './context.ts'
import type { Discovered } from './discovery.ts'
import { describePeer } from './entries.ts'
import { requester } from './exchange.ts'
import { resumeFixedList } from './fixed-list.ts'
import { JoinState } from './join-state.ts'
import { leaseCause, missingQuorum } from './missing-quorum.ts'
import { compareAddresses, type Found, PeerQuery, type QueryResult } from './peer-query.ts'
import { passConsent } from './recovery/requests.ts'
import { takeOver } from './recovery/takeover.ts'
import { waitLog } from './wait-log.ts'

/** A peer that has waited so long also asks one further address each time. Its contact may reach fewer than it does. */
const ASK_FURTHER_AFTER_MS = 3000
const TURN_CHECK_MS = 250
const COMPARE_ACCESS =
  'This instance can read the store. Check that the voters can read and write it. If they have a former password, ' +
  'restart them all: see docs/operating/store.md#a-new-password'

export class JoiningPeer {
  readonly #context: JoiningContext
  readonly #bootstrap: Bootstrap
  readonly #startedAt: number
  /** When discovery has last listed an address, or its peer has last sent a request. What others report is not kept. */
  readonly #seenAt = new Map<string, number>()
  /** The members that have not admitted this peer. It tries the others first. */
  readonly #refusing = new Set<string>()
  #contact: string | undefined
  #waits = blockingCause('joining', 'no peer has answered yet')
  #furtherAsked = 0
  #hasQueried = false

  constructor(opening: OpeningContext, stored: StoredJoinState, data: EarlierData | undefined) {
    const { options, location, store } = opening
    const own = { id: data?.id, incarnation: stored.incarnation, volatile: location.volatile }
    const self = () => describePeer(options, { ...own, process: store?.process, node: store?.node })
    const remote = requester(options, self)
    // Behind NAT a peer may not reach its own address.
    const sendRequest: SendRequest = (at, body, signal) =>
      at === self().address ? this.#answer(body, self()) : remote(at, body, signal)
    this.#context = { ...opening, state: new JoinState(location, stored), data, self, sendRequest }
    this.#bootstrap = new Bootstrap(this.#context)
    this.#startedAt = options.clock.now()
  }

  /** Resolves with undefined if the directory's data belong to no member, or if restored data have arrived in it. */
  async run(): Promise<Required<StoredJoinState> | undefined> {
    const { options, state, data } = this.#context
    const { timeoutMs, signal } = options.join!
    if (data !== undefined && !data.epochs.origin) await state.learn({ witness: true })
    const isOver = await within(options.clock, timeoutMs, signal, each => this.#loop(each)).finally(() => state.saved())
    const { memberConfig } = state.value
    if (isOver) return memberConfig && { ...state.value, memberConfig }
    const why = `${this.#waits.message}. ${this.#waits.next}`
    if (signal?.aborted)
      throw new ZooKeeperError('ABORTED', `aborted while waiting to join: ${why}`, { cause: signal.reason })
    throw new ZooKeeperError('OPERATION_TIMEOUT', `the peer has not joined within ${timeoutMs} ms: ${why}`)
  }

  /** Resolves with false if the signal has ended it. */
  async #loop(signal: AbortSignal): Promise<boolean> {
    const { options, listener, location, state, data, logger, waiting } = this.#context
    const [backOff, log] = [new Redial(options.random), waitLog(options.clock, logger, 'waiting to join')]
    await listener.answerWith(async request =>
      signal.aborted ? refused('it is starting or stopping') : this.#answer(request, request.from),
    )
    waiting?.(this.#waits)
    while (!signal.aborted) {
      const outcome = await this.#attempt(signal)
      if (outcome === undefined) return true
      if ('list' in outcome) return state.saveMemberConfig(outcome).then(() => true)
      if (signal.aborted) break
      this.#waits = outcome
      log(outcome)
      waiting?.(outcome)
      await pause(options.clock, backOff.next(), signal)
      await this.#waitForTurn(signal)
      await state.saved()
      if (data === undefined && location.hasRestored && (await location.hasRestored())) return true
    }
    return false
  }

  async #attempt(signal: AbortSignal): Promise<Outcome | undefined> {
    const { options, state, data, store } = this.#context
    const unread = await store?.read(signal)
    if (unread !== undefined) return unread
    const { addresses, failure } = await this.#discover(signal)
    if (data !== undefined && !data.epochs.origin) return resumeFixedList(this.#context, data, signal)

    const waitedMs = options.clock.now() - this.#startedAt
    // A process in a crash loop must get to the store's proofs before a request to a silent voter fails.
    const limitMs = store?.hasRecord && !this.#hasQueried ? RESTART_CHECK_MS : undefined
    const view = await within(options.clock, limitMs, signal, limit => this.#query(waitedMs, limit))
    this.#hasQueried = true
    await this.#bootstrap.review(view)
    const { members } = view
    const serving = members.filter(member => member.serving)
    this.#contact = (serving[0] ?? members[0] ?? view.deferredTo)?.at

    const begun = serving.length === 0 ? await store?.begin(this.#context, view, signal) : undefined
    if (begun !== undefined) return begun

    // Initial voters wait for this peer. Any other member is of another ensemble of the same name.
    const chosen = members.map(member => member.initialVoters).find(voters => this.#bootstrap.isAmong(voters))
    if (chosen !== undefined) return this.#bootstrap.follow(chosen)
    if (members.every(member => member.initialVoters !== undefined))
      return this.#bootstrap.attempt(view, failure, signal)

    // An ensemble exists. Restored data may replace it, and an empty peer joins it.
    if (data !== undefined) return takeOver(this.#context, data, members, signal)
    // This also saves the incarnation, by which the ensemble recognises a repeated request.
    await state.learn({ witness: true })
    if (serving.length > 0) return this.#requestAdmission(serving, addresses, signal)
    return this.#awaitQuorum(view, addresses, waitedMs, signal)
  }

  async #discover(signal: AbortSignal): Promise<Discovered> {
    const discovered = await this.#context.discover(signal)
    const now = this.#context.options.clock.now()
    if (discovered.failure === undefined)
      for (const [address, at] of this.#seenAt) if (now - at > ADDRESS_KEPT_MS) this.#seenAt.delete(address)
    for (const address of discovered.addresses) this.#remember(address)
    return discovered
  }

  /** The query begins with this peer's own answer, which has the addresses that it knows. */
  #query(waitedMs: number, signal: AbortSignal): Promise<QueryResult> {
    const [own, known, { proposed }] = [this.#context.self().address, this.#known, this.#bootstrap]
    const hasWaited = waitedMs >= ASK_FURTHER_AFTER_MS && known.length > 0
    const further = hasWaited ? [known[(known.indexOf(own) + 1 + this.#furtherAsked++) % known.length]!] : []
    return new PeerQuery(this.#context, {
      seeks: member => {
        if (proposed !== undefined) return this.#bootstrap.isAmong(member.initialVoters)
        return member.serving ? !this.#refusing.has(member.at) : this.#mayBeElecting(member, waitedMs)
      },
      // Any peer may restore the fleet of a record, so each needs the whole view.
      defersTo: peer => !this.#context.store?.hasRecord && this.#bootstrap.defersTo(peer),
      atOnce: [...this.#bootstrap.nextToAsk(), ...further],
    }).of([own], signal)
  }

  /** Peers ask the leader first, so that those which start together share one change of the list. */
  async #requestAdmission(
    serving: readonly Found<MemberState>[],
    discovered: readonly string[],
    signal: AbortSignal,
  ): Promise<Outcome> {
    if (serving.every(({ at }) => this.#refusing.has(at))) this.#refusing.clear()
    const first = serving.find(({ at }) => !this.#refusing.has(at))!
    const { at: found, id, leader, list } = await chooseEnsemble(this.#context, first, discovered, signal)
    const atLeader = list.members.find(member => member.id === leader && leader !== id)?.address
    const at = atLeader === undefined || this.#refusing.has(atLeader) ? found : atLeader
    this.#bootstrap.former.met(list)
    const refusal = await this.#context.store?.refusal(this.#context, at, list, signal)
    if (refusal !== undefined) {
      this.#refusing.add(at)
      return refusal
    }
    const answer = await this.#context.sendRequest(at, { kind: 'admit', bootstrapId: bootstrapIdOf(list) }, signal)
    if (answer.kind === 'admitted') return answer.memberConfig
    this.#refusing.add(at)
    const why = whyNot(answer)
    const next = why === ALL_IDS_TAKEN ? 'Remove members that are gone, or use connect() in place of a peer' : undefined
    return blockingCause('joining', `${at} has not admitted it: ${why}`, next)
  }

  /** Members run, but none serves. The option `recover` may have the consent to recover them (recovery/). */
  async #awaitQuorum(
    view: QueryResult,
    discovered: readonly string[],
    waitedMs: number,
    signal: AbortSignal,
  ): Promise<HealthCause> {
    const noLease = leaseCause(view.members)
    if (noLease !== undefined)
      return noLease.code === 'store-unavailable' ? { ...noLease, next: COMPARE_ACCESS } : noLease
    const electing = view.members.find(member => this.#mayBeElecting(member, waitedMs))
    if (electing !== undefined) {
      // A peer without a contact does not wait for its turn.
      this.#contact = undefined
      return blockingCause('joining', `the voter at ${electing.at} has no leader yet`)
    }
    const refusal = await passConsent(this.#context, view.members, signal)
    const [cause, relayed] = [missingQuorum(view, discovered), causeOf(view.deferredTo)]
    if (refusal !== undefined)
      return { ...cause, message: `${cause.message}; the option recover has no effect: ${refusal}` }
    return relayed?.code === 'no-quorum' || relayed?.code === 'majority-lost' ? relayed : cause
  }

  /**
   * A voter without a leader is most likely in an election, as in each rollout. So at first this peer only asks it
   * again, and not every member of a large fleet.
   */
  #mayBeElecting({ id, list, initialVoters }: MemberState, waitedMs: number): boolean {
    const isEarly = waitedMs < spacingMs(list.members.length)
    return isEarly && this.#context.data === undefined && initialVoters === undefined && votersOf(list).has(id)
  }

  /** In a large fleet, attempts are further apart. The proposer and the initial voters go first. */
  async #waitForTurn(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#context.options
    const spacing = spacingMs(this.#seenAt.size)
    if (spacing === 0 || this.#contact === undefined) return
    const until = clock.now() + spacing / 2 + jitter(spacing, random)
    while (clock.now() < until && this.#bootstrap.proposed === undefined && !signal.aborted)
      await pause(clock, Math.min(TURN_CHECK_MS, Math.ceil(until - clock.now())), signal)
  }

  /** Answers the queries of other peers, and votes in their ballots. */
  async #answer(body: JoinRequestBody, from: PeerDescription): Promise<JoinResponse> {
    const { options, state, self, location } = this.#context
    if (options.transport!.understands(from.address)) this.#remember(from.address)
    if (body.kind === 'prepare') await state.promise(body.ballot)
    if (body.kind === 'accept') await state.accept(body.plan)
    const { code, message, next } = this.#waits
    return {
      kind: 'joining',
      self: self(),
      volatile: location.volatile,
      expect: options.join!.expect,
      knows: this.#known,
      acceptor: state.value.acceptor,
      waits: { code, message: reasonOf(message), next: reasonOf(next) },
      contact: this.#contact,
    }
  }

  get #known(): readonly string[] {
    return [...this.#seenAt.keys()].sort(compareAddresses)
  }

  /** Keeps one address more than the limit, so that a query can detect that it is incomplete. */
  #remember(address: string): void {
    if (this.#seenAt.has(address) || this.#seenAt.size <= SEEDS_MAX)
      this.#seenAt.set(address, this.#context.options.clock.now())
  }
}
