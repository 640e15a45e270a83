/** The flags of commands that connect to a server. Each overrides a variable. No message shows a secret. */
import { type Flag, type Flags, type FlagValues, refuse } from './command.js'
import { contentOf, linesOf } from './input.js'
import { checkedValue } from './parse.js'

export const DEFAULT_SERVER = '127.0.0.1:2181'
const DEFAULT_TIMEOUT_MS = 10_000

const file = { value: 'FILE', kind: 'file' } as const
const milliseconds = { value: 'MS', range: [1, 3_600_000] } as const

export const connectionFlags = {
  server: { short: 's', value: 'LIST', help: `HOST:PORT,…[/CHROOT] or unix:SOCKET (${DEFAULT_SERVER})` },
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

/** @example const { server, options } = connectionOf(call.flags, call.env); await connect(server, options) */
export function connectionOf(given: ConnectionFlags, env: NodeJS.ProcessEnv) {
  const flags = withVariables(given, env)
  // The command then reaches the ensemble that `start()` uses in the same environment.
  const { VIVARIUM_CONNECT } = env
  const timeout = flags.timeout ?? DEFAULT_TIMEOUT_MS
  const auth = secrets(flags, 'auth').map(text => pair('auth', text))
  const [sasl] = secrets(flags, 'sasl').map(text => pair('sasl', text))
  const options = {
    timeout,
    connectTimeoutMs: timeout,
    sessionTimeoutMs: flags['session-timeout'],
    readOnly: flags['read-only'],
    tls: tlsOf(flags),
    auth: auth.map(([scheme, credentials]) => ({ scheme, credentials })),
    sasl: sasl && { username: sasl[0], password: sasl[1] },
  }
  return { server: flags.server ?? (VIVARIUM_CONNECT || DEFAULT_SERVER), options }
}

function withVariables(given: ConnectionFlags, env: NodeJS.ProcessEnv): ConnectionFlags {
  // `--auth` also overrides VIVARIUM_AUTH_FILE, and `--auth-file` overrides VIVARIUM_AUTH. Likewise for other secrets.
  const settingOf = (name: string): string => name.replace(/-file$/, '')
  const overridden = new Set(Object.keys(given).map(settingOf))
  const found = Object.entries<Flag>(connectionFlags).flatMap(([name, flag]) => {
    const text = env[variableOf(name)]
    return !text || overridden.has(settingOf(name)) ? [] : [[name, variableValue(variableOf(name), flag, text)]]
  })
  return { ...Object.fromEntries(found), ...given }
}

function variableValue(variable: string, flag: Flag, text: string): unknown {
  if (flag.repeats) return filledLines(text)
  if (flag.value !== undefined) return checkedValue(variable, flag, text)
  checkedValue(variable, { ...flag, kind: ['1', 'true', '0', 'false'] }, text)
  return text === '1' || text === 'true'
}

function tlsOf(flags: ConnectionFlags) {
  if (!flags.tls && !Object.keys(flags).some(name => name.startsWith('tls-'))) return undefined
  if ('tls-cert' in flags !== 'tls-key' in flags) refuse('--tls-cert and --tls-key need each other')
  return {
    ca: contentOf(flags['tls-ca']),
    cert: contentOf(flags['tls-cert']),
    key: contentOf(flags['tls-key']),
    pfx: contentOf(flags['tls-pfx']),
    passphrase: secrets(flags, 'tls-passphrase')[0],
    servername: flags['tls-servername'],
  }
}

function secrets(flags: ConnectionFlags, name: 'auth' | 'sasl' | 'tls-passphrase'): string[] {
  const file = flags[`${name}-file`]
  const lines = filledLines(contentOf(file)?.toString() ?? '')
  if (file !== undefined && lines.length === 0) refuse(`--${name}-file: ${file} is empty`)
  const all = [flags[name] ?? [], lines].flat()
  return name === 'auth' || all.length <= 1 ? all : refuse(`--${name} takes one secret, and got ${all.length}`)
}

function pair(name: 'auth' | 'sasl', text: string): [string, string] {
  const colon = text.indexOf(':')
  if (colon < 1) refuse(`--${name} takes ${connectionFlags[name].value}, with a colon between them`)
  return [text.slice(0, colon), text.slice(colon + 1)]
}

function filledLines(text: string): string[] {
  return linesOf(text).filter(line => line.trim() !== '')
}
