/**
 * Requests the state of the peers at some addresses, then of the addresses that those peers know, and so on.
 * - It ends when all have answered or failed, or as soon as it has found what its plan seeks.
 * - It asks one address at first, and more at a time with each answer and each STEP_MS. So an early end saves the dials.
 * - The voters of a member and the contact of a joining peer are asked at once, because they know most.
 */
import { votersOf } from '../../model/members/ensemble-config.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import type { Clock } from '../../platform/clock.js'
import { within } from '../../platform/waits.js'
import { SEEDS_MAX } from '../options/join-options.js'
import { type JoiningPeerState, type JoinResponse, type MemberState, type SendRequest, whyNot } from './messages.js'

export type Found<PeerState> = PeerState & { readonly at: string }

export interface ProbeResult {
  /** One for each data directory, even if it answered at several addresses. Sorted by incarnation. */
  readonly joiningPeers: readonly Found<JoiningPeerState>[]
  readonly members: readonly Found<MemberState>[]
  /** Each address that reported no state, with the reason. */
  readonly silent: readonly string[]
  /** The outcome at each address. */
  readonly answers: ReadonlyMap<string, JoinResponse>
}

export interface ProbePlan {
  /** Such a member ends the probe at once. @default one that serves */
  readonly seeks?: (member: Found<MemberState>) => boolean
  /** After such a peer, the probe only waits for the addresses that are asked at once. */
  readonly defersTo?: (peer: JoiningPeerState) => boolean
  /** Further addresses to ask at once. */
  readonly atOnce?: readonly string[]
  /** Other addresses are left out. */
  readonly mayAsk?: (address: string) => boolean
  /** It asks only so many addresses, beside those that are asked at once. */
  readonly limit?: number
}

/** The number of requests in flight doubles after this time, so silent addresses delay a probe only a little. */
const STEP_MS = 400

export class Probe {
  readonly #clock: Clock
  readonly #sendRequest: SendRequest
  readonly #plan: ProbePlan

  constructor(clock: Clock, sendRequest: SendRequest, plan: ProbePlan = {}) {
    this.#clock = clock
    this.#sendRequest = sendRequest
    this.#plan = plan
  }

  /** Asks the addresses in their order. */
  async of(addresses: readonly string[], outer: AbortSignal): Promise<ProbeResult> {
    const {
      seeks = ({ serving }) => serving,
      defersTo,
      atOnce = [],
      mayAsk = () => true,
      limit = Infinity,
    } = this.#plan
    const [answers, queue] = [new Map<string, JoinResponse>(), new Set(addresses)]
    const [inFlight, awaited] = [new Set<string>(), new Set<string>()]
    let [taken, answered, doubled] = [0, 0, 1]
    let [isDeferred, isOver, isCut] = [false, false, false]
    let cancelStep: (() => void) | undefined
    const run = (signal: AbortSignal, end: () => void, fail: (error: unknown) => void): void => {
      const ask = (at: string): boolean => {
        if (answers.has(at) || inFlight.has(at) || !mayAsk(at)) return false
        isCut ||= answers.size + inFlight.size >= SEEDS_MAX
        if (isCut) return false
        inFlight.add(at)
        this.#sendRequest(at, { kind: 'survey' }, signal)
          .then(answer => isOver || receive(at, answer))
          .catch(fail)
        return true
      }
      const askAtOnce = (at: string): void => {
        if (ask(at) || inFlight.has(at)) awaited.add(at)
      }
      const receive = (at: string, answer: JoinResponse): void => {
        inFlight.delete(at)
        answers.set(at, answer)
        if (!awaited.delete(at)) answered++
        if (answer.kind === 'member') {
          isOver = seeks({ ...answer, at })
          if (isOver) return end()
          for (const address of voterAddresses(answer.list)) askAtOnce(address)
          for (const { address } of answer.list.members) queue.add(address)
        } else if (answer.kind === 'newcomer') {
          isDeferred ||= defersTo?.(answer) === true
          if (answer.contact !== undefined) askAtOnce(answer.contact)
          if (!isDeferred) for (const address of [...answer.knows, answer.self.address]) queue.add(address)
        }
        advance()
      }
      const advance = (): void => {
        for (const at of queue) {
          if (isDeferred || taken >= limit || inFlight.size >= Math.max(answered, doubled)) break
          queue.delete(at)
          if (ask(at)) taken++
        }
        isOver = (isDeferred ? awaited : inFlight).size === 0
        if (isOver) end()
      }
      const step = (): void => {
        cancelStep = this.#clock.schedule(STEP_MS, () => {
          doubled = 2 * Math.max(doubled, inFlight.size)
          step()
          if (!isOver) advance()
        })
      }
      step()
      if (addresses[0] !== undefined && ask(addresses[0])) taken++
      for (const at of atOnce) askAtOnce(at)
      advance()
    }
    await within(
      this.#clock,
      undefined,
      outer,
      signal => new Promise<void>((end, fail) => run(signal, end, fail)),
    ).finally(() => cancelStep?.())
    return resultOf(answers, isCut)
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

function resultOf(answers: ReadonlyMap<string, JoinResponse>, isCut: boolean): ProbeResult {
  const joiningPeers = new Map<string, Found<JoiningPeerState>>()
  const members: Found<MemberState>[] = []
  const silent = isCut ? [`the addresses beyond the limit of ${SEEDS_MAX}`] : []
  for (const [at, answer] of answers) {
    if (answer.kind === 'newcomer') joiningPeers.set(answer.self.incarnation, { ...answer, at })
    else if (answer.kind === 'member') members.push({ ...answer, at })
    else silent.push(`${at} (${whyNot(answer)})`)
  }
  return {
    joiningPeers: [...joiningPeers.keys()].sort().map(incarnation => joiningPeers.get(incarnation)!),
    members: members.sort((one, other) => one.id - other.id),
    silent: silent.sort(),
    answers,
  }
}
