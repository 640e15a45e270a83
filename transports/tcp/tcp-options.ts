/**
 * Validates the options of `tcp()`. One BAD_OPTIONS lists all errors.
 *
 * - Outside loopback a peer needs authentication, unless `insecure: true` is given.
 *   Otherwise any host could join the quorum (CVE-2018-8012).
 * - Certificates are always verified. No option turns that off.
 */
import { isIPv6 } from 'node:net'
import { resolve } from 'node:path'
import { ZooKeeperError } from '../../lib/model/errors.ts'
import { isBytes } from '../../lib/model/is-bytes.ts'
import {
  type Checks,
  isObject,
  must,
  nonEmptyString,
  optionErrors,
  throwIfAny,
  trueOrFalse,
  wholeNumber,
} from '../../lib/platform/option-checks.ts'
import { RUNTIME_METHODS } from './secret-exchange.ts'
import { SecretFile } from './secret-file.ts'
import { SECRET_BYTES_MIN, SECRETS_MAX, SharedSecret } from './shared-secret.ts'
import { isHostName, isLoopback, isWildcard, parseTcpAddress } from './tcp-address.ts'

/**
 * Mutual TLS (1.2 or newer): each side shows a certificate signed by `ca`. PEM, as text or bytes.
 *
 * - `cert` has the peer's certificate first, then its intermediate ones. `ca` has the root.
 * - A peer dials and is dialled, so it needs the usages `serverAuth` and `clientAuth`, or no `extendedKeyUsage`.
 * - Only subject alternative names count, without wildcards or reverse look-ups. Verification cannot be turned off.
 * - A peer warns at its start if its certificate has expired, or lacks a usage or its intermediate certificate.
 * - Both sides log why a certificate was refused. `status.members[].trouble` has that for each member whose host the
 *   certificate names.
 */
export interface TlsOptions {
  readonly key: string | Uint8Array
  readonly cert: string | Uint8Array
  /** The CA that signs the peers' certificates. The system's CAs are not used. */
  readonly ca: string | Uint8Array
  /**
   * Subject alternative names (DNS names or IP addresses) that are accepted from the other side.
   * @default the dialled host. A peer that dials may have any name that `ca` has signed.
   */
  readonly names?: readonly string[] | undefined
}

/**
 * Options of `tcp`.
 *
 * It takes `tls` or a secret, and not both. `secretFile` is UTF-8 or UTF-16, and space around a secret is ignored. New
 * content counts once two reads agree, so you may overwrite the file, rename another over it, or swap a link. At the
 * start, a missing or empty file is BAD_OPTIONS, and one of another form counts as one secret, with a warning. To
 * replace such a secret, put the new one and an empty line before it.
 */
export interface TcpOptions {
  /** 0 takes a free port. `address` has the actual one once the transport listens. */
  readonly port: number
  /** The interface to listen at: an IP address or a name. @default '127.0.0.1' */
  readonly host?: string | undefined
  /** Where others dial this peer, `tcp://host:port`, if that is not `host` and `port` (a wildcard host, NAT). */
  readonly advertise?: string | undefined
  /** Authenticates and encrypts links by certificates: `{ key, cert, ca, names }`, in PEM. */
  readonly tls?: TlsOptions | undefined
  /**
   * An alternative to `tls`: at least 16 random bytes (`openssl rand -base64 32`). An eavesdropper can try weak ones
   * offline. Text counts as UTF-8. The secret authenticates peers and encrypts their links.
   * A new ensemble is refused with the name of a file, a placeholder such as `${NAME}`, or repeated characters.
   * A list has one or two secrets, in any order. Two peers link if they have one in common.
   * @example secret: [newSecret, oldSecret]
   */
  readonly secret?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /**
   * In place of `secret`: a text file with one or two secrets, each on a line. The peer reads it again every second.
   * It keeps its secrets while the file is missing, empty or malformed. A pipe is read once.
   * @example secretFile: '/run/secrets/shop-peers'
   */
  readonly secretFile?: string | undefined
  /**
   * Refuses options without `tls` or a secret. With either, every link is encrypted.
   * @default false
   */
  readonly requireEncryption?: boolean | undefined
  /**
   * Allows a host outside loopback without `tls` or a secret. Any program that reaches the port can then change all
   * data.
   * @default false
   */
  readonly insecure?: boolean | undefined
}

