/**
 * Says whether a fleet on two nodes may have two voters. Of three voters, one node would have the majority.
 *
 * - Two voters need the store for a failover. So a third votes while neither can use the record.
 * - One voter without the record is no reason. Its node may be failing, and the third vote could give it the majority.
 * - A single failed call changes nothing, and neither does a rollout that passes through one node or three.
 * - Every member observes the list, because a rollout makes a new member the leader.
 */
import type { PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import type { AutopilotNotice } from '../../platform/transport/autopilot-notice.ts'
import { isStandby, nodesOf, type TwoVoters } from './voter-safety.ts'

/** The store counts as failed after this time. */
const FAILED_MS = 2000
/** It counts as working again after this time. */
const RECOVERED_MS = 10_000
/** Longer than most steps of a rollout. */
const ROLLOUT_STEP_MS = 30_000
const NEVER = Number.NEGATIVE_INFINITY

/** @param notices of this member and the linked ones. A voter without a notice may still have the record. */
export function isThirdWanted(
  notices: ReadonlyMap<PeerId, Pick<AutopilotNotice, 'wantsThird' | 'lacksRecord' | 'intent'>>,
  voters: ReadonlySet<PeerId>,
): boolean {
  if ([...notices.values()].some(each => each.wantsThird && !each.intent)) return true
  return voters.size > 1 && [...voters].every(id => notices.get(id)?.lacksRecord)
}

export class TwoNodes {
  #members: readonly Member[] = []
  #isEligible = false
  #hasLostMember = false
  #onTwoSince: number | undefined
  #keptUntil = NEVER
  #wantedSince: number | undefined
  #refusedUntil = NEVER

  /**
   * Undefined if the nodes have no say in the number of voters.
   * @param wantsThird the result of `isThirdWanted`
   */
  observe(members: readonly Member[], wantsThird: boolean, now: number): TwoVoters | undefined {
    if (members !== this.#members) this.#noteList(members, now)
    this.#wantedSince = wantsThird ? (this.#wantedSince ?? now) : undefined
    if (now - (this.#wantedSince ?? now) >= FAILED_MS) this.#refusedUntil = now + RECOVERED_MS
    if (!this.#isEligible || now < this.#refusedUntil) return undefined
    return { mayShrink: !wantsThird, wasOnTwoNodes: now < this.#keptUntil }
  }

  #noteList(members: readonly Member[], now: number): void {
    const ids = new Set(members.map(({ id }) => id))
    this.#hasLostMember ||= this.#members.some(({ id }) => !ids.has(id))
    this.#members = members
    const able = members.filter(member => member.role === 'participant' || isStandby(member))
    const zones = new Set(able.flatMap(({ zone }) => zone ?? []))
    this.#isEligible = zones.size < 3 && members.every(({ volatile }) => volatile) && able.every(({ node }) => node)
    if (this.#onTwoSince !== undefined) {
      // A fleet that only grows may have been on two nodes for a moment of its start.
      const keptMs = this.#hasLostMember ? ROLLOUT_STEP_MS : Math.min(ROLLOUT_STEP_MS, now - this.#onTwoSince)
      this.#keptUntil = now + keptMs
    }
    this.#onTwoSince = able.length >= 3 && nodesOf(able).size === 2 ? (this.#onTwoSince ?? now) : undefined
  }
}
