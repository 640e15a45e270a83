/**
 * Admission control for a client port: limits the number and rate of connections, and the sessionless ones.
 *
 * - A connection over a limit is closed at once, as in ZooKeeper. Its client tries the next server.
 * - The per-address rate limit applies before that of the port. The Unix socket has no per-address limits.
 * - A new connection evicts the oldest sessionless one that is past CONNECT_GRACE_MS, or whose address has more.
 * - A connection that has sent its connect request is never evicted.
 * - An address is forgotten about a second after its last connection.
 */
import { causeFields } from '../../../model/health-causes.ts'
import { RateLimit } from '../../../model/rate-limit.ts'
import { UNIX, type Warn } from '../listening.ts'
import { type ClientPortLimits, type Refusal, reasonOf, WARNING_INTERVAL_MS } from './client-port-limits.ts'
import { TokenBucket } from './token-bucket.ts'

/** A connection that has not sent its connect request yet. */
export interface Sessionless {
  /** Monotonic milliseconds. */
  readonly openedAt: number
  /** Its TLS handshake has begun. */
  readonly isTls?: boolean
  abort(): void
}

type ConnectionLimits = Pick<
  ClientPortLimits,
  Extract<keyof ClientPortLimits, `connections${string}`> | 'sessionlessMax'
>

type OnRefusal = (limit: Refusal, address: string) => void

interface Address {
  connections: number
  sessionless: number
  readonly rate: TokenBucket | undefined
}

/** The time a connection has for its connect request, however many others arrive. */
const CONNECT_GRACE_MS = 100

export class ConnectionLimiter {
  readonly #limits: ConnectionLimits
  readonly #now: () => number
  readonly #warn: Warn
  readonly #warnings = new RateLimit<string>(WARNING_INTERVAL_MS)
  readonly #onRefusal: OnRefusal | undefined
  readonly #rate: TokenBucket | undefined
  readonly #byAddress = new Map<string, Address>()
  /** Sessionless connections with their addresses, oldest first. */
  readonly #sessionless = new Map<Sessionless, string>()
  #connections = 0
  #refused = 0

  constructor(limits: ConnectionLimits, now: () => number, warn: Warn, onRefusal?: OnRefusal) {
    this.#onRefusal = onRefusal
    this.#limits = limits
    this.#now = now
    this.#warn = warn
    this.#rate = TokenBucket.perSecond(limits.connectionsPerSecondMax, now())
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
    const closed = this.#warnings.admit(this.#now(), of)
    if (closed === 0) return
    const fields = { of, closed, last: address, limit, ...causeFields('too-many-clients') }
    this.#warn('the client port closes connections: too many', fields)
  }

  /** Whether one more connection from this address is allowed. If so, the caller must call `enter`. */
  admits(address: string, now: number): boolean {
    const limit = this.#exceededLimit(address, now)
    if (limit !== undefined) this.refuse(limit, address)
    return limit === undefined
  }

  enter(connection: Sessionless, address: string, now: number): void {
    const from = this.#of(address, now)
    this.#connections += 1
    from.connections += 1
    from.sessionless += 1
    this.#sessionless.set(connection, address)
  }

  /** Stops counting the connection as sessionless. */
  promote(connection: Sessionless): void {
    const address = this.#sessionless.get(connection)
    if (address === undefined) return
    this.#sessionless.delete(connection)
    this.#byAddress.get(address)!.sessionless -= 1
  }

  leave(connection: Sessionless, address: string): void {
    this.promote(connection)
    this.#connections -= 1
    this.#byAddress.get(address)!.connections -= 1
  }

  /** Called periodically. Forgets the addresses that no limit needs. True while any remain. */
  sweep(now: number): boolean {
    for (const [address, { connections, rate }] of this.#byAddress)
      if (connections === 0 && (rate === undefined || rate.full(now))) this.#byAddress.delete(address)
    return this.#byAddress.size > 0
  }

  /** The limit that one more connection would exceed. */
  #exceededLimit(address: string, now: number): Refusal | undefined {
    const { connectionsMax, connectionsPerAddressMax, sessionlessMax } = this.#limits
    if (reached(connectionsMax, this.#connections)) return 'connectionsMax'
    const from = this.#of(address, now)
    if (address !== UNIX && reached(connectionsPerAddressMax, from.connections)) return 'connectionsPerAddressMax'
    if (from.rate?.take(now) === false) return 'connectionsPerSecondPerAddressMax'
    if (this.#rate?.take(now) === false) return 'connectionsPerSecondMax'
    if (!reached(sessionlessMax, this.#sessionless.size)) return undefined
    return this.#evict(from.sessionless, now) ? undefined : 'sessionlessMax'
  }

  /** @param sessionless the number of sessionless connections from the new connection's address */
  #evict(sessionless: number, now: number): boolean {
    for (const [connection, address] of this.#sessionless) {
      // TLS handshakes are slow when many clients reconnect at once. If they evicted each other, few would finish.
      const isPastGrace = !connection.isTls && now - connection.openedAt >= CONNECT_GRACE_MS
      if (!isPastGrace && this.#byAddress.get(address)!.sessionless <= sessionless + 1) continue
      this.promote(connection)
      this.refuse('sessionlessMax', address)
      connection.abort()
      return true
    }
    return false
  }

  #of(address: string, now: number): Address {
    let from = this.#byAddress.get(address)
    if (from === undefined) {
      const rate = TokenBucket.perSecond(address === UNIX ? 0 : this.#limits.connectionsPerSecondPerAddressMax, now)
      from = { connections: 0, sessionless: 0, rate }
      this.#byAddress.set(address, from)
    }
    return from
  }
}

/** 0 is no limit. */
function reached(limit: number, count: number): boolean {
  return limit > 0 && count >= limit
}
