/**
 * Reads the `VIVARIUM_` variables of `start`, and collects all that is wrong with them.
 *
 * - A variable without a value counts as missing.
 * - A variable that the command `vivarium` reads too has the same meaning here.
 * - No message shows a value that may be a secret.
 */
import { nearest } from '../platform/nearest.js'
import { type Check, must, throwIfAny } from '../platform/option-checks.js'
import { readSecretText } from '../platform/secret-files.js'

const PREFIX = 'VIVARIUM_'

const OF_MEMBER = [
  'VIVARIUM_JOIN',
  'VIVARIUM_SECRET',
  'VIVARIUM_SECRET_FILE',
  'VIVARIUM_ADDRESS',
  'VIVARIUM_PEER_PORT',
  'VIVARIUM_VOTERS',
  'VIVARIUM_INDEX',
  'VIVARIUM_ZONE',
  'VIVARIUM_REPLACE_AFTER_MS',
  'VIVARIUM_RECOVER',
] as const
const OF_PEER = ['VIVARIUM_DATA_DIR', 'VIVARIUM_ENSEMBLE', 'VIVARIUM_LISTEN', 'VIVARIUM_CLIENT_PORT'] as const
/** They may be set for the command alone, so they contradict nothing. */
const OF_CLIENT = [
  'VIVARIUM_CONNECT',
  'VIVARIUM_LOG_LEVEL',
  'VIVARIUM_SESSION_TIMEOUT',
  'VIVARIUM_READ_ONLY',
  'VIVARIUM_TLS',
  'VIVARIUM_TLS_CA',
  'VIVARIUM_TLS_CERT',
  'VIVARIUM_TLS_KEY',
  'VIVARIUM_TLS_PFX',
  'VIVARIUM_TLS_PASSPHRASE',
  'VIVARIUM_TLS_PASSPHRASE_FILE',
  'VIVARIUM_TLS_SERVERNAME',
  'VIVARIUM_AUTH',
  'VIVARIUM_AUTH_FILE',
  'VIVARIUM_SASL',
  'VIVARIUM_SASL_FILE',
] as const
const OF_COMMAND = [
  'VIVARIUM_SERVER',
  'VIVARIUM_TIMEOUT',
  'VIVARIUM_HISTORY',
  'VIVARIUM_ADMIN_TOKEN',
  'VIVARIUM_BACKUP_KEY',
  'VIVARIUM_BACKUP_KEY_FILE',
  'VIVARIUM_FENCE',
  'VIVARIUM_LEASE',
]

/** The variables that `start` reads. */
export const variableNames = [...OF_MEMBER, ...OF_PEER, ...OF_CLIENT] as const
const known: readonly string[] = [...variableNames, ...OF_COMMAND]

/** PM2 numbers the instances of one host in `NODE_APP_INSTANCE`. */
export type VariableName = (typeof variableNames)[number] | 'VIVARIUM_SERVER' | 'NODE_ENV' | 'NODE_APP_INSTANCE'
type SecretName = 'VIVARIUM_SECRET' | 'VIVARIUM_SASL' | 'VIVARIUM_AUTH' | 'VIVARIUM_TLS_PASSPHRASE'

export type Mode = 'lone' | 'member' | 'remote'

/** Kubernetes sets such variables in every pod, for each service whose name begins with `vivarium`. */
function isOfService(name: string, text: string): boolean {
  return /_SERVICE_(?:HOST|PORT)|_PORT_\d+_/.test(name) || (name.endsWith('_PORT') && text.startsWith('tcp://'))
}

const isSwitch = must(value => ['1', 'true', '0', 'false'].includes(value as string), '1, true, 0 or false')

export class Variables {
  readonly #values = new Map<string, string>()
  readonly #errors: string[] = []