export interface ResolvedTcpOptions {
  readonly port: number
  readonly host: string
  readonly advertise: string | undefined
  readonly tls: TlsOptions | undefined
  /** Those of `secret`, or those that `secretFile` has at the start. */
  readonly secrets: readonly SharedSecret[] | undefined
  readonly secretFile: SecretFile | undefined
  /** How this side can encrypt with a secret: a sum of the METHODS of nonce.ts. */
  readonly methods: number
}

const isHost = (value: unknown) => typeof value === 'string' && (isIPv6(value) || isHostName(value))
const bytesIn = (value: unknown) => (typeof value === 'string' || isBytes(value) ? Buffer.byteLength(value) : 0)
const areSecrets = (values: readonly unknown[]) =>
  values.length >= 1 && values.length <= SECRETS_MAX && values.every(value => bytesIn(value) >= SECRET_BYTES_MIN)

const checks: Checks<TcpOptions> = {
  port: wholeNumber({ min: 0, max: 65_535 }),
  host: must(isHost, 'an IP address or a name'),
  advertise: must(
    value => typeof value === 'string' && parseTcpAddress(value) !== undefined,
    "an address like 'tcp://10.0.0.1:2888'",
  ),
  tls: must(isObject, 'an object { key, cert, ca }'),
  secret: must(
    value => areSecrets(Array.isArray(value) ? [...value] : [value]),
    `text or bytes, at least ${SECRET_BYTES_MIN} bytes, or a list of one or two such secrets`,
  ),
  secretFile: nonEmptyString,
  requireEncryption: trueOrFalse,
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
export function resolveTcpOptions(options: TcpOptions, piped?: Uint8Array): ResolvedTcpOptions {
  if (!isObject(options)) throw new ZooKeeperError('BAD_OPTIONS', 'tcp() takes an object, e.g. { port: 2888 }')
  const { port, host = '127.0.0.1', advertise, tls, secret, secretFile, requireEncryption, insecure } = options
  // The known options are listed again, so that inherited ones are validated too.
  const given = { ...options, port, host, advertise, tls, secret, secretFile, requireEncryption, insecure }
  const errors = optionErrors(given, checks, { required: ['port'] })
  if (isObject(tls)) {
    const givenTls = { ...tls, key: tls.key, cert: tls.cert, ca: tls.ca, names: tls.names }
    errors.push(...optionErrors(givenTls, tlsChecks, { prefix: 'tls.', required: ['key', 'cert', 'ca'] }))
  }
  const hasSecret = secret !== undefined || secretFile !== undefined
  if (hasSecret && tls !== undefined) errors.push('give tls or secret, not both: tls does all that secret does')
  if (secret !== undefined && secretFile !== undefined) errors.push('give secret or secretFile, not both')
  if (requireEncryption === true && tls === undefined && !hasSecret)
    errors.push('requireEncryption needs tls, secret or secretFile')
  if (isWildcard(host) && advertise === undefined)
    errors.push(`advertise is needed with host ${host}: other peers cannot dial a wildcard`)
  if (isHost(host) && !isLoopback(host) && tls === undefined && !hasSecret && insecure !== true)
    errors.push(`host ${host} is not loopback: give tls or secret, or write insecure: true if the network is trusted`)
  throwIfAny('tcp()', errors)
  const file = secretFile === undefined ? undefined : new SecretFile(resolve(secretFile), piped)
  const secrets =
    secret === undefined ? file?.secrets : [secret].flat().map(each => new SharedSecret(Buffer.from(each)))
  return { port, host, advertise, tls, secrets, secretFile: file, methods: RUNTIME_METHODS }
}
