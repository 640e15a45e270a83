/**
 * Keeps a session alive over one connection, extends its lease, and disconnects from an unresponsive server.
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
/** After the event loop was blocked, timers run before sockets are read. This delay lets a pending response arrive. */
const LAST_LOOK_MS = 10

export class Heartbeat {
  readonly #admitted: Admitted
  readonly #lease: SessionLease
  readonly #clock: ClientClock
  /** The time from a response to the next heartbeat. */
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
   * vivarium's leader touches the session on a `sync`, and a quorum confirms the `sync`.
   *
   * Apache ZooKeeper's leader learns of live sessions only from the followers' replies to its pings. It pings every
   * half tick and a session timeout is at least two ticks, so each interval contains a ping. The `sync` is answered
   * after that ping. The following write reaches the leader after the follower's reply, and a quorum confirms it.
   * Together they prove that the leader saw the previous heartbeat. A session without ephemerals skips the write.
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
    // Keep half of the remaining time for a reconnect to another server.
    const leftMs = Math.min(this.#lease.expiresAt - sentAt, grant.timeoutMs)
    this.#awaitAnswer(sentAt, Math.max(this.#pauseMs, leftMs / 2))
    plainly(connection, partner)(grant.readOnly ? { kind: 'ping' } : SYNC, (answer, zxid) => {
      if (answer.kind !== 'done' || isVivarium || !this.#lease.hasEphemerals) ended(answer, zxid)
      else withQuorumSync(connection, partner)(SYNC, ended)
    })
  }

  /** A server that still responds to earlier requests is only busy, so its timeout restarts. */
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
