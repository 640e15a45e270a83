/** `adminHandler`, as an application imports it. It checks the options at once. The first request loads the rest. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { OpenedPeer } from '../../host/peer.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { Identities } from '../../model/tree/acl.js'
import type { ConnectOptions } from '../../zookeeper/client/connect-options.js'
import type { AdminService } from './admin-service.js'

export interface AdminOptions {
  /** Every request for data needs it: 16 to 512 visible ASCII characters. @default a random one, in `handler.token` */
  readonly token?: string | undefined
  /** Refuses every change. @default false */
  readonly readOnly?: boolean | undefined
  /** The page reads and writes as a client with these identities. @default all rights */
  readonly identities?: Identities | undefined
  /** Also answers connections from other machines. The token travels with each request, so use TLS. @default false */
  readonly allowRemote?: boolean | undefined
  /** Host names, without ports, under which the page is opened. `localhost` and loopback addresses always count. */
  readonly hosts?: readonly string[] | undefined
  /** The client ports of the members, as for `connect`. The page then asks them too. @default only this peer */
  readonly servers?: string | undefined
  /** How to connect to `servers`. */
  readonly connectOptions?: Pick<ConnectOptions, 'tls' | 'sasl' | 'auth'> | undefined
}

/** A request of node:http or express, or of fastify. */
type Request = IncomingMessage | { readonly raw: IncomingMessage; readonly body?: unknown }
type Response = ServerResponse | { readonly raw: ServerResponse; hijack(): unknown }

export interface AdminHandler extends AsyncDisposable {
  /** Resolves when the answer has been sent or its stream has begun. Never rejects. */
  (request: Request, response: Response): Promise<void>
  /** A link to the page that ends in `#token=` and this, URL-encoded, signs in. */
  readonly token: string
  /** Ends the live streams, which keep an HTTP server from closing, and the page's session. `peer.close()` does too. */
  close(): Promise<void>
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
const isBoolean = (value: unknown) => typeof value === 'boolean'
const listOf = (fits: (item: unknown) => boolean) => (value: unknown) => Array.isArray(value) && value.every(fits)
const textLike = (pattern: RegExp) => (value: unknown) => typeof value === 'string' && pattern.test(value)
const isIdentity = (value: unknown) =>
  isObject(value) && ['scheme', 'id'].every(name => typeof Reflect.get(value, name) === 'string')

const checks = new Map<string, readonly [fits: (value: unknown) => boolean, must: string]>([
  ['token', [textLike(/^[!-~]{16,512}$/), '16 to 512 visible ASCII characters']],
  ['readOnly', [isBoolean, 'true or false']],
  ['identities', [listOf(isIdentity), 'a list of { scheme, id }']],
  ['allowRemote', [isBoolean, 'true or false']],
  ['hosts', [listOf(textLike(/^(?:[\w.-]+|\[[\da-f:.]+\])$/i)), 'a list of host names without ports']],
  ['servers', [textLike(/\S/), 'a connect string']],
  ['connectOptions', [isObject, 'an object']],
])

/** @throws BAD_OPTIONS, with all complaints in one. None shows a value, since it may be the token. */
export function checkAdminOptions(options: AdminOptions): void {
  if (!isObject(options)) throw new ZooKeeperError('BAD_OPTIONS', 'admin page: the options must be an object')
  const complaints = Object.entries(options).flatMap(([name, value]) => {
    const check = checks.get(name)
    if (check === undefined) return [`there is no option ${name}`]
    return value === undefined || check[0](value) ? [] : [`${name} must be ${check[1]}`]
  })
  if (complaints.length > 0) throw new ZooKeeperError('BAD_OPTIONS', `admin page: ${complaints.join('; ')}`)
}

/** 192 random bits. */
export function randomToken(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(24))).toString('base64url')
}

/**
 * Serves the admin page under any path prefix: members, tree, sessions, watches, locks and elections.
 * It answers only connections from this machine, and gives data only for the token. See docs/admin.md.
 *
 * @example
 * const admin = adminHandler(peer)
 * createServer(admin).listen(8081, '127.0.0.1')
 * console.log(`http://127.0.0.1:8081/#token=${admin.token}`)
 * @example app.use('/admin', adminHandler(peer, { token })) // express
 * @example app.all('/admin/*', { bodyLimit: 2_000_000 }, adminHandler(peer, { token })) // fastify
 * @throws BAD_ARGUMENTS for something that is no peer, BAD_OPTIONS
 */
export function adminHandler(peer: OpenedPeer, options: AdminOptions = {}): AdminHandler {
  if (typeof peer?.health !== 'function')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'adminHandler takes the peer that Peer.open has resolved with')
  checkAdminOptions(options)
  const own = { ...options, token: options.token ?? randomToken() }
  let service: Promise<AdminService> | undefined
  let isClosed = false

  const handle = async (request: Request, response: Response): Promise<void> => {
    if ('hijack' in response) response.hijack()
    const outgoing = 'hijack' in response ? response.raw : response
    try {
      if (isClosed) throw new ZooKeeperError('CLOSED', 'the admin page is closed')
      service ??= import('./peer-source.js').then(({ servePeer }) => servePeer(peer, own))
      const { body } = request as { readonly body?: unknown }
      await (await service).handle('raw' in request ? request.raw : request, outgoing, body)
    } catch (error) {
      if (outgoing.headersSent) return void outgoing.destroy()
      const headers = { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' }
      outgoing.writeHead(503, headers).end((error as Error).message)
    }
  }
  const close = async (): Promise<void> => {
    isClosed = true
    // A service that did not load has told each request why, and has nothing to close.
    await (await service?.catch(() => undefined))?.close()
  }
  return Object.assign(handle, { token: own.token, close, [Symbol.asyncDispose]: close })
}
