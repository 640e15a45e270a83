/**
 * Admission control for a client port: limits the number and rate of connections, and the sessionless ones.
 *
 * - A connection over a limit is closed at once, as in ZooKeeper. Its client tries the next server.
 * - The per-address rate limit applies before that of the port. The Unix socket has no per-address limits.
 * - A new connection evicts the oldest sessionless one that is past CONNECT_GRACE_MS, or whose address has more.
 * - A connection that has sent its connect request is never evicted.
 * - An address is forgotten about a second after its last connection.
 */
import { causeFields } from '../../../model/health-causes.js'
import { UNIX } from '../listening.js'
import { type ClientPortLimits, type Refusal, reasonOf } from './client-port-limits.js'
import type { RareWarnings } from './rare-warnings.js'
import { TokenBucket } from './token-bucket.js'

/** A connection that has not sent its connect request yet. */
export interface Stranger {
  /** Monotonic milliseconds. */
  readonly openedAt: number
  /** Its TLS handshake has begun. */
  readonly isTls?: boolean
  giveUp(): void
}

export type AdmissionLimits = Pick<
  ClientPortLimits,
  Extract<keyof ClientPortLimits, `connections${string}`> | 'sessionlessMax'
>

type OnRefusal = (limit: Refusal, address: string) => void

interface Address {
  connections: number
  strangers: number
  readonly pace: TokenBucket | undefined
}

/** The time a connection has for its connect request, however many others arrive. */
const TIME_TO_ASK_MS = 100

export class Admission {
  readonly #limits: AdmissionLimits
  readonly #warnings: Pick<RareWarnings, 'tell'>
  readonly #onRefusal: OnRefusal | undefined
  readonly #pace: TokenBucket | undefined
  readonly #byAddress = new Map<string, Address>()
  /** Sessionless connections with their addresses, oldest first. */
  readonly #strangers = new Map<Stranger, string>()
  #connections = 0
  #refused = 0

  constructor(limits: AdmissionLimits, now: number, warnings: Pick<RareWarnings, 'tell'>, onRefusal?: OnRefusal) {
    this.#onRefusal = onRefusal
    this.#limits = limits
    this.#warnings = warnings
    this.#pace = TokenBucket.perSecond(limits.connectionsPerSecondMax, now)
  }

  /** The number of tracked addresses. */
  get addresses(): number {
    return this.#byAddress.size
  }

  /** The number of connections refused since the start. */
  get refused(): number {
    return this.#refused
  }

  /** Counts and logs a refused connection. The caller closes it. */
  refuse(limit: Refusal, address: string): void {
    this.#refused += 1
    this.#onRefusal?.(limit, address)
    const of = reasonOf(limit)
    const message = 'the client port closes connections: too many'
    this.#warnings.tell(of, message, closed => ({
      of,
      closed,
      last: address,
      limit,
      ...causeFields('too-many-clients'),
    }))
  }

  /** Whether one more connection from this address is allowed. If so, the caller must call `enter`. */
  admits(address: string, now: number): boolean {
    const limit = this.#passed(address, now)
    if (limit !== undefined) this.refuse(limit, address)
    return limit === undefined
  }

  enter(stranger: Stranger, address: string, now: number): void {
    const from = this.#of(address, now)
    this.#connections += 1
    from.connections += 1
    from.strangers += 1
    this.#strangers.set(stranger, address)
  }

  /** Stops counting the connection as sessionless. */
  knows(stranger: Stranger): void {
    const address = this.#strangers.get(stranger)
    if (address === undefined) return
    this.#strangers.delete(stranger)
    this.#byAddress.get(address)!.strangers -= 1
  }

  leave(stranger: Stranger, address: string): void {
    this.knows(stranger)
    this.#connections -= 1
    this.#byAddress.get(address)!.connections -= 1
  }

  /** Called periodically. Forgets the addresses that no limit needs. True while any remain. */
  sweep(now: number): boolean {
    for (const [address, { connections, pace }] of this.#byAddress)
      if (connections === 0 && (pace === undefined || pace.full(now))) this.#byAddress.delete(address)
    return this.#byAddress.size > 0
  }

  /** The limit that one more connection would exceed. */
  #passed(address: string, now: number): Refusal | undefined {
    const { connectionsMax, connectionsPerAddressMax, sessionlessMax } = this.#limits
    if (reached(connectionsMax, this.#connections)) return 'connectionsMax'
    const from = this.#of(address, now)
    if (address !== UNIX && reached(connectionsPerAddressMax, from.connections)) return 'connectionsPerAddressMax'
    if (from.pace?.take(now) === false) return 'connectionsPerSecondPerAddressMax'
    if (this.#pace?.take(now) === false) return 'connectionsPerSecondMax'
    if (!reached(sessionlessMax, this.#strangers.size)) return undefined
    return this.#makeRoom(from.strangers, now) ? undefined : 'sessionlessMax'
  }

  /** @param sessionless the number of sessionless connections from the new connection's address */
  #makeRoom(strangers: number, now: number): boolean {
    for (const [stranger, address] of this.#strangers) {
      // TLS handshakes are slow when many clients reconnect at once. If they evicted each other, few would finish.
      const hadTime = !stranger.isTls && now - stranger.openedAt >= TIME_TO_ASK_MS
      if (!hadTime && this.#byAddress.get(address)!.strangers <= strangers + 1) continue
      this.knows(stranger)
      this.refuse('sessionlessMax', address)
      stranger.giveUp()
      return true
    }
    return false
  }

  #of(address: string, now: number): Address {
    let from = this.#byAddress.get(address)
    if (from === undefined) {
      const pace = TokenBucket.perSecond(address === UNIX ? 0 : this.#limits.connectionsPerSecondPerAddressMax, now)
      from = { connections: 0, strangers: 0, pace }
      this.#byAddress.set(address, from)
    }
    return from
  }
}

/** 0 is no limit. */
function reached(limit: number, count: number): boolean {
  return limit > 0 && count >= limit
}
