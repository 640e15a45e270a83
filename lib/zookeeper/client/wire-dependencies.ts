/** The dependencies of a remote client: sockets, DNS, clock and randomness. The simulation supplies its own. */

import type { ClientRandom } from '../../client/channel/retry.ts'
import type { HealthCode } from '../../model/health-causes.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { PathServer } from './connect-string.ts'

/** One resolved address of a host, or a Unix socket. */
export type Endpoint = { readonly host: string; readonly address: string; readonly port: number } | PathServer

/** The reason of `closed` after an orderly end of the connection. */
export const CLOSED_BY_SERVER = 'the server has closed the connection'

/** None is called before `dial` has returned, and none after `closed` or `close`. */
export interface SocketHandlers {
  /** The connection is established, including the TLS handshake if there is one. */
  opened(): void
  /** The bytes are valid only during the call. */
  data(bytes: Uint8Array): void
  /** The server is about to stop, and still answers the requests in flight. */
  draining?(): void
  /** @param health why a member of a fleet has refused the connection: no leader gets a lease from the store */
  closed(why: string, health?: HealthCode): void
}

export interface WireSocket {
  write(bytes: Uint8Array): void
  /** Ends the connection at once. Idempotent. */
  close(): void
}

export interface WireDependencies {
  dial(endpoint: Endpoint, handlers: SocketHandlers): WireSocket
  /** Every address of a host. An address resolves to itself. */
  resolve(host: string): Promise<readonly string[]>
  /** A search passes over the addresses for which this is false. @default all are tried */
  readonly mayTry?: ((endpoint: Endpoint) => boolean) | undefined
  readonly clock: ClientClock
  readonly random: ClientRandom
}
