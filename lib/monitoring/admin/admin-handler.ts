/** `adminHandler`. It validates the options at once, and loads the rest of the admin page at the first request. */
import type { OpenedPeer } from '../../host/peer.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { whyGuessable } from '../../platform/auth/guessable-secret.ts'
import { type Checks, checkOptions, isObject, must, trueOrFalse } from '../../platform/option-checks.ts'
import { onAbort } from '../../platform/waits.ts'
import { isStarted, remoteOf, type StartedClient } from '../../start/started-client.ts'
import { type RawRequest, type RawResponse, takeOver } from '../http-adapter.ts'
import type { AdminService } from './admin-service.ts'
import type { AdminOptions } from './source.ts'

/** The route that `adminHandler` returns. */
export interface AdminHandler extends AsyncDisposable {
  /** Resolves when the answer has been sent or its stream has begun. Never rejects. */
  (request: RawRequest, response: RawResponse): Promise<void>
  /** A link to the page signs in if it ends in `#token=` and this token, URL-encoded. */
  readonly token: string
  /** Ends the page's session and its live streams, which keep an HTTP server from closing. So does the peer's end. */
  close(): Promise<void>
}

const listOf = (fits: (item: unknown) => boolean) => (value: unknown) => Array.isArray(value) && value.every(fits)
const textLike = (pattern: RegExp) => (value: unknown) => typeof value === 'string' && pattern.test(value)
const isIdentity = (value: unknown) =>
  isObject(value) && ['scheme', 'id'].every(name => typeof Reflect.get(value, name) === 'string')

const checks: Checks<AdminOptions> = {
  token: must(textLike(/^[!-~]{16,512}$/), '16 to 512 visible ASCII characters'),
  readOnly: trueOrFalse,
  identities: must(listOf(isIdentity), 'a list of { scheme, id }'),
  user: must(value => typeof value === 'function', 'a function'),
  allowRemote: trueOrFalse,
  hosts: must(listOf(textLike(/^(?:[\w.-]+|\[[\da-f:.]+\])$/i)), 'a list of host names without ports'),
  servers: must(textLike(/\S/), 'a connect string'),
  connectOptions: must(isObject, 'an object'),
}

/** @throws BAD_OPTIONS, with all validation errors. None shows a value, since it may be the token. */
export function checkAdminOptions(options: AdminOptions): void {
  checkOptions('admin page', options, checks)
  const why = options.token === undefined ? undefined : whyGuessable(options.token)
  if (why === undefined) return
  const remedy = 'Leave it out for a random one, or make one with "openssl rand -base64 32"'
  throw new ZooKeeperError('BAD_OPTIONS', `admin page: the token ${why}, so others can guess it. ${remedy}`)
}

/** 192 random bits. */
export function randomToken(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(24))).toString('base64url')
}

