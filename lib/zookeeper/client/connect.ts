/** The public `connect`. Its first call loads the implementation: sockets, RxJS and the client. */
import type { Client } from '../../client/client.js'
import type { ConnectOptions } from './connect-options.js'

/**
 * Opens a client over ZooKeeper's protocol, to vivarium or to Apache ZooKeeper.
 * Resolves when it has a session, or at once with `wait: false`.
 * Rejects with BAD_ARGUMENTS (`servers`), BAD_OPTIONS, AUTH_FAILED, ABORTED, and after `connectTimeoutMs` with
 * CONNECTION_LOSS, whose message has each address that was tried and why it failed.
 *
 * @param servers comma-separated `host:port` pairs with an optional chroot, or `unix:` and a socket path.
 * The default port is 2181.
 * @example await using zk = await connect('zk1:2181,zk2:2181/app', { codec: json })
 * @example await using zk = await connect('unix:/run/app.sock')
 */
export async function connect<T = Uint8Array>(servers: string, options: ConnectOptions<T> = {}): Promise<Client<T>> {
  const { openConnection } = await import('./open-connection.js')
  return openConnection(servers, options)
}
