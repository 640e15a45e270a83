/**
 * Requests the state of the peers at some addresses, then of the addresses that those peers know, and so on.
 * - It ends when all have answered or failed, or as soon as it has found what its plan seeks.
 * - It asks one address at first, and more at a time with each answer and each QUERY_STEP_MS. An early end saves dials.
 * - The voters of a member and the contact of a joining peer are asked at once, because they know most.
 */
import { votersOf } from '../../model/members/ensemble-config.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import { QUERY_STEP_MS } from '../../model/timing.js'
import type { Clock } from '../../platform/clock.js'
import { within } from '../../platform/waits.js'
import { spacingMs } from '../links/dial-targets.js'
import { SEEDS_MAX } from '../options/join-options.js'
import { type JoiningPeerState, type JoinResponse, type MemberState, type SendRequest, whyNot } from './messages.js'

export type Found<PeerState> = PeerState & { readonly at: string }

export interface QueryResult {
  /** One for each data directory, even if it answered at several addresses. Sorted by incarnation. */
  readonly joiningPeers: readonly Found<JoiningPeerState>[]
  readonly members: readonly Found<MemberState>[]
  /** Each address that reported no state, with the reason. */
  readonly silent: readonly string[]
  /** The outcome at each address. */
  readonly answers: ReadonlyMap<string, JoinResponse>
  /** The earliest peer that satisfied `defersTo`. If there is one, the query has left addresses out. */
  readonly deferredTo: Found<JoiningPeerState> | undefined
}

export interface QueryPlan {
  /** Such a member ends the query at once. @default one that serves */
  readonly seeks?: (member: Found<MemberState>) => boolean
  /** After such a peer, the query only waits for the addresses that are asked at once. */
  readonly defersTo?: (peer: JoiningPeerState) => boolean
  /** Further addresses to ask at once. */
  readonly atOnce?: readonly string[]
  /** Other addresses are left out. */
  readonly mayAsk?: (address: string) => boolean
  /** It asks only so many addresses, beside those that are asked at once. */
  readonly limit?: number
}

export class PeerQuery {
  readonly #clock: Clock
  readonly #sendRequest: SendRequest
  readonly #plan: QueryPlan

  constructor(clock: Clock, sendRequest: SendRequest, plan: QueryPlan = {}) {
    this.#clock = clock
    this.#sendRequest = sendRequest
    this.#plan = plan
  }

  /** Asks the addresses in their order. */
  of(addresses: readonly string[], outer: AbortSignal): Promise<QueryResult> {
    return within(this.#clock, undefined, outer, signal =>
      new QueryRun(at => this.#sendRequest(at, { kind: 'query' }, signal), this.#plan, addresses).run(this.#clock),
    )
  }
}

class QueryRun {
  readonly #query: (at: string) => Promise<JoinResponse>
  readonly #plan: QueryPlan
  readonly #queue: Set<string>
  readonly #answers = new Map<string, JoinResponse>()
  readonly #inFlight = new Set<string>()
  /** The requests in flight that have skipped the queue. */
  readonly #urgent = new Set<string>()
  /** The requests that came from the queue, and their answers. */
  #taken = 0
  #answered = 0
  #width = 1
  #deferredTo: Found<JoiningPeerState> | undefined
  #isCut = false
  #ending: { resolve(): void; reject(error: unknown): void } | undefined

  constructor(query: (at: string) => Promise<JoinResponse>, plan: QueryPlan, addresses: readonly string[]) {
    this.#query = query
    this.#plan = plan
    this.#queue = new Set(addresses)
  }

