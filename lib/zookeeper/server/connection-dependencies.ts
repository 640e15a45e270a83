/** The dependencies of client connections. All connections of a port share one object, since there may be thousands. */

import type { Channel } from '../../client/channel/channel.ts'
import type { ProvedByConnection } from '../../platform/auth/auth-scheme.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { ClientPortLimits, Refusal } from './limits/client-port-limits.ts'
import type { ConnectionTokens } from './limits/token-bucket.ts'
import type { Warn } from './listening.ts'
import type { LoopClock } from './out-queue.ts'
import type { RequestDependencies } from './outstanding-requests.ts'
import type { SaslExchange } from './tls/sasl-exchange.ts'
import type { Traffic } from './traffic.ts'

/** Where a connection comes from. */
export interface Origin {
  /** The client's IP address, or `UNIX`. */
  readonly address: string
  /** The address and port, for logs and reports: `10.0.0.1:4321`. */
  readonly remote: string
  /** When the socket was accepted, before any TLS handshake. */
  readonly openedAt: number
  readonly proved: ProvedByConnection
  /** Called when the connection has sent its connect request. */
  connectRequested(): void
}

export interface ConnectionDependencies extends RequestDependencies {
  readonly clock: ClientClock & LoopClock
  readonly limits: ClientPortLimits
  readonly tokens: ConnectionTokens
  readonly traffic: Traffic
  channel(origin: Origin): Channel
  sasl(origin: Origin): SaslExchange
  /** The names of the scheme `ensemble`; empty for any name. Undefined if the port does not know the scheme. */
  readonly ensembleNames: readonly string[] | undefined
  /** Whether new sessions are local sessions. */
  readonly localSessions: boolean
  /** Whether the peer serves clients now. */
  serves(): boolean
  /** Whether the peer has no leader and serves reads only. */
  readOnly(): boolean
  /** The response to a four-letter word. Undefined if the bytes do not begin with one. Never rejects. */
  word(received: Buffer): Promise<string> | 'unfinished' | undefined
  /** The connection exceeded this limit and is closed. */
  refused(limit: Refusal, origin: Origin): void
  /** Logs each message at most once a minute, with a count. */
  readonly warn: Warn
}
