/**
 * The leader's heartbeat: it pings every learner twice a tick, and whenever a sync needs a proof of leadership.
 * - When a quorum has answered ping n, this peer still led its epoch after it sent n (C8, C14). That confirms all syncs
 *   that arrived before n, like Raft's ReadIndex.
 * - One round is in flight at a time. Syncs that arrive meanwhile share the next one (ZOOKEEPER-2136).
 * - A ping tells a learner from which of its pongs it may renew its leases. That pong has arrived at most
 *   `pongDelayMsMax` after this peer provably still led. The next leader adds that time to every session's timeout, so
 *   those leases end before it can expire their sessions (S15).
 * - Only a leader that serves renews leases. Until then, the log of its predecessor may still win, with their expiry.
 * - A touch after a long silence renews a lease only once a quorum knows of it (age-relay.ts).
 */
import type { PeerId, SessionId } from '../../model/ids.ts'
import type { Pong } from '../../model/messages/messages.ts'
import { pongDelayMsMax } from '../../model/tree/session-record.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import type { AgeRelay } from './age-relay.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress, ReceivedPong } from './learner-progress.ts'
import type { LearnerTimeouts } from './learner-timeouts.ts'

/**
 * A ping's number has 32 bits on the wire, and constant syncs use them up in days. The leader steps down at this
 * number, which leaves room for the pings of the current step.
 */
export const PING_NUMBER_MAX = 0xffff_0000
/** With so many learners, one that joins waits for the regular heartbeats. */
const NO_EARLY_PINGS_FROM = 150

export class Heartbeat {
  readonly #leadership: Leadership
  readonly #relay: AgeRelay
  readonly #timeouts: LearnerTimeouts
  readonly #intervalMs: number
  readonly #soonMs: number
  /** A tick after the election. */
  readonly #lastsFrom: number
  readonly #options: ProtocolOptions
  #number = 0
  #nextAt: number
  #confirmed = 0
  /** The first ping since this leader serves. No lease is renewed before a quorum has answered it. */
  #servesFrom = Number.POSITIVE_INFINITY
  /** When a touch last caused an early ping. */
  #hurriedAt = Number.NEGATIVE_INFINITY
  /** A sync waits for the round after the one in flight. */
  #wanted = false
  /** The time at which the last ping that a quorum has answered was sent. */
  #quorumAt: number
  /** The send time of each ping that no quorum has answered yet. */
  readonly #sentAt = new Map<number, number>()

  constructor(
    leadership: Leadership,
    relay: AgeRelay,
    timeouts: LearnerTimeouts,
    options: ProtocolOptions,
    now: number,
  ) {
    const { tickMs, probeTimeoutMs } = options
    this.#timeouts = timeouts
    this.#relay = relay
    this.#leadership = leadership
    this.#intervalMs = tickMs / 2
    this.#soonMs = probeTimeoutMs === 0 ? this.#intervalMs : Math.ceil(probeTimeoutMs / 4)
    this.#options = options
    this.#lastsFrom = now + tickMs
    this.#nextAt = now
    this.#quorumAt = now
  }

  /** The next leader may have a shorter tick, and may not know this one. */
  get #pongDelayMsMax(): number {
    return pongDelayMsMax(this.#options.ofMembers?.shortestTickMs ?? this.#options.tickMs)
  }

  get nextAt(): number {
    return this.#nextAt
  }

  /** The number of the last ping that a quorum has answered. */
  get confirmed(): number {
    return this.#confirmed
  }

  /** The number of the last ping sent. */
  get number(): number {
    return this.#number
  }