  constructor(env: Readonly<Record<string, string | undefined>>) {
    const isRead = (name: string) => name.startsWith(PREFIX) || name === 'NODE_ENV' || name === 'NODE_APP_INSTANCE'
    for (const given of Object.keys(env).sort()) {
      // `node --env-file` takes the byte order mark of a file for a part of its first name.
      const name = given.replace(/^\ufeff/, '')
      if (!isRead(name) || this.#values.has(name)) continue
      const text = String(env[given] ?? '')
      if (text.trim() !== '' && !isOfService(name, text)) this.#values.set(name, text)
    }
  }

  get mode(): Mode {
    if (this.has('VIVARIUM_CONNECT')) return 'remote'
    return this.has('VIVARIUM_JOIN') ? 'member' : 'lone'
  }

  /** The same for all environments that describe the same client. */
  get key(): string {
    return JSON.stringify([...variableNames, 'NODE_APP_INSTANCE'].map(name => this.#values.get(name)))
  }

  /** Each unknown `VIVARIUM_` variable, with the known one that it resembles. */
  get unknown(): { readonly name: string; readonly meant: string | undefined }[] {
    const suffixOf = (name: string) => name.slice(PREFIX.length).toLowerCase()
    const names = [...this.#values.keys()].filter(name => name.startsWith(PREFIX) && !known.includes(name))
    return names.map(name => {
      const meant = nearest(suffixOf(name), known.map(suffixOf))
      return { name, meant: meant && PREFIX + meant.toUpperCase() }
    })
  }

  /** Refuses the variables that belong to another mode. */
  checkMode(): void {
    const setOf = (names: readonly VariableName[]) => names.filter(name => this.has(name)).join(', ')
    const ofPeer = setOf([...OF_MEMBER, ...OF_PEER])
    if (this.mode === 'remote' && ofPeer !== '')
      this.refuse(`VIVARIUM_CONNECT starts no peer, and cannot be used with ${ofPeer}`)
    if (this.mode === 'lone' && setOf(OF_MEMBER) !== '')
      this.refuse(`VIVARIUM_JOIN is missing: only a member takes ${setOf(OF_MEMBER)}`)
  }

  has(name: VariableName): boolean {
    return this.#values.has(name)
  }

  /** Undefined if the variable is missing or invalid, as with the following methods. */
  text(name: VariableName, check?: Check): string | undefined {
    return this.#checked(name, this.#values.get(name)?.trim(), check)
  }

  number(name: VariableName, check: Check): number | undefined {
    const text = this.text(name)
    return text === undefined ? undefined : this.#checked(name, /^\d+$/.test(text) ? Number(text) : Number.NaN, check)
  }

  isOn(name: VariableName): boolean {
    return ['1', 'true'].includes(this.text(name, isSwitch) ?? '')
  }

  /** The lines of the variable, or of the file in its `_FILE` variable. Empty lines do not count. */
  secrets(name: SecretName): string[] {
    this.checkOneSource(name)
    const text = this.#values.get(name) ?? this.#read(`${name}_FILE`) ?? ''
    return text.split(/\r?\n/).filter(line => line.trim() !== '')
  }

  checkOneSource(name: SecretName): void {
    if (this.has(name) && this.has(`${name}_FILE`)) this.refuse(`${name} and ${name}_FILE are both set: unset one`)
  }

  /** The operator of a peer's client port, or the user of a remote client. */
  login(): { readonly username: string; readonly password: string } | undefined {
    const [line, ...others] = this.secrets('VIVARIUM_SASL')
    if (line === undefined) return undefined
    const [, username, password] = /^([^:]+):(.+)$/.exec(line) ?? []
    if (username && password && others.length === 0) return { username, password }
    return void this.refuse(`${this.sourceOf('VIVARIUM_SASL')} must have one line, USER:PASSWORD`)
  }

  /** The variable from which a secret comes. */
  sourceOf(name: SecretName): string {
    return this.has(name) ? name : `${name}_FILE`
  }

  refuse(why: string): void {
    this.#errors.push(why)
  }

  /** @throws BAD_OPTIONS with all that was refused so far */
  throwIfRefused(): void {
    throwIfAny('start', this.#errors)
  }

  #checked<Value>(name: string, value: Value | undefined, check: Check | undefined): Value | undefined {
    const wrong = value === undefined ? undefined : check?.(value)
    return wrong === undefined ? value : void this.refuse(`${name} ${wrong}`)
  }

  #read(name: VariableName): string | undefined {
    const file = this.text(name)
    try {
      return file === undefined ? undefined : readSecretText(file)
    } catch (error) {
      return void this.refuse(`${name} ${(error as Error).message}`)
    }
  }
}
