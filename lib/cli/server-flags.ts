/** The flags of commands that connect to a server. Each overrides a variable. No message shows a secret. */

import { ZooKeeperError } from '../model/errors.ts'
import { wholeNumber } from '../platform/option-checks.ts'
import { whyUnreadable } from '../platform/secret-files.ts'
import { isMisread, MISREAD } from '../platform/text-file.ts'
import { withDefaultFolder } from '../start/folder/default-folder.ts'
import { clientOptions } from '../start/remote-ensemble.ts'
import { secretOf } from '../start/secret-variables.ts'
import { type VariableName, Variables } from '../start/variables.ts'
import { isStoreUrl } from '../zookeeper/client/connect-string.ts'
import { type Connection, type Flags, type FlagValues, refuse } from './command.ts'
import { contentOf, linesOf, secretIn } from './input.ts'

export const DEFAULT_SERVER = '127.0.0.1:2181'
const DEFAULT_TIMEOUT_MS = 10_000
const MS_MAX = 3_600_000

const file = { value: 'FILE', kind: 'file' } as const
const milliseconds = { value: 'MS', range: [1, MS_MAX] } as const

export const connectionFlags = {
  server: {
    short: 's',
    value: 'LIST',
    help: `HOST:PORT,…[/CHROOT], unix:SOCKET or a store's URL (VIVARIUM_STORE, ${DEFAULT_SERVER})`,
  },
  'secret-file': { ...file, help: 'has the secret of the peers, which a store needs (or VIVARIUM_SECRET)' },
  timeout: { ...milliseconds, help: `gives up when no server answers for this time (${DEFAULT_TIMEOUT_MS})` },
  'session-timeout': { ...milliseconds, help: 'the session timeout to request (10000)' },
  'read-only': { help: 'accepts a server that has no quorum' },
  tls: { help: 'connects by TLS; every --tls-… implies it' },
  'tls-ca': { ...file, help: 'trusts these certificates (PEM)' },
  'tls-cert': { ...file, help: "the client's certificate (PEM)" },
  'tls-key': { ...file, help: "the client's private key (PEM)" },
  'tls-pfx': { ...file, help: "the client's certificate and key (PKCS#12)" },
  'tls-passphrase': { value: 'TEXT', help: 'decrypts the key or the PKCS#12 file' },
  'tls-passphrase-file': { ...file, help: 'the same from a file, which ps does not show' },
  'tls-servername': { value: 'NAME', help: "the name in the server's certificate (its host)" },
  auth: { value: 'SCHEME:PROOF', repeats: true, help: 'adds an identity, like digest:alice:secret; may be repeated' },
  'auth-file': { ...file, help: 'the same from a file, one per line' },
  sasl: { value: 'USER:PASSWORD', help: 'logs in by SASL DIGEST-MD5' },
  'sasl-file': { ...file, help: 'the same from a file' },
} as const satisfies Flags

export const jsonFlag = { json: { help: 'prints results and errors as lines of JSON' } } as const

export const serverFlags = { ...jsonFlag, ...connectionFlags } as const

/** @example variableOf('tls-ca') // 'VIVARIUM_TLS_CA' */
export function variableOf(flag: string): string {
  return `VIVARIUM_${flag.toUpperCase().replaceAll('-', '_')}`
}

type ConnectionFlags = FlagValues<typeof connectionFlags>

type SecretName = Parameters<Variables['secrets']>[0]

