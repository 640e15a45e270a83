/**
 * Dials one address until it answers: at once the first time, then after the pauses of redial.ts.
 *
 * - One attempt or one pause is under way at a time. An attempt ends within DIAL_MS_MAX.
 * - After stop() neither timer nor attempt is left.
 */
import { hasCode } from '../../model/errors.js'
import { invariant } from '../../model/invariant.js'
import type { Connection } from '../../platform/transport/transport.js'
import { healthCodeOf } from '../../platform/transport/transport-errors.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { LastError } from './link-errors.js'
import { Redial } from './redial.js'

export interface DialerPorts extends Pick<ResolvedPeerOptions, 'clock' | 'random' | 'transport'> {
  readonly address: string
  /** The shortest pause before the next attempt. */
  readonly waitMs: () => number
  /** Called in the same turn in which the transport hands out the connection. */
  readonly connected: (connection: Connection) => void
  /** The next attempt is scheduled. @param distrusted one side does not trust the other: an operator must act */
  readonly failed: (error: LastError, distrusted: boolean) => void
}

const DIAL_MS_MAX = 5000
/**
 * Where nobody answers, the pauses grow slowly. Such an attempt is cheap, and a member that starts again waits for the
 * next one: for under a tenth of the time that it was away.
 */
const UNANSWERED_GROWTH = 1.1

export class Dialer {
  readonly #ports: DialerPorts
  readonly #redial: Redial
  /** Cancels the pause or the attempt under way. */
  #cancel: (() => void) | undefined

  constructor(ports: DialerPorts) {
    this.#ports = ports
    this.#redial = new Redial(ports.random)
  }

  /** @param growth see redial.ts */
  dialLater(growth?: number): void {
    if (this.#cancel !== undefined) return
    const pause = Math.max(this.#redial.next(growth), this.#ports.waitMs())
    this.#cancel = this.#ports.clock.schedule(pause, () => this.#dial())
  }

  /** The link with the peer at this address has ended after `livedMs`. */
  linkEnded(livedMs: number): void {
    this.#redial.ended(livedMs)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
  }

  #dial(): void {
    const { clock, transport, address } = this.#ports
    invariant(transport !== undefined, 'only a peer with a transport dials')
    const abort = new AbortController()
    const cancelDeadline = clock.schedule(DIAL_MS_MAX, () => abort.abort())
    let isStopped = false
    this.#cancel = () => {
      isStopped = true
      cancelDeadline()
      abort.abort()
    }
    const settled = (): void => {
      cancelDeadline()
      this.#cancel = undefined
    }
    transport.dial(address, { signal: abort.signal }).then(
      connection => {
        if (isStopped) return discard(connection)
        settled()
        this.#ports.connected(connection)
      },
      (error: unknown) => {
        if (isStopped) return
        settled()
        const isRefusal = [error, (error as Error).cause].some(each => hasCode(each, 'HANDSHAKE_REFUSED'))
        this.dialLater(isRefusal ? undefined : UNANSWERED_GROWTH)
        const text = error instanceof Error ? error.message : String(error)
        this.#ports.failed({ text, health: healthCodeOf(error) }, isRefusal)
      },
    )
  }
}

/** Ends a connection that has not been started. */
export function discard(connection: Connection): void {
  connection.start({ frame() {}, closed() {}, drained() {} })
  connection.destroy()
}
