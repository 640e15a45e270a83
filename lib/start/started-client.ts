/** The result of `start()`, and how the handlers of `vivarium/http` recognise it. */
import type { Client } from '../client/client.ts'
import type { CallOptions } from '../client/values/client-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import type { Health } from '../model/health-causes.ts'
import { SHUTDOWN } from '../platform/shutdown.ts'
import type { ConnectOptions } from '../zookeeper/client/connect-options.ts'

/**
 * A client that owns its peer. `healthHandler`, `metricsHandler`, `adminHandler` and `untilShutdown` take it.
 *
 * @example
 * await using zk = await start()
 * app.use(healthHandler(zk))
 */
// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
export interface StartedClient<T = any> extends Client<T> {
  /**
   * The peer in this process. Undefined with `VIVARIUM_CONNECT`, and while a member waits to join.
   * A member whose fleet has gone on without it gets a new peer, so read this property at each use.
   */
  readonly peer: OpenedPeer | undefined
  /**
   * Aborts when stopping begins: at `close()`, at a signal of the process, or because the peer has failed. The reason
   * is an error with the code ABORTED, or the failure. The stop waits up to 5 s for the running function of each recipe
   * that has this signal.
   *
   * @example server.listen({ port: 8080, signal: zk.signal })
   */
  readonly signal: AbortSignal
  /**
   * `peer.health()`, or what the peer waits for before it opens. With `VIVARIUM_CONNECT`, `ok` says whether a server
   * is connected. It is false from the moment at which stopping begins. Never throws.
   *
   * @example if (!zk.health().ok) console.warn(zk.health().reasons.join('; '))
   */
  health(): Health
  /**
   * `peer.metrics()`. Without a peer, only the metrics of `health()` have samples.
   *
   * @example response.end(await zk.metrics({ format: 'prometheus' }))
   * @throws BAD_OPTIONS
   */
  readonly metrics: OpenedPeer['metrics']
  /**
   * Like `close()`, with limits for the wait. At a limit it rejects with ABORTED or OPERATION_TIMEOUT, and the client
   * still closes.
   *
   * @example await zk.close({ timeout: 2_000 })
   */
  close(options: CallOptions | undefined): Promise<void>
  /**
   * Aborts `signal`, and waits for the work of `untilShutdown`, the recipes that have that signal, and the services of
   * a bus, each within its limit. It does not wait for a recipe whose function calls it, except `lead$` and `run$`.
   * Then it ends the session and closes the peer. It ends the client for all callers of `start()`, and the next call
   * makes a new one. Idempotent. Rejects if the peer could not be closed cleanly.
   *
   * @example await zk.close()
   */
  close(): Promise<void>
  /**
   * Like `close`, but a member first leaves the ensemble for good.
   *
   * @example await zk.leave()
   * @throws OPERATION_TIMEOUT: the peer is closed, but may still be a member
   */
  leave(options?: CallOptions): Promise<void>
}

/** The arguments of `connect` for a remote ensemble. */
export interface Remote {
  readonly servers: string
  readonly options: ConnectOptions
}

/** A registered symbol, because the client may come from another copy of this package. */
export const REMOTE = Symbol.for('vivarium.remote')

export function isStarted(value: unknown): value is StartedClient {
  return typeof value === 'object' && value !== null && SHUTDOWN in value
}

/** Undefined if the client has a peer of its own. */
export function remoteOf(zk: StartedClient): Remote | undefined {
  return (zk as { readonly [REMOTE]?: Remote })[REMOTE]
}