/** @example const { server, options } = connectionOf(call.flags, call.env); await connect(server, options) */
export function connectionOf(flags: ConnectionFlags, env: NodeJS.ProcessEnv, warn?: (message: string) => void) {
  const variables = new FlagsAndVariables(flags, env)
  const msOf = (name: VariableName) => variables.number(name, wholeNumber({ min: 1, max: MS_MAX }))
  const timeout = flags.timeout ?? msOf('VIVARIUM_TIMEOUT') ?? DEFAULT_TIMEOUT_MS
  const { tls, ...others } = clientOptions(variables)
  for (const source of variables.misread) warn?.(`${source} ${MISREAD}`)
  // A file may be a pipe, which can be read only once.
  const read = (source: { readonly file: string } | undefined) => source && contentOf(source.file)
  const server = namedServer(flags, env) ?? DEFAULT_SERVER
  const service = variables.text('VIVARIUM_SERVICE')
  const options = {
    ...others,
    ...(isStoreUrl(server) && secretOf(variables)),
    ...(service !== undefined && { service }),
    timeout,
    connectTimeoutMs: timeout,
    sessionTimeoutMs: flags['session-timeout'] ?? msOf('VIVARIUM_SESSION_TIMEOUT'),
    tls: tls ? { ...tls, ca: read(tls.ca), cert: read(tls.cert), key: read(tls.key), pfx: read(tls.pfx) } : undefined,
  }
  return { server, options }
}

interface Choice {
  readonly signal: AbortSignal
  readonly warn?: (message: string) => void
  /** Undefined for a command that has none. */
  readonly defaultServer: string | undefined
}

/** Like `connectionOf`. If nothing names a server, the variables of a member lead to its fleet. */
export async function chooseConnection(
  flags: ConnectionFlags,
  env: NodeJS.ProcessEnv,
  { signal, warn = () => undefined, defaultServer }: Choice,
): Promise<Connection> {
  const { server, options } = connectionOf(flags, env, warn)
  const variables = new FlagsAndVariables(flags, env)
  const isNamed = namedServer(flags, env) !== undefined
  const hasStore = isNamed ? isStoreUrl(server) : variables.has('VIVARIUM_STORE')
  if ('secret-file' in flags && !hasStore) refuse('--secret-file needs a store: its URL in --server, or VIVARIUM_STORE')
  if (isNamed) return { server, options }
  const hasSecret = variables.has('VIVARIUM_SECRET') || variables.has('VIVARIUM_SECRET_FILE')
  if (hasStore && !hasSecret)
    refuse('VIVARIUM_STORE needs its secret: VIVARIUM_SECRET or --secret-file. Or name a client port with --server')
  if (defaultServer !== undefined && !hasStore) {
    refuseUnlikely(defaultServer, variables)
    return { server: defaultServer, options }
  }
  if (!hasStore) refuse(`this command needs --server or VIVARIUM_CONNECT, like ${DEFAULT_SERVER}, or VIVARIUM_STORE`)
  const { localOrStore, storeConnection } = await import('./fleet-connection.ts')
  if (defaultServer === undefined) return storeConnection(variables, options)
  return localOrStore({ server: defaultServer, options }, variables, signal)
}

/** Each describes a service that has no client port unless another variable gives it one. */
const OF_SERVICE = ['VIVARIUM_JOIN', 'VIVARIUM_DATA_DIR', 'VIVARIUM_SECRET', 'VIVARIUM_SECRET_FILE'] as const
const OF_TARGET: readonly unknown[] = ['VIVARIUM_SERVER', 'VIVARIUM_CONNECT', 'VIVARIUM_STORE']

/** Refuses the default server if the variables mean another one. It may belong to any ensemble. */
function refuseUnlikely(defaultServer: string, variables: Variables): void {
  const misspelt = variables.unknown.find(({ meant }) => OF_TARGET.includes(meant))
  if (misspelt !== undefined)
    refuse(`${misspelt.name} has no effect. Write ${misspelt.meant}, or name the server with --server`)
  const port = variables.text('VIVARIUM_CLIENT_PORT')
  if (port !== undefined && !defaultServer.endsWith(`:${port}`))
    refuse(`VIVARIUM_CLIENT_PORT is not the port of ${defaultServer}. Name the server: --server 127.0.0.1:${port}`)
  const hasPort = port !== undefined || variables.has('VIVARIUM_SASL') || variables.has('VIVARIUM_SASL_FILE')
  const ofService = OF_SERVICE.find(name => variables.has(name))
  if (!hasPort && ofService !== undefined)
    refuse(
      `${ofService} is set, but no variable names a store or a client port. ` +
        `Set VIVARIUM_STORE, or name the server, as in --server ${defaultServer}`,
    )
}

