/**
 * Notices that the machine has lost the address that its member has chosen, and says when that member may move.
 *
 * - A member moves as in a graceful restart, once the other voters or the store have all its data.
 * - One that has no leader keeps its copy. It gets a new peer when the fleet has gone on without it (own-peer.ts).
 * - One that has been alone since the loss keeps its session, because no other member needs to reach it.
 */
import { durable } from '../../client/durable.ts'
import type { OpenedPeer } from '../../host/peer.ts'
import { readRecent, readRenewed } from '../../host/status/peer-inspection.ts'
import { failedCause, type Health, type HealthCause, withCause } from '../../model/health-causes.ts'
import { SESSION_CLOSE_MS } from '../../model/timing.ts'
import type { ClientClock, Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { pause } from '../../platform/waits.ts'
import type { MovableAddress } from '../own-network.ts'

const LOOK_MS = 2000
const CONFIRM_MS = 5000
/** Longer than the other members take to move. After that, only a restart helps a member without a leader. */
export const STRANDED_MS = 20_000

export function lostAddress(address: string, blocking: boolean): HealthCause {
  const message = `this machine has lost the address ${address}, so no other instance can connect to this one`
  const next = 'Connect it to its network. If it has a new address, and this message stays, restart this instance'
  return { code: 'fleet-unreachable', message, next, blocking }
}

interface WatchDependencies {
  readonly peer: OpenedPeer
  readonly address: MovableAddress
  readonly hasStore: boolean
  readonly clock: ClientClock & Pick<Clock, 'scheduleCoarse'>
  readonly logger: Logger
  /** Aborts when the peer has ended, or stopping begins. */
  readonly signal: AbortSignal
}

/** What is known since the address has gone. */
interface Loss {
  readonly cause: HealthCause
  hadOthers: boolean
  /** Since when the machine has had a new address, and the member no leader. */
  strandedSince?: number | undefined
}

export class AddressWatch {
  readonly #dependencies: WatchDependencies
  #loss: Loss | undefined

  constructor(dependencies: WatchDependencies) {
    this.#dependencies = dependencies
  }

  addTo(health: Health): Health {
    if (this.#loss === undefined) return health
    const { cause, strandedSince = Number.POSITIVE_INFINITY } = this.#loss
    const hasFailed = !health.ok && this.#dependencies.clock.now() - strandedSince >= STRANDED_MS
    return withCause(health, hasFailed ? failedCause(cause.code, cause.message, cause.next) : cause)
  }

  /** Resolves when the member may move, or the signal has aborted. */
  async untilMovable(): Promise<void> {
    const { clock, signal } = this.#dependencies
    const timers = { schedule: clock.scheduleCoarse ?? clock.schedule }
    do await pause(timers, LOOK_MS, signal)
    while (!signal.aborted && !(this.#look() && (await this.#isReplaceable()) && this.#look()))
  }

  /** Call it when the application cannot write any more. The last upload of a peer that closes may fail. */
  async untilStored(): Promise<void> {
    const { hasStore, clock, signal } = this.#dependencies
    while (hasStore && !signal.aborted && !(await this.#confirmWrite())) await pause(clock, LOOK_MS, signal)
  }

  /** Whether the member has a reason to move, and an address. A loss that is seen only once does not count. */
  #look(): boolean {
    const { peer, address, clock, logger } = this.#dependencies
    const known = this.#loss
    if (address.isHeld()) {
      this.#loss = undefined
      return false
    }
    const loss = known ?? { cause: lostAddress(address.current, false), hadOthers: false }
    if (known === undefined) logger.warn(loss.cause.message, { health: loss.cause.code, next: loss.cause.next })
    const { serving, members } = readRecent(peer, () => peer.status)
    const hasNext = address.next() !== undefined
    loss.hadOthers ||= members.length > 1
    loss.strandedSince = hasNext && !serving ? (loss.strandedSince ?? clock.now()) : undefined
    this.#loss = loss
    return known !== undefined && loss.hadOthers && hasNext && serving
  }

  /** The status of a member that is cut off is stale for some seconds, so a write must confirm it first. */
  async #isReplaceable(): Promise<boolean> {
    const { peer, hasStore } = this.#dependencies
    const isAllowed = (): boolean => {
      const { id, members } = peer.status
      return peer.health().safeToStop || (hasStore && members.every(each => each.id === id || each.role === 'observer'))
    }
    return readRecent(peer, isAllowed) && (await this.#confirmWrite()) && (await readRenewed(peer, isAllowed))
  }

  /** A new session is a write that follows all others. True once a quorum has it, and the store if there is one. */
  async #confirmWrite(): Promise<boolean> {
    const { peer, hasStore, signal } = this.#dependencies
    const limits = { signal, timeout: CONFIRM_MS }
    try {
      const zk = await peer.client(limits)
      const read = () => zk.exists('/', { ...limits, fresh: true })
      await (hasStore ? durable(zk, read, limits) : read()).finally(() => zk.close({ timeout: SESSION_CLOSE_MS }))
      return true
    } catch {
      // The peer logs a missing leader or store, and the caller tries again.
      return false
    }
  }
}
