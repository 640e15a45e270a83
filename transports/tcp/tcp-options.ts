/**
 * Validates the options of `tcp()`. One BAD_OPTIONS lists all errors.
 *
 * - Outside loopback a peer needs authentication, unless `insecure: true` is given.
 *   Otherwise any host could join the quorum (CVE-2018-8012).
 * - Certificates are always verified. No option turns that off.
 */
import { isIPv6 } from 'node:net'
import { ZooKeeperError } from '../../lib/model/errors.js'
import {
  type Checks,
  isObject,
  must,
  optionErrors,
  throwIfAny,
  trueOrFalse,
  wholeNumber,
} from '../../lib/platform/option-checks.js'
import { SECRET_BYTES_MIN, SharedSecret } from './shared-secret.js'
import { isHostName, isLoopback, isWildcard, parseTcpAddress } from './tcp-address.js'

/** Mutual TLS (1.2 or newer): each side shows a certificate signed by `ca`. PEM, as text or bytes. */
export interface TlsOptions {
  readonly key: string | Uint8Array
  readonly cert: string | Uint8Array
  /** The CA that signs the peers' certificates. The system's CAs are not used. */
  readonly ca: string | Uint8Array
  /**
   * Subject alternative names (DNS names or IP addresses) that are accepted from the other side.
   * @default the dialled host. A peer that dials may have any name that `ca` has signed.
   */
  readonly names?: readonly string[]
}

export interface TcpOptions {
  /** 0 takes a free port. `address` has the actual one once the transport listens. */
  readonly port: number
  /** The interface to listen at: an IP address or a name. @default '127.0.0.1' */
  readonly host?: string
  /** Where others dial this peer, `tcp://host:port`, if that is not `host` and `port` (a wildcard host, NAT). */
  readonly advertise?: string
  readonly tls?: TlsOptions
  /**
   * An alternative to `tls`: at least 16 random bytes (`openssl rand -base64 32`), the same at every peer. An
   * eavesdropper can try weak ones offline. Text counts as UTF-8. The secret authenticates peers and frames, and does
   * NOT encrypt.
   */
  readonly secret?: string | Uint8Array
  /**
   * Allows a host outside loopback without `tls` or `secret`. Any program that reaches the port can then change all
   * data.
   * @default false
   */
  readonly insecure?: boolean
}

export interface ResolvedTcpOptions {
  readonly port: number
  readonly host: string
  readonly advertise: string | undefined
  readonly tls: TlsOptions | undefined
  readonly secret: SharedSecret | undefined
}

const isHost = (value: unknown) => typeof value === 'string' && (isIPv6(value) || isHostName(value))
const bytesIn = (value: unknown) =>
  typeof value === 'string' || value instanceof Uint8Array ? Buffer.byteLength(value) : 0

const checks: Checks<TcpOptions> = {
  port: wholeNumber({ min: 0, max: 65_535 }),
  host: must(isHost, 'an IP address or a name'),
  advertise: must(
    value => typeof value === 'string' && parseTcpAddress(value) !== undefined,
    "an address like 'tcp://10.0.0.1:2888'",
  ),
  tls: must(isObject, 'an object { key, cert, ca }'),
  secret: must(value => bytesIn(value) >= SECRET_BYTES_MIN, `text or bytes, at least ${SECRET_BYTES_MIN} bytes`),
  insecure: trueOrFalse,
}

const pem = must(value => bytesIn(value) > 0, 'PEM text or bytes')
const tlsChecks: Checks<TlsOptions> = {
  key: pem,
  cert: pem,
  ca: pem,
  names: must(
    value => Array.isArray(value) && value.length > 0 && value.every(name => typeof name === 'string' && name !== ''),
    'a list of names, not empty',
  ),
}

/** Throws BAD_OPTIONS, which lists all invalid options. */
export function resolveTcpOptions(options: TcpOptions): ResolvedTcpOptions {
  if (!isObject(options)) throw new ZooKeeperError('BAD_OPTIONS', 'tcp() takes an object, e.g. { port: 2888 }')
  const { port, host = '127.0.0.1', advertise, tls, secret, insecure } = options
  // The known options are listed again, so that inherited ones are validated too.
  const given = { ...options, port, host, advertise, tls, secret, insecure }
  const errors = optionErrors(given, checks, { required: ['port'] })
  if (isObject(tls)) {
    const givenTls = { ...tls, key: tls.key, cert: tls.cert, ca: tls.ca, names: tls.names }
    errors.push(...optionErrors(givenTls, tlsChecks, { prefix: 'tls.', required: ['key', 'cert', 'ca'] }))
  }
  if (secret !== undefined && tls !== undefined)
    errors.push('give tls or secret, not both: tls does all that secret does')
  if (isWildcard(host) && advertise === undefined)
    errors.push(`advertise is needed with host ${host}: other peers cannot dial a wildcard`)
  if (isHost(host) && !isLoopback(host) && tls === undefined && secret === undefined && insecure !== true)
    errors.push(`host ${host} is not loopback: give tls or secret, or write insecure: true if the network is trusted`)
  throwIfAny('tcp()', errors)
  const secretBytes = typeof secret === 'string' ? Buffer.from(secret) : secret
  return { port, host, advertise, tls, secret: secretBytes && new SharedSecret(secretBytes) }
}
