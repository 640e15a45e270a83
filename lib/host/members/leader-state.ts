/**
 * What autopilot knows during one leadership of this peer, and its answers to members that stop.
 *
 * - A member that was told to go gets no vote, and counts for no quorum.
 * - An intent outlasts its link, until the member links again or is removed.
 */
import type { LeadershipStatus, PeerStatus } from '../../core/peer-status.js'
import { quorumOf } from '../../core/quorum/quorum.js'
import type { PeerId } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import type { Intent } from '../../platform/transport/autopilot-notice.js'
import type { Answer, DepartureNotices } from './departure-notices.js'
import type { HealthSample, MemberHealthTracker } from './member-health.js'
import type { Situation } from './voter-safety.js'

const WITHOUT_LINK = { draining: 'leaving', leaving: 'leaving', stopping: 'closing', closing: 'closing' } as const

export class LeaderState {
  readonly epoch: number
  readonly ended = new AbortController()
  readonly answers = new Map<PeerId, Answer>()
  /** Why the last change failed, and when the next may be tried. */
  refusal: { readonly reason: string; readonly until: number } | undefined
  readonly #notices: DepartureNotices
  readonly #health: MemberHealthTracker
  #intents = new Map<PeerId, Intent>()

  constructor(epoch: number, health: MemberHealthTracker, notices: DepartureNotices) {
    this.epoch = epoch
    this.#notices = notices
    this.#health = health
  }

  /** Call this at least twice a tick. The list has each member's stay as its notice states it. */
  observe(
    status: PeerStatus,
    { learners }: LeadershipStatus,
    liveness: HealthSample['liveness'],
    now: number,
  ): Omit<Situation, 'options'> {
    const { peer: leader, list, epoch } = status
    const intents = new Map<PeerId, Intent>()
    const members = list.members.map(member => {
      const intent = this.#intentOf(member.id)
      if (intent !== undefined) intents.set(member.id, intent)
      const { stay = member.stay } = this.#notices.notices.get(member.id) ?? {}
      return stay === undefined || stay === member.stay ? member : { ...member, stay }
    })
    this.#intents = intents
    const staying = learners.filter(({ peer }) => intents.get(peer) !== 'closing')
    const health = this.#health.take({
      now,
      epoch,
      members,
      learners: staying,
      liveness,
      quorum: quorumOf(list),
    })
    return { list: { ...list, members }, leader, ledMs: this.#health.ledMs, health, intents }
  }

  /** Answers each of these members that is stopping. */
  answer(members: readonly Member[], mustWait: (member: Member) => boolean): void {
    for (const member of members)
      if (this.#intents.get(member.id) === 'stopping') this.answers.set(member.id, mustWait(member) ? 'wait' : 'go')
  }

  #intentOf(member: PeerId): Intent | undefined {
    const stated = this.#notices.notices.get(member)?.intent
    if (stated === 'stopping') return this.answers.get(member) === 'go' ? 'closing' : stated
    this.answers.delete(member)
    const earlier = this.#intents.get(member)
    return this.#notices.linked.has(member) ? stated : earlier && WITHOUT_LINK[earlier]
  }
}
