/** A real ensemble of three voters, and the routes to it. All checks of one channel share it. */
import type { Client, ClientOptions } from '../../../../lib/index.ts'
import type { ChannelName } from '../bench.ts'

export interface Route {
  client<T>(options: ClientOptions<T>): Promise<Client<T>>
}

/** A route that belongs to one check. Cutting it affects no other check. */
export interface PrivateRoute extends Route {
  cut(): void
  heal(): void
  release(): Promise<void>
}

export interface Site {
  readonly channel: ChannelName
  /** The session timeout on private routes. A check with a fault takes about twice as long. */
  readonly shortSessionMs: number
  route(id: number): Route
  /** One route for each of these processes. Waits until that many are free. */
  privateRoutes(ids: readonly number[]): Promise<PrivateRoute[]>
  close(): Promise<void>
}

export const PEER_OPTIONS = {
  dataDir: ':memory:',
  tickMs: 500,
  initLimitTicks: 60,
  syncLimitTicks: 40,
  sessionTimeoutMaxMs: 60_000,
  slowLeaderMs: 0,
  probeTimeoutMs: 0,
  containerCheckIntervalMs: 1000,
  historyKept: {},
} as const