  /** The number of a ping that, once a quorum has answered it, proves that this peer still led after `now`. */
  proof(now: number): number {
    if (this.#confirmed === this.#number) return this.ping(now)
    this.#wanted = true
    return this.#number + 1
  }

  tick(now: number): void {
    if (now >= this.#nextAt) this.ping(now)
  }

  /**
   * A new learner needs two pings to renew its leases. With probes this leader may be replaced sooner than two
   * heartbeats, and so may the next ones. Learners that join together share the pings.
   * Each ping goes to all learners. So once this leader has lasted, it waits longer in a large ensemble.
   */
  pingSoon(now: number): void {
    const spacingMs =
      now < this.#lastsFrom ? 0 : (this.#intervalMs * this.#leadership.learners.size) / NO_EARLY_PINGS_FROM
    this.#nextAt = Math.min(this.#nextAt, now + Math.max(this.#soonMs, Math.ceil(spacingMs)))
  }

  /** This leader serves, and relays touches from its next ping on. */
  serve(now: number): void {
    this.#servesFrom = this.#number + 1
    this.pingSoon(now)
  }

  onPong(learner: LearnerProgress, { number, touched }: Pong, now: number): void {
    const needsRelay = touched.some(session => this.#relay.needsRelay(session, now))
    const mayHurry = needsRelay && now >= this.#hurriedAt + this.#intervalMs
    if (mayHurry) this.#hurriedAt = now
    const awaitsFirstRenewal = learner.timelyPong === 0 && this.#number >= this.#servesFrom
    if (mayHurry || awaitsFirstRenewal || learner.pong === 0) this.pingSoon(now)
    learner.pong = Math.max(learner.pong, number)
    learner.pongAt = now
    learner.relayedBy = Math.max(learner.relayedBy, this.#number + (needsRelay ? 1 : 0))
    this.#touch(touched)
    this.#count(now)
  }

  #touch(sessions: readonly SessionId[]): void {
    for (const session of sessions) this.#relay.touch(session)
    this.#leadership.events.touched(sessions)
  }

  /**
   * The time since a quorum last confirmed this leader. It counts from the ping, not from the pongs: those may have
   * waited unread during a process pause, and prove nothing about the time since (C14, Z24).
   */
  silentMs(now: number): number {
    const silentMs = now - this.#quorumAt
    return silentMs > this.#intervalMs && this.#leadership.isAlone ? 0 : silentMs
  }

  /** Begins a round and returns its number. */
  ping(now: number): number {
    this.#number += 1
    this.#sentAt.set(this.#number, now)
    this.#wanted = false
    this.#nextAt = now + this.#intervalMs
    const { learners, outbox, events } = this.#leadership
    this.#touch(events.takeTouches(this.#number))
    this.#relay.relay(this.#number, now)
    const lagging = this.#timeouts.lagging(now)
    for (const learner of learners.values()) {
      const ping = { kind: 'ping', number: this.#number, heard: this.heardFrom(learner) } as const
      outbox.send(learner.link, lagging.length === 0 ? ping : { ...ping, lagging })
    }
    const number = this.#number
    this.#count(now)
    return number
  }

  /** The last pong from which the learner may renew its leases. A late one waits until a later ping is confirmed. */
  heardFrom(learner: LearnerProgress): number {
    if (this.#confirmed < this.#servesFrom) return 0
    const renews = ({ at, relayedBy }: ReceivedPong): boolean =>
      at <= this.#quorumAt + this.#pongDelayMsMax && relayedBy <= this.#confirmed
    if (learner.latePong !== undefined && renews(learner.latePong)) {
      learner.timelyPong = learner.latePong.number
      learner.latePong = undefined
    }
    const last = { number: learner.pong, at: learner.pongAt, relayedBy: learner.relayedBy }
    if (renews(last)) learner.timelyPong = last.number
    else learner.latePong ??= last
    return Math.min(learner.timelyPong, this.#confirmed)
  }

  #count(now: number): void {
    if (this.#confirmed === this.#number) return
    const { learners, quorum, self, events } = this.#leadership
    const pongs = new Set([this.#number])
    const answered = (number: number): PeerId[] => {
      const peers: PeerId[] = [self]
      for (const learner of learners.values()) if (learner.counts && learner.pong >= number) peers.push(learner.peer)
      return peers
    }
    for (const learner of learners.values()) if (learner.counts) pongs.add(learner.pong)
    for (const number of [...pongs].sort((a, b) => b - a)) {
      if (number <= this.#confirmed) break
      if (!quorum.isQuorum(answered(number))) continue
      this.#confirmed = number
      for (const [sent, at] of this.#sentAt) {
        if (sent > number) break
        this.#quorumAt = at
        this.#sentAt.delete(sent)
      }
      this.#relay.confirmed(number)
      if (number >= this.#servesFrom) events.pinged(number)
      if (this.#wanted && this.#confirmed === this.#number) this.ping(now)
      return
    }
  }
}
