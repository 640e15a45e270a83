/**
 * The values of a ZooKeeper configuration file, by key. A value that makes no sense becomes a complaint.
 *
 * - A key without a value (`clientPort=`) is refused if ZooKeeper refuses it, and so is an empty `vivarium.secretFile`.
 *   For every other, the default holds.
 * - A switch is on exactly where it is on in ZooKeeper. One that looks otherwise gets a warning.
 */
import { type CfgKey, cfgKeys, namesOf, whyIgnored } from './cfg-keys.js'

/** What a reader takes these words for. ZooKeeper may understand them otherwise. */
const meant: ReadonlyMap<string, boolean> = new Map([
  ['true', true],
  ['yes', true],
  ['false', false],
  ['no', false],
])

export interface Bounds {
  readonly min: number
  readonly max: number
}

export class CfgValues {
  readonly complaints: string[] = []
  readonly warnings: string[] = []
  readonly #properties: ReadonlyMap<string, string>
  readonly #known = new Set<string>()

  constructor(properties: ReadonlyMap<string, string>) {
    this.#properties = properties
  }

  /** As the file has it: `''` for a key without a value. */
  raw(key: CfgKey): string | undefined {
    const names = namesOf(key)
    for (const name of names) this.#known.add(name)
    return names.map(name => this.#properties.get(name)).find(value => value !== undefined)
  }

  text(key: CfgKey): string | undefined {
    const value = this.raw(key)
    if (value !== '') return value
    // Without its secret, a peer would accept any other peer as a member. Without its lists, any revoked client.
    if (cfgKeys[key] === 'file' || key === 'vivarium.secretFile' || key === 'vivarium.crlFile')
      this.complaints.push(`${key} has no value; give it one, or remove the line`)
    else this.warnings.push(`${key} has no value: the default holds`)
    return undefined
  }

  /** A whole number: decimal from the file, as Java's parseInt has it; a system property may also be `0x…`. */
  number(key: CfgKey): number | undefined {
    const isFit = (number: number, text: string) =>
      Number.isSafeInteger(number) && (cfgKeys[key] !== 'file' || /^[+-]?\d+$/.test(text))
    return this.#numeric(key, isFit, 'whole number')
  }

  /** The whole number of the file, clamped to the bounds. A warning says so if it differs. */
  within(key: CfgKey, bounds: Bounds): number | undefined {
    return this.#nearest(key, this.number(key), bounds)
  }

  /** The same for a number that may have a fraction. */
  fraction(key: CfgKey, bounds: Bounds): number | undefined {
    return this.#nearest(key, this.#numeric(key, Number.isFinite, 'number'), bounds)
  }

  /**
   * The options whose declarations name a key. A key of ZooKeeper's takes the nearest value, as there. Peer.open
   * refuses a wrong value of a `vivarium.` key.
   */
  declared<Name extends string>(
    options: Readonly<Record<Name, Bounds & { readonly cfg?: CfgKey }>>,
  ): { readonly [N in Name]?: number } {
    const found: { [N in Name]?: number } = {}
    for (const name of Object.keys(options) as Name[]) {
      const { cfg, ...bounds } = options[name]
      if (cfg === undefined) continue
      const value = cfg.startsWith('vivarium.') ? this.number(cfg) : this.within(cfg, bounds)
      if (value !== undefined) found[name] = value
    }
    return found
  }

  /** On by 'true' in any case, and off by every other word: a Boolean of Java. */
  flag(key: CfgKey): boolean | undefined {
    return this.#switched(key, value => value.toLowerCase() === 'true', "only 'true' is on")
  }

  /** On by this very word, and off by every other. */
  onlyOnBy(key: CfgKey, word: string): boolean | undefined {
    return this.#switched(key, value => value === word, `only '${word}' is on`)
  }

  /** Off by this very word, and on by every other. */
  onlyOffBy(key: CfgKey, word: string): boolean | undefined {
    return this.#switched(key, value => value !== word, `only '${word}' is off`)
  }

  /** For a key that takes only 'true' and 'false'. */
  strictFlag(key: CfgKey): boolean | undefined {
    const value = this.text(key)?.toLowerCase()
    if (value === undefined) return undefined
    if (value !== 'true' && value !== 'false') this.complaints.push(`${key}=${value} is neither true nor false`)
    return value === 'true'
  }

  list(key: CfgKey): readonly string[] | undefined {
    return this.text(key)
      ?.split(',')
      .map(each => each.trim())
      .filter(each => each !== '')
  }

  /** The lines whose key begins with `prefix` and a dot, by the rest of that key. */
  *of(prefix: string): Generator<readonly [string, string]> {
    for (const [key, value] of this.#properties) {
      if (!key.startsWith(`${prefix}.`)) continue
      this.#known.add(key)
      yield [key.slice(prefix.length + 1), value]
    }
  }

  /** Keys that have no effect. */
  get unknown(): readonly string[] {
    return [...this.#properties.keys()].filter(key => !this.#known.has(key))
  }

  warnOfUnknown(): void {
    this.warnings.push(...this.unknown.map(whyIgnored))
  }

  #switched(key: CfgKey, isOn: (value: string) => boolean, rule: string): boolean | undefined {
    const value = this.text(key)
    if (value === undefined) return undefined
    const on = isOn(value)
    if (meant.get(value.toLowerCase()) !== on)
      this.warnings.push(`${key}=${value} is ${on ? 'on' : 'off'}, as in ZooKeeper: ${rule}`)
    return on
  }

  /** A minimum of 0 means none or unlimited. ZooKeeper's numbers below 0 mean the same, so they get no warning. */
  #nearest(key: CfgKey, number: number | undefined, { min, max }: Bounds): number | undefined {
    if (number === undefined) return undefined
    const nearest = Math.min(Math.max(number, min), max)
    if (nearest !== number && nearest !== 0) this.warnings.push(`${key}=${number}: it is ${nearest} here`)
    return nearest
  }

  #numeric(key: CfgKey, isFit: (number: number, text: string) => boolean, what: string): number | undefined {
    const value = this.text(key)
    if (value === undefined) return undefined
    const number = Number(value)
    if (isFit(number, value)) return number
    this.complaints.push(`${key}=${value} is no ${what}`)
    return undefined
  }
}

/** Leaves out what is undefined. */
export function given<T extends object>(values: { [K in keyof T]: T[K] | undefined }): Partial<T> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as Partial<T>
}