/**
 * Serves the admin page under any path prefix: overview, tree, services, locks, schedules, queues and rate limits.
 * It accepts only connections from this machine, and returns data only with the token. See
 * docs/operating/monitoring.md.
 *
 * - A member lists only its own clients and watches. With `servers`, the page lists those of all members. With
 *   `VIVARIUM_CONNECT`, it works as `vivarium admin` does, and takes no `identities`.
 * - The content security policy allows only the page's own origin, and no markup that is made from text.
 * - An open page keeps `server.close()` waiting, until the handler, the client or the peer closes.
 * - The handler reads each open screen once a second, or a costly one once in up to 5 s. It sets no watches.
 * - A value that is not UTF-8, has control characters or mixes line ends is edited as hex. JSON without white space is
 *   saved without it, and numbers keep their digits. Password hashes of ACLs are not sent.
 *
 * It refuses a request with 401 BAD_TOKEN, or with 403 and one of these codes:
 * - NOT_LOOPBACK: the socket is neither loopback nor a Unix socket. Forwarding headers do not count.
 * - UNKNOWN_HOST: the `Host` header is neither loopback nor in `hosts`. That stops DNS rebinding.
 * - CROSS_ORIGIN or READ_ONLY: a change comes from another origin, or the page is read-only.
 *
 * The screens have these limits:
 * - A member searches 100,000 sessions, watches or znodes, and the data of 10,000. Without every permission on `/`, or
 *   on Apache ZooKeeper, a search covers 3,000 znodes from the path in the filter.
 * - They list 100 locks, schedules or queues, and 200 sessions, ephemerals or watches, and 10,000 changes.
 * - They list 50 services with 20 instances each, and 20 rate limits with the busiest of 10,000 keys in all. The one
 *   whose path is the filter gets 500 instances, or all 10,000 keys.
 * - The tree has 40 open branches. From 2,000 children on, the names may be 5 s old. Hex shows 64 KiB, a save takes
 *   4 MiB, and a path must fit into Node's 16 KiB for the URL and headers.
 * - A member keeps five minutes of writes and latency, and 200 changes of role. It tells the others the last 50.
 *
 * @example
 * const admin = adminHandler(await start())
 * createServer(admin).listen(8081, '127.0.0.1')
 * console.log(`http://127.0.0.1:8081/#token=${admin.token}`)
 * @example app.use('/admin', adminHandler(peer, { token })) // express
 * @example app.all('/admin/*', { bodyLimit: 2_000_000 }, adminHandler(peer, { token })) // fastify
 * @param source a peer, or the client of `start()`
 * @throws BAD_ARGUMENTS for another source, BAD_OPTIONS
 */
export function adminHandler(source: OpenedPeer | StartedClient, options: AdminOptions = {}): AdminHandler {
  if (typeof source?.health !== 'function')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'adminHandler needs the result of await start() or await Peer.open()')
  checkAdminOptions(options)
  if (isStarted(source) && remoteOf(source) !== undefined && options.identities !== undefined)
    throw new ZooKeeperError('BAD_OPTIONS', 'admin page: identities needs a peer in this process. Use VIVARIUM_AUTH')
  const own = { ...options, token: options.token ?? randomToken() }
  let service: Promise<AdminService> | undefined
  let servedPeer: OpenedPeer | undefined
  let isClosed = false

  const handle = async (request: RawRequest, response: RawResponse): Promise<void> => {
    const { incoming, outgoing, body } = takeOver(request, response)
    try {
      if (isClosed) throw new ZooKeeperError('CLOSED', 'the admin page is closed')
      // A started client may get a new peer. The service of the former one has closed with it.
      if (isStarted(source) && source.peer !== servedPeer) [service, servedPeer] = [undefined, source.peer]
      service ??= load(source, own).catch(error => {
        service = undefined
        throw error
      })
      await (await service).handle(incoming, outgoing, body)
    } catch (error) {
      if (outgoing.headersSent) return void outgoing.destroy()
      const headers = { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' }
      outgoing.writeHead(503, headers).end((error as Error).message)
    }
  }
  const close = async (): Promise<void> => {
    isClosed = true
    unlisten?.()
    // A service that failed to load has reported the error to each request, and has nothing to close.
    await (await service?.catch(() => undefined))?.close()
  }
  const stopping = isStarted(source) ? source.signal : undefined
  // An open stream would keep the application's server from closing. A session that fails to close expires.
  const unlisten = stopping && onAbort(stopping, () => void close().catch(() => undefined))
  isClosed = stopping?.aborted === true
  return Object.assign(handle, { token: own.token, close, [Symbol.asyncDispose]: close })
}

/** Throws synchronously while a started client has no peer yet, so that the next request tries again. */
function load(source: OpenedPeer | StartedClient, options: AdminOptions & { token: string }): Promise<AdminService> {
  const [peer, remote] = isStarted(source) ? [source.peer, remoteOf(source)] : [source, undefined]
  if (remote !== undefined) return import('./peer-source.ts').then(({ serveRemote }) => serveRemote(remote, options))
  if (peer !== undefined) return import('./peer-source.ts').then(({ servePeer }) => servePeer(peer, options))
  throw new ZooKeeperError('CONNECTION_LOSS', `this member has not opened yet: ${source.health().reasons.join('; ')}`)
}
