/** What serves a started client: a peer in this process (own-peer.ts), or a remote ensemble (remote-ensemble.ts). */
import type { Client } from '../client/client.ts'
import { internalsOf } from '../client/session/client-internals.ts'
import type { ClientOptions } from '../client/values/client-options.ts'
import type { PeerOptions } from '../host/options/peer-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import type { ThreadOfStart } from '../host/running-peer.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import type { Health, HealthCause } from '../model/health-causes.ts'
import type { Logger } from '../platform/logger.ts'
import type { StartOptions } from './start-options.ts'
import type { Remote } from './started-client.ts'
import type { Environment, Variables } from './variables.ts'

export interface Backend {
  readonly client: Client<unknown>
  readonly peer?: OpenedPeer | undefined
  /** Where the others reach this member. */
  readonly address?: string | undefined
  readonly remote?: Remote
  /** The peer opens only when this process listens, because PM2 then stops the former one. */
  readonly isTakingOver?: boolean
  health(): Health
  /** Ends the session, and then the peer. Called once. */
  close(leaves: boolean): Promise<void>
}

/** `Peer.open`. `waiting` gets each reason for which a new member has no id yet. */
export type OpenPeer = (
  options: PeerOptions,
  waiting: (cause: HealthCause) => void,
  thread?: ThreadOfStart,
) => Promise<OpenedPeer>

export interface BackendDependencies {
  readonly variables: Variables
  readonly env: Environment
  readonly bootstrap: boolean
  readonly whyAlone: string | undefined
  readonly client: ClientOptions<unknown>
  readonly peer: StartOptions['peer']
  readonly logger: Logger
  /** The same logger, which cannot throw. */
  readonly guarded: Logger
  readonly openPeer: OpenPeer
  /** Aborts when stopping begins. */
  readonly signal: AbortSignal
  /** The client or the peer has ended. Without a failure, the application has closed it. */
  ended(failure?: ZooKeeperError): void
}

/** Calls back when the client has ended, with the error unless it was closed. */
export function onEnd(client: Client<unknown>, ended: (failure?: ZooKeeperError) => void): void {
  const report = (end: ZooKeeperError) => ended(end.code === 'CLOSED' ? undefined : end)
  const internals = internalsOf(client)
  internals.onClosed(() => void internals.nextSession({}).catch(report))
}