  async run(clock: Clock): Promise<QueryResult> {
    let widenedAt = clock.now()
    const widen = (): void => {
      cancel = clock.schedule(QUERY_STEP_MS, widen)
      if (clock.now() - widenedAt < spacingMs(this.#queue.size)) return
      widenedAt = clock.now()
      this.#width = 2 * Math.max(this.#width, this.#inFlight.size)
      this.#advance()
    }
    let cancel = clock.schedule(QUERY_STEP_MS, widen)
    await new Promise<void>((resolve, reject) => {
      this.#ending = { resolve, reject }
      this.#askQueued()
      for (const at of this.#plan.atOnce ?? []) this.#askAtOnce(at)
      this.#advance()
    }).finally(() => cancel())
    return this.#result()
  }

  #ask(at: string): boolean {
    if (this.#answers.has(at) || this.#inFlight.has(at) || this.#plan.mayAsk?.(at) === false) return false
    this.#isCut ||= this.#answers.size + this.#inFlight.size >= SEEDS_MAX
    if (this.#isCut) return false
    this.#inFlight.add(at)
    this.#query(at)
      .then(answer => this.#ending && this.#receive(at, answer))
      .catch(error => this.#ending?.reject(error))
    return true
  }

  #askAtOnce(at: string): void {
    if (this.#ask(at) || this.#inFlight.has(at)) this.#urgent.add(at)
  }

  #askQueued(): void {
    const { limit = Infinity } = this.#plan
    for (const at of this.#queue) {
      if (this.#taken >= limit || this.#inFlight.size >= Math.max(this.#answered, this.#width)) return
      this.#queue.delete(at)
      if (this.#ask(at)) this.#taken++
    }
  }

  #receive(at: string, answer: JoinResponse): void {
    const { seeks = ({ serving }) => serving, defersTo } = this.#plan
    this.#inFlight.delete(at)
    this.#answers.set(at, answer)
    if (!this.#urgent.delete(at)) this.#answered++
    if (answer.kind === 'member') {
      if (seeks({ ...answer, at })) return this.#end()
      for (const address of voterAddresses(answer.list)) this.#askAtOnce(address)
      for (const { address } of answer.list.members) this.#queue.add(address)
    } else if (answer.kind === 'joining') {
      const isEarlier = !this.#deferredTo || compareAddresses(answer.self.address, this.#deferredTo.self.address) < 0
      if (isEarlier && defersTo?.(answer)) this.#deferredTo = { ...answer, at }
      if (answer.contact !== undefined) this.#askAtOnce(answer.contact)
      for (const address of [...answer.knows, answer.self.address]) this.#queue.add(address)
    }
    this.#advance()
  }

  #advance(): void {
    if (this.#ending === undefined) return
    if (this.#deferredTo === undefined) this.#askQueued()
    if ((this.#deferredTo === undefined ? this.#inFlight : this.#urgent).size === 0) this.#end()
  }

  #end(): void {
    this.#ending?.resolve()
    this.#ending = undefined
  }

  #result(): QueryResult {
    const joiningPeers = new Map<string, Found<JoiningPeerState>>()
    const members: Found<MemberState>[] = []
    const silent = this.#isCut ? [`the addresses beyond the limit of ${SEEDS_MAX}`] : []
    for (const [at, answer] of this.#answers) {
      if (answer.kind === 'joining') joiningPeers.set(answer.self.incarnation, { ...answer, at })
      else if (answer.kind === 'member') members.push({ ...answer, at })
      else silent.push(`${at} (${whyNot(answer)})`)
    }
    return {
      joiningPeers: [...joiningPeers.keys()].sort().map(incarnation => joiningPeers.get(incarnation)!),
      members: members.sort((one, other) => one.id - other.id),
      silent: silent.sort(),
      answers: this.#answers,
      deferredTo: this.#deferredTo,
    }
  }
}

export function voterAddresses(list: DynamicConfig): readonly string[] {
  const voters = votersOf(list)
  return list.members.filter(({ id }) => voters.has(id)).map(({ address }) => address)
}

/** The order in which all peers ask addresses. A shorter one comes first, so `shop-2` precedes `shop-10`. */
export function compareAddresses(one: string, other: string): number {
  return one.length - other.length || Number(one > other) - Number(one < other)
}
