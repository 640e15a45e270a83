/**
 * Signals to the peer that the application's thread is running. Only heartbeats keep the application's sessions alive,
 * so a stalled application loses its locks.
 */
import type { ClientClock } from '../../platform/clock.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { Backlog, backlogLimits } from './backlog.js'
import type { ApplicationMailbox } from './mailbox.js'

/** The leader pings twice a tick, and each pong should have a heartbeat to report, also if one comes late. */
export function heartbeatMs({ tickMs, sessionTimeoutMinMs }: ResolvedPeerOptions['protocol']): number {
  return Math.ceil(Math.min(tickMs, sessionTimeoutMinMs) / 8)
}

export class Heartbeat {
  readonly #mailbox: ApplicationMailbox
  readonly #clock: ClientClock
  readonly #everyMs: number
  readonly #backlog: Backlog
  #cancel: (() => void) | undefined

  constructor(mailbox: ApplicationMailbox, clock: ClientClock, everyMs: number) {
    this.#mailbox = mailbox
    this.#clock = clock
    this.#everyMs = everyMs
    this.#backlog = new Backlog(mailbox, backlogLimits.heartbeats)
  }

  /** Sends a heartbeat now, and then periodically until `stop`. */
  beat(): void {
    this.stop()
    this.#cancel = this.#clock.schedule(this.#everyMs, () => this.beat())
    if (this.#backlog.full) return
    this.#mailbox.send({ kind: 'heartbeat', now: this.#clock.now() })
    this.#backlog.add(1)
    this.#mailbox.flush()
  }

  stop(): void {
    this.#cancel?.()
  }
}
