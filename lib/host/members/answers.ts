/**
 * Lets a leader find out whether the next voters answer, before a member that departs gives up its vote.
 * A member that has just frozen still counts as caught up, and a logged change that needs it can never be taken back.
 *
 * - Only a round trip counts: the acknowledgement of a later proposal, or the pong of a later ping.
 * - It sends nothing. The session of the change is such a proposal, unless sessions are local.
 */
import { quorumOf } from '../../core/quorum/quorum.ts'
import type { PeerId } from '../../model/ids.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import { backOff, pause } from '../../platform/waits.ts'
import type { MemberHost } from './member-changes.ts'

/** An acknowledgement changes no status, so the leader looks again after a pause that doubles up to this. */
const LOOK_MS_MAX = 50

/** The answers to one leadership, from the construction on. */
export class Answers {
  readonly #core: MemberHost['core']
  readonly #clock: Clock
  readonly #logged: Zxid
  readonly #ping: number

  constructor(core: MemberHost['core'], clock: Clock) {
    this.#core = core
    this.#clock = clock
    this.#logged = core.status.logged
    this.#ping = core.leadership!.ping
  }

  /** This leader, and the members that have answered. */
  get members(): PeerId[] {
    const { leadership, status } = this.#core
    const learners = leadership?.learners.filter(({ acked, pong }) => isAfter(acked, this.#logged) || pong > this.#ping)
    return [status.peer, ...(learners ?? []).map(({ peer }) => peer)]
  }

  /** Whether a quorum of `list` answers. False once too few of it are caught up, which takes two ticks at most. */
  async fromQuorum(list: DynamicConfig, signal: AbortSignal): Promise<boolean> {
    const quorum = quorumOf(list)
    for (let attempt = 0; !signal.aborted; attempt++) {
      if (quorum.isQuorum(this.members)) return true
      const caughtUp = [...this.#core.liveness(this.#clock.now())].filter(([, member]) => member.caughtUp)
      if (!quorum.isQuorum(caughtUp.map(([id]) => id))) break
      await pause(this.#clock, backOff(attempt, 1, LOOK_MS_MAX), signal)
    }
    return false
  }
}
