/**
 * Dials one address until it answers: immediately the first time, then with back-off.
 *
 * - Either one attempt is in flight or one timer is pending. An attempt ends within CONNECT_MS.
 * - stop() leaves no timer and no attempt.
 */
import { hasCode, messageIn } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { Random } from '../../model/random.ts'
import { CONNECT_MS, REDIAL_MS_MAX } from '../../model/timing.ts'
import type { Connection } from '../../platform/transport/transport.ts'
import { healthCodeOf, isConnectionRefused } from '../../platform/transport/transport-errors.ts'
import { jitter } from '../../platform/waits.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import type { DialTarget } from './dial-targets.ts'
import type { LastError } from './link-errors.ts'

const FIRST_PAUSE_MS = 50
const LIVED_MS = 1000

/**
 * The back-off for redialling a peer: no delay the first time, then exponential. Jitter keeps the members of a
 * restarted ensemble from all dialling at once.
 *
 * Only a link that has lived for LIVED_MS resets it. Otherwise two peers that refuse each other would dial in a tight
 * loop.
 */
export class Redial {
  readonly #random: Pick<Random, 'uint32'>
  #pauseMs = 0

  constructor(random: Pick<Random, 'uint32'>) {
    this.#random = random
  }

  /**
   * Milliseconds to wait before the next attempt.
   * @param growth the factor by which the following delay grows
   */
  next(growth = 2): number {
    const pause = this.#pauseMs
    this.#pauseMs = Math.min(REDIAL_MS_MAX, Math.max(FIRST_PAUSE_MS, pause * growth))
    if (pause === 0) return 0
    return pause / 2 + jitter(pause / 2, this.#random)
  }

  ended(livedMs: number): void {
    if (livedMs >= LIVED_MS) this.#pauseMs = 0
  }
}

interface DialerDependencies extends Pick<ResolvedPeerOptions, 'clock' | 'random' | 'transport'> {
  readonly address: string
  /** The minimum delay before the next attempt. */
  readonly waitMs: () => number
  /** Called in the event-loop turn in which the transport returns the connection. */
  readonly connected: (connection: Connection) => void
  /** Called after the next attempt is scheduled. `distrusted` means that authentication failed, on either side. */
  readonly failed: (error: LastError, distrusted: boolean) => void
}

/**
 * The back-off grows slowly while the address does not answer. Such attempts are cheap, and a restarted member then
 * waits less than a tenth of its downtime for the next one.
 */
const UNANSWERED_GROWTH = 1.1

export class Dialer {
  readonly #dependencies: DialerDependencies
  readonly #redial: Redial
  #hadLink = false
  /** Cancels the pending timer or the attempt in flight. */
  #cancel: (() => void) | undefined

  constructor(dependencies: DialerDependencies) {
    this.#dependencies = dependencies
    this.#redial = new Redial(dependencies.random)
  }

  dialLater(growth?: number): void {
    if (this.#cancel !== undefined) return
    const pause = Math.max(this.#redial.next(growth), this.#dependencies.waitMs())
    this.#cancel = this.#dependencies.clock.schedule(pause, () => this.#dial())
  }

  /** @param firstResets the first link resets the back-off, however short its life was */
  linkEnded(livedMs: number, firstResets: boolean): void {
    // A second dial beside a silent link waits longer than the next one has to.
    this.stop()
    this.#redial.ended(firstResets && !this.#hadLink ? LIVED_MS : livedMs)
    this.#hadLink = true
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
  }

  #dial(): void {
    const { clock, transport, address } = this.#dependencies
    invariant(transport !== undefined, 'only a peer with a transport dials')
    const abort = new AbortController()
    const cancelDeadline = clock.schedule(CONNECT_MS, () => abort.abort())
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
        this.#dependencies.connected(connection)
      },
      (error: unknown) => {
        if (isStopped) return
        settled()
        const isRefusal = [error, (error as Error).cause].some(each => hasCode(each, 'HANDSHAKE_REFUSED'))
        this.dialLater(isRefusal ? undefined : UNANSWERED_GROWTH)
        this.#dependencies.failed(
          { text: messageIn(error), health: healthCodeOf(error), isVacant: isConnectionRefused(error) },
          isRefusal,
        )
      },
    )
  }
}

/** Ends a connection that has not been started. */
export function discard(connection: Connection): void {
  connection.start({ frame() {}, closed() {}, drained() {} })
  connection.destroy()
}

interface DialersDependencies extends Pick<ResolvedPeerOptions, 'clock' | 'random' | 'transport'> {
  /** The address is not dialled again until `done` is called. */
  readonly connected: (connection: Connection, expected: PeerId | undefined, done: () => void) => void
  readonly failed: (address: string, expected: PeerId | undefined, error: LastError, distrusted: boolean) => void
}

/** Keeps one dialer for each target of dial-targets.ts. An address is not dialled while its handshake is in flight. */
export class Dialers {
  readonly #dependencies: DialersDependencies
  readonly #dialers = new Map<string, Dialer>()
  readonly #inHandshake = new Set<string>()
  #targets: ReadonlyMap<string, DialTarget> = new Map()

  constructor(dependencies: DialersDependencies) {
    this.#dependencies = dependencies
  }

  follow(targets: ReadonlyMap<string, DialTarget>): void {
    this.#targets = targets
    for (const [address, dialer] of this.#dialers) {
      if (!targets.get(address)?.wanted) dialer.stop()
      if (!targets.has(address)) this.#dialers.delete(address)
    }
    for (const [address, { wanted }] of targets) {
      if (!wanted || this.#inHandshake.has(address)) continue
      this.#dialers.getOrInsertComputed(address, () => this.#makeDialer(address)).dialLater()
    }
  }

  linkEnded(peer: PeerId, livedMs: number, firstResets: boolean): void {
    for (const [address, dialer] of this.#dialers)
      if (this.#targets.get(address)?.peer === peer) dialer.linkEnded(livedMs, firstResets)
  }

  #makeDialer(address: string): Dialer {
    const target = () => this.#targets.get(address)!
    return new Dialer({
      ...this.#dependencies,
      address,
      waitMs: () => target().waitMs,
      connected: connection => {
        this.#inHandshake.add(address)
        this.#dependencies.connected(connection, target().peer, () => this.#inHandshake.delete(address))
      },
      failed: (error, distrusted) => this.#dependencies.failed(address, target().peer, error, distrusted),
    })
  }
}
