/**
 * Keeps a session alive over one connection, extends its lease, and leaves a server that does not answer.
 *
 * A heartbeat is a `sync`. A follower that is cut off from its leader answers pings for `syncLimit` ticks, while the
 * leader expires the session. It cannot answer a `sync`, so the client moves to another server in time.
 */

import type { SyncRequest } from '../../model/messages/request.js'
import type { ClientClock } from '../../platform/clock.js'
import type { Admitted } from './admission.js'
import { plainly, withQuorumSync } from './dialects/dialect.js'
import { Level } from './dialects/server-capabilities.js'
import type { SessionLease } from './session-lease.js'
import type { Answered } from './wire-connection.js'

const SYNC: SyncRequest = { kind: 'sync', path: '/' }
/** After a blocked event loop, timers run before sockets are read. This leaves time to read. */
const LAST_LOOK_MS = 10

export class Heartbeat {
  readonly #admitted: Admitted
  readonly #lease: SessionLease
  readonly #clock: ClientClock
  /** From an answer to the next heartbeat. */
  readonly #pauseMs: number
  #lastSentAt: number
  #cancel = (): void => undefined

  constructor(admitted: Admitted, lease: SessionLease, clock: ClientClock) {
    this.#admitted = admitted
    this.#lease = lease
    this.#clock = clock
    this.#pauseMs = admitted.grant.timeoutMs / 4
    this.#lastSentAt = admitted.grant.askedAt
    this.#after(this.#pauseMs, () => this.#beat())
  }

  stop(): void {
    this.#cancel()
  }

  /**
   * vivarium's leader counts a `sync` as a sign of life, and a quorum confirms it.
   *
   * Apache ZooKeeper's leader learns of sessions only from the answers to its pings. It pings every half tick, and a
   * session timeout is at least two ticks, so one ping lies in each pause. The `sync` is answered after that ping. The
   * write that follows reaches the leader after the follower's answer, and a quorum confirms it. Together they prove
   * the heartbeat before the pause. Without ephemerals nothing rests on the proof, and the write is saved.
   */
  #beat(): void {
    const { connection, partner, grant } = this.#admitted
    const sentAt = this.#clock.now()
    const isVivarium = partner.level === Level.vivarium
    const ended: Answered = ({ kind }) => {
      if (kind === 'done') this.#lease.proved(isVivarium ? sentAt : this.#lastSentAt)
      this.#lastSentAt = sentAt
      this.#after(this.#pauseMs, () => this.#beat())
    }
    // Half of the time that is left belongs to the next server.
    const leftMs = Math.min(this.#lease.expiresAt - sentAt, grant.timeoutMs)
    this.#awaitAnswer(sentAt, Math.max(this.#pauseMs, leftMs / 2))
    plainly(connection, partner)(grant.readOnly ? { kind: 'ping' } : SYNC, (answer, zxid) => {
      if (answer.kind !== 'done' || isVivarium || !this.#lease.hasEphemerals) ended(answer, zxid)
      else withQuorumSync(connection, partner)(SYNC, ended)
    })
  }

  /** A server that still answers earlier requests is busy, and gets more time. */
  #awaitAnswer(since: number, patienceMs: number): void {
    this.#after(since + patienceMs - this.#clock.now(), () =>
      this.#after(LAST_LOOK_MS, () => {
        const { heardAt } = this.#lease
        if (heardAt > since) this.#awaitAnswer(heardAt, patienceMs)
        else this.#admitted.connection.fail(`no answer to a heartbeat within ${Math.round(patienceMs)} ms`)
      }),
    )
  }

  #after(ms: number, act: () => void): void {
    this.#cancel()
    this.#cancel = this.#clock.schedule(Math.max(0, ms), act)
  }
}
