/**
 * Typed access to the values of zoo.cfg. Collects errors and warnings.
 *
 * - A key without a value (`clientPort=`) is refused if ZooKeeper refuses it, and so is an empty `vivarium.secretFile`.
 *   Any other empty key keeps its default.
 * - A boolean is parsed exactly as in ZooKeeper. A value that suggests the opposite result gets a warning.
 */

import type { ServerLines } from '../../model/members/server-lines.ts'
import { defined } from '../../platform/option-checks.ts'
import { type CfgKey, cfgKeys, namesOf, whyIgnored } from './cfg-keys.ts'

/** What an operator probably means by these words. ZooKeeper may parse them differently. */
const meant = new Map(Object.entries({ true: true, yes: true, false: false, no: false }))

export interface Bounds {
  readonly min: number
  readonly max: number
}

export class CfgValues implements ServerLines {
  readonly errors: string[] = []
  readonly warnings: string[] = []
  readonly #properties: ReadonlyMap<string, string>
  readonly #known = new Set<string>()

  constructor(properties: ReadonlyMap<string, string>) {
    this.#properties = properties
  }

  /** The unparsed value: `''` for a key without a value. */
  raw(key: CfgKey): string | undefined {
    const names = namesOf(key)
    for (const name of names) this.#known.add(name)
    return names.map(name => this.#properties.get(name)).find(value => value !== undefined)
  }

  text(key: CfgKey): string | undefined {
    const value = this.raw(key)
    if (value !== '') return value
    // Without its secret, a peer would accept any peer as a member. Without its CRLs, it would accept revoked clients.
    if (cfgKeys[key] === 'file' || key === 'vivarium.secretFile' || key === 'vivarium.crlFile')
      this.errors.push(`${key} has no value; give it one, or remove the line`)
    else this.warnings.push(`${key} has no value: the default applies`)
    return undefined
  }

  /** An integer: decimal for a `file` key, as in Java's parseInt; a system property may also be `0x…`. */
  number(key: CfgKey): number | undefined {
    const isFit = (number: number, text: string) =>
      Number.isSafeInteger(number) && (cfgKeys[key] !== 'file' || /^[+-]?\d+$/.test(text))
    return this.#numeric(key, isFit, 'whole number')
  }

  /** An integer, clamped to the bounds with a warning. */
  within(key: CfgKey, bounds: Bounds): number | undefined {
    return this.#nearest(key, this.number(key), bounds)
  }

  /** The same for a number that may have a fraction. */
  fraction(key: CfgKey, bounds: Bounds): number | undefined {
    return this.#nearest(key, this.#numeric(key, Number.isFinite, 'number'), bounds)
  }

  /**
   * Reads all options whose declarations name a key. A ZooKeeper key is clamped, as in ZooKeeper. Peer.open
   * refuses an out-of-range value of a `vivarium.` key.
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

  /** Like Java's Boolean.parseBoolean: only 'true', in any letter case, is on. */
  flag(key: CfgKey): boolean | undefined {
    return this.#switched(key, value => value.toLowerCase() === 'true', "only 'true' is on")
  }

  /** On for exactly this value, otherwise off. */
  onlyOnBy(key: CfgKey, word: string): boolean | undefined {
    return this.#switched(key, value => value === word, `only '${word}' is on`)
  }

  /** Off for exactly this value, otherwise on. */
  onlyOffBy(key: CfgKey, word: string): boolean | undefined {
    return this.#switched(key, value => value !== word, `only '${word}' is off`)
  }

  /** For a key that takes only 'true' and 'false'. */
  strictFlag(key: CfgKey): boolean | undefined {
    const value = this.text(key)?.toLowerCase()
    if (value === undefined) return undefined
    if (value !== 'true' && value !== 'false') this.errors.push(`${key}=${value} is neither true nor false`)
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
    this.errors.push(`${key}=${value} is not a ${what}`)
    return undefined
  }
}

/** Drops the undefined properties. */
export function given<T extends object>(values: { [K in keyof T]: T[K] | undefined }): Partial<T> {
  return defined(values) as Partial<T>
}
