/**
 * Requests the state of the peers at some addresses, then of the addresses that those peers know, and so on.
 * It ends when all have answered or failed, or at the first serving member.
 */
import type { Clock } from '../../platform/clock.js'
import { within } from '../../platform/waits.js'
import { SEEDS_MAX } from '../options/join-options.js'
import { type JoiningPeerState, type MemberState, type SendRequest, whyNot } from './messages.js'

export type Found<PeerState> = PeerState & { readonly at: string }

export interface ProbeResult {
  /** One for each data directory, even if it answered at several addresses. Sorted by incarnation. */
  readonly joiningPeers: readonly Found<JoiningPeerState>[]
  readonly members: readonly Found<MemberState>[]
  /** Each address that reported no state, with the reason. */
  readonly silent: readonly string[]
}

export class Probe {
  readonly #clock: Clock
  readonly sendRequest: SendRequest

  constructor(clock: Clock, sendRequest: SendRequest) {
    this.#clock = clock
    this.sendRequest = sendRequest
  }

  of(addresses: readonly string[], outer: AbortSignal): Promise<ProbeResult> {
    return within(this.#clock, undefined, outer, async signal => {
      const probed = new Set<string>()
      const joiningPeers = new Map<string, Found<JoiningPeerState>>()
      const members: Found<MemberState>[] = []
      const silent = new Set<string>()
      await new Promise<unknown>((end, fail) => {
        const visit = async (at: string): Promise<unknown> => {
          if (probed.has(at)) return
          if (probed.size >= SEEDS_MAX) return silent.add(`the addresses beyond the limit of ${SEEDS_MAX}`)
          probed.add(at)
          const answer = await this.sendRequest(at, { kind: 'survey' }, signal)
          if (answer.kind === 'newcomer') {
            joiningPeers.set(answer.self.incarnation, { ...answer, at })
            return Promise.all([answer.self.address, ...answer.knows].map(visit))
          }
          if (answer.kind !== 'member') return silent.add(`${at} (${whyNot(answer)})`)
          members.push({ ...answer, at })
          return answer.serving ? end(at) : Promise.all(answer.list.members.map(({ address }) => visit(address)))
        }
        Promise.all(addresses.map(visit)).then(end, fail)
      })
      return {
        joiningPeers: [...joiningPeers.keys()].sort().map(incarnation => joiningPeers.get(incarnation)!),
        members: members.toSorted((one, other) => one.id - other.id),
        silent: [...silent].sort(),
      }
    })
  }

  async servingMember(addresses: readonly string[], signal: AbortSignal): Promise<Found<MemberState> | undefined> {
    return (await this.of(addresses, signal)).members.find(({ serving }) => serving)
  }
}