/** The store of the service with these variables, whether it is a member or a client. */
export function storeIn(env: NodeJS.ProcessEnv): string | undefined {
  const named = namedServer({}, env)
  return named !== undefined && isStoreUrl(named) ? named : new Variables(withDefaultFolder(env)).text('VIVARIUM_STORE')
}

/** With VIVARIUM_CONNECT, the command reaches the ensemble that `start()` uses in the same environment. */
function namedServer({ server }: Pick<ConnectionFlags, 'server'>, env: NodeJS.ProcessEnv): string | undefined {
  const variables = new Variables(env)
  return server ?? variables.text('VIVARIUM_SERVER') ?? variables.text('VIVARIUM_CONNECT')
}

/** The variables as `start()` reads them. A flag replaces its variable, and is taken as it is. */
export class FlagsAndVariables extends Variables {
  /** The flags and variables whose secrets were read, and are not UTF-8. */
  readonly misread = new Set<string>()
  readonly #flags: ReadonlyMap<string, unknown>

  constructor(flags: object, env: NodeJS.ProcessEnv) {
    super('server' in flags || 'store' in flags ? env : withDefaultFolder(env))
    this.#flags = new Map(Object.entries(flags).map(([name, value]) => [variableOf(name), value]))
  }

  override has(name: VariableName): boolean {
    // The constructor of Variables calls this and `text` before the flags exist.
    return super.has(name) || (#flags in this && this.#flags.has(name))
  }

  override text(...[name, check]: Parameters<Variables['text']>): string | undefined {
    return #flags in this && this.#flags.has(name) ? String(this.#flags.get(name)) : super.text(name, check)
  }

  /** Either flag of a secret replaces both of its variables. The lines of a value and of a file add up. */
  override secrets(name: SecretName): string[] {
    const source = this.sourceOf(name)
    const lines = source.startsWith('--') ? this.#ofFlags(name) : this.#ofVariables(name)
    if (name === 'VIVARIUM_TLS_PASSPHRASE' && source.startsWith('--') && lines.length > 1)
      refuse(`${source} takes one secret, and got ${lines.length}`)
    if (lines.some(isMisread)) this.misread.add(source)
    return lines
  }

  override sourceOf(name: SecretName): string {
    const given = [name, `${name}_FILE`].find(each => this.#flags.has(each))
    return given === undefined ? super.sourceOf(name) : flagOf(given)
  }

  override refuse(why: string): never {
    refuse(why.replace(/VIVARIUM_\w+/g, name => (this.#flags.has(name) ? flagOf(name) : name)))
  }

  override checkOneSource(): void {}

  #ofFlags(name: SecretName): string[] {
    const file = this.#flags.get(`${name}_FILE`) as string | undefined
    const lines = file === undefined ? [] : linesOf(secretIn(file)).filter(line => line.trim() !== '')
    if (file !== undefined && lines.length === 0) refuse(`${flagOf(name)}-file: ${file} is empty`)
    return [(this.#flags.get(name) as string | readonly string[] | undefined) ?? [], lines].flat()
  }

  #ofVariables(name: SecretName): string[] {
    const file = super.text(`${name}_FILE`)
    if (file === undefined) return super.secrets(name)
    const why = whyUnreadable(file)
    if (why !== undefined) throw new ZooKeeperError('FOLDER_UNREADABLE', `${name}_FILE ${why}`)
    if (!super.has(name)) return super.secrets(name)
    return [...super.secrets(name), ...new FlagsAndVariables({}, { [`${name}_FILE`]: file }).secrets(name)]
  }
}

function flagOf(variable: string): string {
  return variable.replace('VIVARIUM_', '--').toLowerCase().replaceAll('_', '-')
}
