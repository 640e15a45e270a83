/** The public `connect`. Its first call loads the implementation: sockets, RxJS and the client. */
import type { Client } from '../../client/client.ts'
import type { Store } from '../../store/store.ts'
import type { ConnectOptions } from './connect-options.ts'

/**
 * Opens a client over ZooKeeper's protocol, to vivarium or to Apache ZooKeeper.
 * Resolves when it has a session, or at once with `wait: false`.
 * Rejects with BAD_ARGUMENTS (`servers`), BAD_OPTIONS, AUTH_FAILED, ABORTED, and after `connectTimeoutMs` with
 * CONNECTION_LOSS, whose message has each address that was tried and why it failed.
 *
 * The client tries the addresses in a random order, and resolves names again in each round. A step of the handshake
 * gets an eighth of the session timeout, at least 1 s, and less with many addresses. That doubles after a round of
 * timeouts, up to half of the time that the session has left. Between rounds, the client backs off from 20 ms to a
 * tenth of the session timeout, and 2 s at most.
 *
 * It sends four heartbeats in a session timeout. A session survives a silent network or a blocked event loop for at
 * least three quarters of its timeout. On Apache ZooKeeper, that is half once it has asked for an ephemeral znode.
 *
 * With a store, the client finds the fleet's members there and uses their peer ports. It only reads the store, and
 * needs `secret` or `secretFile`. With a wrong one it rejects with STORE_SECRET_WRONG.
 *
 * @param servers comma-separated `host:port` pairs with an optional chroot, or `unix:` and a socket path.
 * The default port is 2181. Or the store of a fleet: its URL, or a `Store`, which the client does not close.
 * @example await using zk = await connect('kubernetes://shop', { secretFile: '/run/secrets/shop', codec: json })
 * @example await using zk = await connect('zk1:2181,zk2:2181/app', { codec: json })
 * @example await using zk = await connect('unix:/run/app.sock')
 */
export async function connect<T = Uint8Array>(
  servers: string | Store,
  options: ConnectOptions<T> = {},
): Promise<Client<T>> {
  const { openForApplication } = await import('./open-connection.ts')
  return openForApplication(servers, options)
}
