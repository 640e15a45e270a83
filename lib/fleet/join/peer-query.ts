/**
 * The one loop that asks peers for their state: at some addresses, then at those that the peers know, and so on.
 * - It ends when all have answered or failed, or as soon as it has found what its plan seeks.
 * - It asks one address at first, and more at a time with each answer and each QUERY_STEP_MS. An early end saves dials.
 * - The voters of a member and the contact of a joining peer are asked at once, because they know most.
 */

import {
  type JoiningPeerState,
  type JoinResponse,
  type MemberState,
  whyNot,
} from '../../host/contracts/join-messages.ts'
import { spacingMs } from '../../host/links/dial-targets.ts'
import { SEEDS_MAX } from '../../host/options/join-options.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import type { Random } from '../../model/random.ts'
import { QUERY_STEP_MS } from '../../model/timing.ts'
import { within } from '../../platform/waits.ts'
import type { MemberContext } from './context.ts'

export type Found<PeerState> = PeerState & { readonly at: string }
export type Requester = Pick<MemberContext, 'options' | 'sendRequest'>

export interface QueryResult {
  /** One for each data directory, even if it answered at several addresses. Sorted by incarnation. */
  readonly joiningPeers: readonly Found<JoiningPeerState>[]
  /** Sorted by id. */
  readonly members: readonly Found<MemberState>[]
  /** Each address that reported no state, with the reason. */
  readonly silent: readonly string[]
  /** The outcome at each address. */
  readonly answers: ReadonlyMap<string, JoinResponse>
  /** The earliest peer that satisfied `defersTo`. If there is one, the query has left addresses out. */
  readonly deferredTo: Found<JoiningPeerState> | undefined
}

interface QueryPlan {
  /** Such a member ends the query at once. */
  readonly seeks?: (member: Found<MemberState>) => boolean
  /** After such a peer, the query only waits for the addresses that are asked at once. */
  readonly defersTo?: (peer: JoiningPeerState) => boolean
  /** Further addresses to ask at once. */
  readonly atOnce?: readonly string[]
  /** The same, for addresses that are not known yet. It must not reject. */
  readonly later?: Promise<readonly string[]>
  /** The addresses to ask at once after an answer, in place of all those that the peer knows. */
  readonly leadsTo?: (answer: JoinResponse) => readonly string[]
  /** Other addresses are left out. */
  readonly mayAsk?: (address: string) => boolean
  /** It asks only so many addresses, beside those that are asked at once. */
  readonly limit?: number
  /** The same for all addresses together. @default SEEDS_MAX */
  readonly totalMax?: number
}

/** The limit of a query that need not reach all peers. It is enough for every voter. */
export const SAMPLE_SIZE = 8

/** Each instance runs once. */
export class PeerQuery {
  readonly #requester: Requester
  readonly #plan: QueryPlan
  readonly #queue = new Set<string>()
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
  #awaitsLater = false
  #running: { signal: AbortSignal; resolve(): void; reject(error: unknown): void } | undefined

  constructor(requester: Requester, plan: QueryPlan) {
    this.#requester = requester
    this.#plan = plan
  }

