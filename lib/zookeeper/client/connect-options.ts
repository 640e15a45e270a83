/** The options of `connect`. One BAD_OPTIONS lists all validation errors, and none of them shows a secret. */

import { Chroot } from '../../client/values/chroot.js'
import { type ClientOptions, type ResolvedOptions, resolveClientOptions } from '../../client/values/client-options.js'
import type { AuthRequest } from '../../model/messages/request.js'
import { isInt32, isText } from '../../model/messages/request-check.js'
import type { SaslCredentials } from '../../platform/auth/digest-md5-client.js'
import { guardLogger, type Logger, logLevels, silentLogger } from '../../platform/logger.js'
import { parseConnectString, type Server } from './connect-string.js'

/** Keys and certificates are given as file contents. */
export interface ConnectTlsOptions {
  /** The CAs that sign the server certificates, as PEM or PKCS#12. @default the CAs that Node.js trusts */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /** The passphrase of a PKCS#12 `ca`. */
  readonly caPassphrase?: string | undefined
  /** The client's certificate as PEM. Its subject is the client's identity in the scheme `x509`. @default none */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** Key and certificate as PKCS#12, in place of `key` and `cert`. */
  readonly pfx?: Uint8Array | undefined
  /** The passphrase of `key` or `pfx`. */
  readonly passphrase?: string | undefined
  /** The name that the servers' certificates must have. @default the host in the connect string */
  readonly servername?: string | undefined
}

/** Options of `connect`. A server does not trust `identities`: authenticate with `auth`, `sasl` or `tls`. */
export interface ConnectOptions<T = Uint8Array> extends Omit<ClientOptions<T>, 'identities'> {
  /** How long `connect` tries to get its first session, in ms. @default `timeout` */
  readonly connectTimeoutMs?: number | undefined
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

export interface WireOptions {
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

type Check = readonly [fits: (value: unknown) => boolean, must: string]

const isBytes = (value: unknown): boolean => isText(value) || value instanceof Uint8Array
const isPem = (value: unknown): boolean => isBytes(value) && Buffer.from(value as string).includes('-----BEGIN ')
const fieldsOf = (value: unknown): Record<string, unknown> => (typeof value === 'object' ? Object(value) : {})
const fieldOf = (value: unknown, name: string): unknown => fieldsOf(value)[name]
const isProof = (value: unknown): boolean => isText(fieldOf(value, 'scheme')) && isBytes(fieldOf(value, 'credentials'))
const isLogin = (value: unknown): boolean => isText(fieldOf(value, 'username')) && isText(fieldOf(value, 'password'))
const isTrust = (value: unknown): boolean => [value].flat().every(each => isPem(each) || each instanceof Uint8Array)
const PEM: Check = [isPem, 'the content of a PEM file, as from readFileSync']

const checks = new Map<string, Check>([
  ['connectTimeoutMs', [value => isInt32(value) && value >= 1, 'a whole number from 1 to 2147483647']],
  ['frameBytesMax', [value => isInt32(value) && value >= 1024, 'a whole number from 1024 to 2147483647']],
  ['readOnly', [value => typeof value === 'boolean', 'true or false']],
  ['learnServers', [value => typeof value === 'boolean', 'true or false']],
  ['tls', [value => typeof value === 'boolean' || fieldsOf(value) === value, 'true, false or { ca, cert, key }']],
  ['sasl', [isLogin, '{ username, password }']],
  ['auth', [value => Array.isArray(value) && [...value].every(isProof), 'an array of { scheme, credentials }']],
  ['logger', [value => logLevels.every(level => typeof fieldsOf(value)[level] === 'function'), 'a Logger']],
  ['identities', [() => false, 'proved to a server: use auth, sasl or tls']],
])
const tlsChecks = new Map<string, Check>([
  ['ca', [isTrust, 'the content of a file, as from readFileSync']],
  ['caPassphrase', [isText, 'a string']],
  ['cert', PEM],
  ['key', PEM],
  ['pfx', [value => value instanceof Uint8Array, 'the bytes of a PKCS#12 file, as from readFileSync']],
  ['passphrase', [isText, 'a string']],
  ['servername', [value => isText(value) && value !== '', 'the name of a host']],
])

/** @throws BAD_ARGUMENTS for the connect string, BAD_OPTIONS */
export function resolveConnectOptions<T>(
  connectString: string,
  options: ConnectOptions<T>,
): { readonly client: ResolvedOptions<T>; readonly wire: WireOptions } {
  const { servers, chroot } = parseConnectString(connectString)
  const given = Object.entries(fieldsOf(options))
  const own = given.filter(([name]) => checks.has(name))
  const complaints = [...complaintsOf(own, checks), ...tlsComplaints(fieldsOf(options?.tls))]
  const others = given.length === 0 ? options : Object.fromEntries(given.filter(([name]) => !checks.has(name)))
  const client = resolveClientOptions<T>(others, complaints)
  const { tls = false, sasl, auth = [] } = options
  return {
    client: { ...client, chroot: new Chroot(chroot).toServer(client.chroot) },
    wire: {
      servers,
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

function tlsComplaints(tls: ConnectTlsOptions): string[] {
  const complaints = complaintsOf(Object.entries(tls), tlsChecks).map(complaint => `tls.${complaint}`)
  if ((tls.cert === undefined) !== (tls.key === undefined)) complaints.push('tls: cert and key need each other')
  if (tls.pfx !== undefined && tls.key !== undefined) complaints.push('tls: pfx and key exclude each other')
  return complaints
}

function complaintsOf(given: readonly [string, unknown][], known: ReadonlyMap<string, Check>): string[] {
  return given.flatMap(([name, value]) => {
    const check = known.get(name)
    if (check === undefined) return [`${name}: there is no such option`]
    return value === undefined || check[0](value) ? [] : [`${name}: must be ${check[1]}`]
  })
}
