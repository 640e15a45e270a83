/**
 * Keeps a session alive over one connection, extends its lease, and disconnects from an unresponsive server.
 *
 * A heartbeat is a `sync`. A follower that is cut off from its leader answers pings for `syncLimit` ticks, while the
 * leader expires the session. It cannot answer a `sync`, so the client moves to another server in time.
 */

import type { SyncRequest } from '../../model/messages/request.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { sendDirect, withQuorumSync } from './dialects/dialect.ts'
import { Level } from './dialects/server-capabilities.ts'
import type { OpenedSession } from './establish-session.ts'
import type { SessionLease } from './session-lease.ts'
import type { Answered } from './wire-connection.ts'

const SYNC: SyncRequest = { kind: 'sync', path: '/' }
/** After the event loop was blocked, timers run before sockets are read. This delay lets a pending response arrive. */
const READ_GRACE_MS = 10

export class Heartbeat {
  readonly #opened: OpenedSession
  readonly #lease: SessionLease
  readonly #clock: ClientClock
  /** The time from a response to the next heartbeat. */
  readonly #intervalMs: number
  #lastSentAt: number
  #cancel = (): void => undefined

  constructor(opened: OpenedSession, lease: SessionLease, clock: ClientClock) {
    this.#opened = opened
    this.#lease = lease
    this.#clock = clock
    this.#intervalMs = opened.grant.timeoutMs / 4
    this.#lastSentAt = opened.grant.requestedAt
    this.#after(this.#intervalMs, () => this.#beat())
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
    const { connection, capabilities, grant } = this.#opened
    const sentAt = this.#clock.now()
    const isVivarium = capabilities.level === Level.vivarium
    const ended: Answered = ({ kind }) => {
      if (kind === 'done') this.#lease.proved(isVivarium ? sentAt : this.#lastSentAt)
      this.#lastSentAt = sentAt
      this.#after(this.#intervalMs, () => this.#beat())
    }
    this.#awaitAnswer(sentAt)
    sendDirect(connection, capabilities)(grant.readOnly ? { kind: 'ping' } : SYNC, (answer, zxid) => {
      if (answer.kind !== 'done' || isVivarium || !this.#lease.hasEphemerals) ended(answer, zxid)
      else withQuorumSync(connection, capabilities)(SYNC, ended)
    })
  }

  /**
   * Waits for half of the time that the session has left, and keeps the other half for a move to another server.
   * A server that still responds to earlier requests is only busy, so the wait restarts. Watch events do not count:
   * a follower that cannot reach its leader may still receive commits.
   */
  #awaitAnswer(since: number): void {
    const { connection, grant } = this.#opened
    const leftMs = Math.min(this.#lease.expiryAfter(connection.answeredAt) - since, grant.timeoutMs)
    const timeoutMs = Math.max(this.#intervalMs, leftMs) / 2
    this.#after(since + timeoutMs - this.#clock.now(), () =>
      this.#after(READ_GRACE_MS, () => {
        if (connection.answeredAt > since) this.#awaitAnswer(connection.answeredAt)
        else connection.fail(`no answer to a heartbeat within ${Math.round(timeoutMs)} ms`)
      }),
    )
  }

  #after(ms: number, act: () => void): void {
    this.#cancel()
    this.#cancel = this.#clock.schedule(Math.max(0, ms), act)
  }
}