  /** Asks the addresses in their order. */
  async of(addresses: readonly string[], outer: AbortSignal): Promise<QueryResult> {
    const { clock } = this.#requester.options
    let widenedAt = clock.now()
    const widen = (): void => {
      cancel = clock.schedule(QUERY_STEP_MS, widen)
      if (clock.now() - widenedAt < spacingMs(this.#queue.size)) return
      widenedAt = clock.now()
      this.#width = 2 * Math.max(this.#width, this.#inFlight.size)
      this.#advance()
    }
    let cancel = addresses.length === 0 ? undefined : clock.schedule(QUERY_STEP_MS, widen)
    await within(clock, undefined, outer, signal => this.#run(addresses, signal)).finally(() => cancel?.())
    return this.#result()
  }

  #run(addresses: readonly string[], signal: AbortSignal): Promise<void> {
    const { atOnce = [], later } = this.#plan
    return new Promise((resolve, reject) => {
      const advanceWith = (urgent: readonly string[], awaitsLater: boolean): void => {
        this.#awaitsLater = awaitsLater
        this.#askAtOnce(urgent)
        this.#advance()
      }
      this.#running = { signal, resolve, reject }
      this.#enqueue(addresses)
      this.#askQueued()
      advanceWith(atOnce, later !== undefined)
      void later?.then(urgent => this.#running && advanceWith(urgent, false))
    })
  }

  #ask(at: string): boolean {
    const { mayAsk, totalMax = SEEDS_MAX } = this.#plan
    if (this.#answers.has(at) || this.#inFlight.has(at) || mayAsk?.(at) === false) return false
    this.#isCut ||= this.#answers.size + this.#inFlight.size >= totalMax
    if (this.#isCut) return false
    this.#inFlight.add(at)
    this.#requester
      .sendRequest(at, { kind: 'query' }, this.#running!.signal)
      .then(answer => this.#running && this.#receive(at, answer))
      .catch(error => this.#running?.reject(error))
    return true
  }

  #askAtOnce(addresses: readonly string[]): void {
    for (const at of addresses) if (this.#ask(at) || this.#inFlight.has(at)) this.#urgent.add(at)
  }

  #enqueue(addresses: readonly string[]): void {
    for (const at of addresses) this.#queue.add(at)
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
    const { seeks, defersTo, leadsTo } = this.#plan
    this.#inFlight.delete(at)
    this.#answers.set(at, answer)
    if (!this.#urgent.delete(at)) this.#answered++
    if (answer.kind === 'member' && seeks?.({ ...answer, at })) return this.#end()
    if (leadsTo !== undefined) this.#askAtOnce(leadsTo(answer))
    else if (answer.kind === 'member') {
      this.#askAtOnce(voterAddresses(answer.list))
      this.#enqueue(addressesIn(answer.list))
    } else if (answer.kind === 'joining') {
      const isEarlier = !this.#deferredTo || compareAddresses(answer.self.address, this.#deferredTo.self.address) < 0
      if (isEarlier && defersTo?.(answer)) this.#deferredTo = { ...answer, at }
      if (answer.contact !== undefined) this.#askAtOnce([answer.contact])
      this.#enqueue([...answer.knows, answer.self.address])
    }
    this.#advance()
  }

  #advance(): void {
    if (this.#running === undefined) return
    if (this.#deferredTo === undefined) this.#askQueued()
    const awaited = this.#deferredTo === undefined ? this.#inFlight : this.#urgent
    if (awaited.size === 0 && !this.#awaitsLater) this.#end()
  }

  #end(): void {
    this.#running?.resolve()
    this.#running = undefined
  }

  #result(): QueryResult {
    const joiningPeers = new Map<string, Found<JoiningPeerState>>()
    const members: Found<MemberState>[] = []
    const silent = this.#isCut ? [`the addresses beyond the limit of ${this.#plan.totalMax ?? SEEDS_MAX}`] : []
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

/** Asks these addresses at once, and by default no others. */
export async function membersAt(
  requester: Requester,
  atOnce: readonly string[],
  signal: AbortSignal,
  plan?: QueryPlan,
) {
  return (await new PeerQuery(requester, { atOnce, leadsTo: () => [], ...plan }).of([], signal)).members
}

export function addressesIn({ members }: DynamicConfig): readonly string[] {
  return members.map(({ address }) => address)
}

export function voterAddresses(list: DynamicConfig): readonly string[] {
  const voters = votersOf(list)
  return list.members.filter(({ id }) => voters.has(id)).map(({ address }) => address)
}

/** Begins at a random address, so that repeated samples cover a large fleet. */
export function rotated(addresses: readonly string[], random: Random): readonly string[] {
  const first = random.uint32() % addresses.length
  return [...addresses.slice(first), ...addresses.slice(0, first)]
}

/** The order in which all peers ask addresses. A shorter one comes first, so `shop-2` precedes `shop-10`. */
export function compareAddresses(one: string, other: string): number {
  return one.length - other.length || Number(one > other) - Number(one < other)
}
