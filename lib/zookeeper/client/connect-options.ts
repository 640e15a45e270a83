/** The options of `connect`. One BAD_OPTIONS lists all validation errors, and none of them shows a secret. */

import { Chroot } from '../../client/values/chroot.ts'
import { type ClientOptions, type ResolvedOptions, resolveClientOptions } from '../../client/values/client-options.ts'
import { isBytes } from '../../model/is-bytes.ts'
import type { AuthRequest } from '../../model/messages/request.ts'
import { isText } from '../../model/messages/request-check.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import type { TlsSource } from '../../platform/auth/client-tls.ts'
import type { SaslCredentials } from '../../platform/auth/digest-md5.ts'
import { guardLogger, type Logger, logLevels, silentLogger } from '../../platform/logger.ts'
import {
  anyValue,
  type Checks,
  isObject,
  must,
  optionErrors,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import { secretTextOf } from '../../platform/text-file.ts'
import type { Store } from '../../store/store.ts'
import { isStoreUrl, parseConnectString, type Server } from './connect-string.ts'

/**
 * Keys, certificates and passphrases are text, bytes or `{ file }`. A changed file is read again before the next
 * connection, so renewed certificates need no restart.
 *
 * If a changed file cannot be used, the previous content stays in use.
 *
 * @example { ca: { file: 'ca.crt' }, cert: { file: 'client.crt' }, key: { file: 'client.key' } }
 */
export interface ConnectTlsOptions {
  /** The CAs that sign the server certificates, as PEM or PKCS#12. @default the CAs that Node.js trusts */
  readonly ca?: TlsSource | readonly TlsSource[] | undefined
  /** The passphrase of a PKCS#12 `ca`. */
  readonly caPassphrase?: TlsSource | undefined
  /** The client's certificate as PEM. Its subject is the client's identity in the scheme `x509`. @default none */
  readonly cert?: TlsSource | undefined
  /** The private key of `cert`, as PEM. */
  readonly key?: TlsSource | undefined
  /** Key and certificate as PKCS#12, in place of `key` and `cert`. */
  readonly pfx?: Exclude<TlsSource, string> | undefined
  /** The passphrase of `key` or `pfx`. */
  readonly passphrase?: TlsSource | undefined
  /** The name that the servers' certificates must have. @default the host in the connect string */
  readonly servername?: string | undefined
}

/**
 * Options of `connect`. A server does not trust `identities`: authenticate with `auth`, `sasl` or `tls`.
 *
 * - A server that enforces authentication needs the credentials here, because `addAuth` comes too late for it. Refused
 *   ones end the client with AUTH_FAILED, and so does `sasl` at a server without SASL.
 * - With `wait: false`, the client tries the servers without a limit, also past `connectTimeoutMs`.
 * - With `tls`, the client learns only each member's `secureClientAddress`. The default of `learnServers` is cautious
 *   because, behind a tunnel or NAT, a listed address may lead to another ensemble.
 * - At a read-only server, `state$` is `suspended`, states are `stale`, and writes and `sync` reject with
 *   NOT_READ_ONLY. Each move to or from such a server begins a new session, in which waiting calls continue. A session
 *   that has asked for an ephemeral znode never moves there, so read with a second client.
 */
export interface ConnectOptions<T = Uint8Array> extends Omit<ClientOptions<T>, 'identities'> {
  /** How long `connect` tries to get its first session, in ms. @default `timeout` */
  readonly connectTimeoutMs?: number | undefined
  /** With a store: the fleet's secret, or a list of two during a change. Each has at least 16 bytes. @default none */
  readonly secret?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /** In place of `secret`: a file with one or two secrets, each on a line. It is read every second. @default none */
  readonly secretFile?: string | undefined
  /** @internal With a store: the address of the only member to use. */
  readonly member?: string | undefined
  /** Encrypts the connections and verifies the servers. @default false */
  readonly tls?: boolean | ConnectTlsOptions | undefined
  /** Authenticates every connection by SASL, with DIGEST-MD5. @default none */
  readonly sasl?: SaslCredentials | undefined
  /** Credentials that every connection sends first, as by `addAuth`. @default none */
  readonly auth?: readonly { readonly scheme: string; readonly credentials: string | Uint8Array }[] | undefined
  /** Accepts a read-only server (one without a leader) until a server with a leader is available. @default false */
  readonly readOnly?: boolean | undefined
  /**
   * Also uses the client addresses in `/zookeeper/config`, and follows their changes. The given servers stay in use.
   * @default true once that list names the server to which the client is connected
   */
  readonly learnServers?: boolean | undefined
  /** The maximum request size in bytes: the servers' `jute.maxbuffer`. @default 1_048_575 */
  readonly frameBytesMax?: number | undefined
  /** Logs established and lost connections. @default nothing is logged */
  readonly logger?: Logger | undefined
}

export interface WireOptions extends Pick<ConnectOptions, 'secret' | 'secretFile'> {
  /** Empty with a store. */
  readonly servers: readonly Server[]
  readonly connectTimeoutMs: number
  readonly tls: ConnectTlsOptions | undefined
  readonly sasl: SaslCredentials | undefined
  readonly auth: readonly AuthRequest[]
  readonly readOnly: boolean
  readonly learnServers: boolean | undefined
  readonly frameBytesMax: number
  readonly logger: Logger
}

/** The default `jute.maxbuffer`. A server closes the connection on a longer request. */
const FRAME_BYTES_MAX = 0xfffff

const isTextOrBytes = (value: unknown): boolean => isText(value) || isBytes(value)
const isPem = (value: unknown): boolean =>
  isTextOrBytes(value) && secretTextOf(Buffer.from(value as string)).includes('-----BEGIN ')
const fieldsOf = (value: unknown): Record<string, unknown> => (typeof value === 'object' ? Object(value) : {})
const fieldOf = (value: unknown, name: string): unknown => fieldsOf(value)[name]
const isProof = (value: unknown): boolean =>
  isText(fieldOf(value, 'scheme')) && isTextOrBytes(fieldOf(value, 'credentials'))
const isLogin = (value: unknown): boolean => isText(fieldOf(value, 'username')) && isText(fieldOf(value, 'password'))
const isFile = (value: unknown): boolean =>
  isText(fieldOf(value, 'file')) && fieldOf(value, 'file') !== '' && Object.keys(fieldsOf(value)).length === 1
const isStore = (value: unknown): boolean => isBytes(value) || isFile(value)
const isTrust = (value: unknown): boolean => [value].flat().every(each => isStore(each) || isPem(each))
const pem = must(value => isPem(value) || isFile(value), 'the content of a PEM file, or { file: path }')
const passphrase = must(value => isTextOrBytes(value) || isFile(value), 'text, bytes or { file: path }')

const checks: Checks = {
  connectTimeoutMs: wholeNumber({ min: 1, max: TIMER_MS_MAX }),
  frameBytesMax: wholeNumber({ min: 1024, max: 2 ** 31 - 1 }),
  // The transport checks the secrets.
  secret: anyValue,
  secretFile: anyValue,
  member: anyValue,
  readOnly: trueOrFalse,
  learnServers: trueOrFalse,
  tls: must(value => typeof value === 'boolean' || isObject(value), 'true, false or { ca, cert, key }'),
  sasl: must(isLogin, '{ username, password }'),
  auth: must(value => Array.isArray(value) && [...value].every(isProof), 'an array of { scheme, credentials }'),
  logger: must(value => logLevels.every(level => typeof fieldOf(value, level) === 'function'), 'a Logger'),
  identities: must(() => false, 'proved to a server: use auth, sasl or tls'),
}
const tlsChecks: Checks<ConnectTlsOptions> = {
  ca: must(isTrust, 'the content of a file, or { file: path }'),
  caPassphrase: passphrase,
  cert: pem,
  key: pem,
  pfx: must(isStore, 'the bytes of a PKCS#12 file, or { file: path }'),
  passphrase,
  servername: must(value => isText(value) && value !== '', 'the name of a host'),
}

export function namesStore(target: string | Store): boolean {
  return typeof target === 'string' ? isStoreUrl(target) : typeof fieldOf(target, 'read') === 'function'
}

/** @throws BAD_ARGUMENTS for the connect string, BAD_OPTIONS */
export function resolveConnectOptions<T>(
  target: string | Store,
  options: ConnectOptions<T>,
): { readonly client: ResolvedOptions<T>; readonly wire: WireOptions } {
  const hasStore = namesStore(target)
  const { servers, chroot } = hasStore ? { servers: [], chroot: '/' } : parseConnectString(target as string)
  const given = Object.entries(fieldsOf(options))
  const own = Object.fromEntries(given.filter(([name]) => Object.hasOwn(checks, name)))
  const errors = [...optionErrors(own, checks), ...tlsErrors(fieldsOf(options?.tls))]
  const hasSecret = options?.secret !== undefined || options?.secretFile !== undefined
  if (hasStore && !hasSecret) errors.push('secret or secretFile is missing: a store needs the secret of its fleet')
  if (hasSecret && !hasStore) errors.push('secret and secretFile need the URL of a store in place of the servers')
  const others =
    given.length === 0 ? options : Object.fromEntries(given.filter(([name]) => !Object.hasOwn(checks, name)))
  const client = resolveClientOptions<T>(others, errors)
  const { tls = false, sasl, auth = [] } = options
  return {
    client: { ...client, chroot: new Chroot(chroot).toServer(client.chroot) },
    wire: {
      servers,
      secret: options.secret,
      secretFile: options.secretFile,
      connectTimeoutMs: options.connectTimeoutMs ?? client.timeoutMs,
      tls: tls === true ? {} : tls || undefined,
      sasl: sasl && { username: sasl.username, password: sasl.password },
      auth: auth.map(({ scheme, credentials }) => ({ kind: 'auth', scheme, auth: Buffer.from(credentials) })),
      readOnly: options.readOnly ?? false,
      learnServers: options.learnServers,
      frameBytesMax: options.frameBytesMax ?? FRAME_BYTES_MAX,
      // There is nowhere to report an error of the logger itself.
      logger: guardLogger(options.logger ?? silentLogger, {}, () => undefined),
    },
  }
}

function tlsErrors(tls: ConnectTlsOptions): string[] {
  const errors = optionErrors(tls, tlsChecks, { prefix: 'tls.' })
  if ((tls.cert === undefined) !== (tls.key === undefined)) errors.push('tls: cert and key need each other')
  if (tls.pfx !== undefined && tls.key !== undefined) errors.push('tls: pfx and key exclude each other')
  return errors
}
