/** The state of a mirror at one moment. It never changes, and shares its values with the mirror. */
import { ZooKeeperError } from '../../model/errors.ts'
import type { MirroredZnode } from './mirror-copy.ts'
import type { MapSnapshot } from './versioned-map.ts'

/** @internal The last change of a mirror. */
export interface MirrorChange {
  readonly number: number
  /** Undefined if the subtree was loaded. */
  readonly names?: ReadonlySet<string> | undefined
}

/**
 * An immutable map from name to value. Entries are sorted by name and exclude the root znode, which is `get('')`.
 *
 * @example
 * const flags = config.snapshot()
 * for (const [name, value] of flags) await render(name, value)   // all of one moment
 */
export class MirrorSnapshot<T> implements ReadonlyMap<string, T | undefined> {
  /** The last transaction that it contains. */
  readonly zxid: bigint
  readonly #znodes: MapSnapshot<MirroredZnode<T>>
  readonly #change: MirrorChange
  readonly #throwsInvalid: boolean
  #entries: readonly (readonly [string, MirroredZnode<T>])[] | undefined

  /** @internal Snapshots come from `mirror.snapshot()`. */
  constructor(zxid: bigint, znodes: MapSnapshot<MirroredZnode<T>>, change: MirrorChange, throwsInvalid = false) {
    this.#throwsInvalid = throwsInvalid
    this.zxid = zxid
    this.#znodes = znodes
    this.#change = change
  }

  /** @internal The names that differ from an earlier snapshot. Undefined if they are more than one change apart. */
  changedSince(former: MirrorSnapshot<T>): ReadonlySet<string> | undefined {
    return this.#change.number === former.#change.number + 1 ? this.#change.names : undefined
  }

  get size(): number {
    return this.#znodes.size - (this.has('') ? 1 : 0)
  }

  /** The value of a znode, undefined if there is none. Throws as `Mirror.get` does. @example flags.get('dark') */
  get(name: string): T | undefined {
    const znode = this.#znodes.get(name)
    return this.#throwsInvalid ? validValue(znode) : znode?.value
  }

  /** Whether the znode exists, with or without a value. @example flags.has('dark') */
  has(name: string): boolean {
    return this.#znodes.get(name) !== undefined
  }

  /** The value, the Stat, and why the data are invalid if they are. @example flags.znode('dark')?.stat.mtime */
  znode(name: string): MirroredZnode<T> | undefined {
    return this.#znodes.get(name)
  }

  *entries(): Generator<[string, T | undefined], undefined> {
    for (const [name, { value }] of this.#below()) yield [name, value]
  }

  *keys(): Generator<string, undefined> {
    for (const [name] of this.#below()) yield name
  }

  *values(): Generator<T | undefined, undefined> {
    for (const [, { value }] of this.#below()) yield value
  }

  forEach(callback: (value: T | undefined, name: string, snapshot: this) => void, thisArg?: unknown): void {
    for (const [name, { value }] of this.#below()) callback.call(thisArg, value, name, this)
  }

  [Symbol.iterator](): Generator<[string, T | undefined], undefined> {
    return this.entries()
  }

  /** The entries as an object, for `JSON.stringify`. @example response.json(flags.snapshot()) */
  toJSON(): Record<string, T | undefined> {
    return Object.fromEntries(this)
  }

  /** All entries except the root, whose name sorts first. */
  #below(): readonly (readonly [string, MirroredZnode<T>])[] {
    if (this.#entries === undefined) {
      const all = this.#znodes.entries()
      this.#entries = all[0]?.[0] === '' ? all.slice(1) : all
    }
    return this.#entries
  }
}

/** Throws for a znode that has never had a valid value. */
export function validValue<T>(znode: MirroredZnode<T> | undefined): T | undefined {
  if (znode?.invalid !== undefined && znode.value === undefined) throw unreadable(znode.invalid)
  return znode?.value
}

/** The error of a read with `onInvalid: 'throw'`. It is a copy, so that its stack names the reader. */
export function unreadable({ code, reason, path, issues, cause }: ZooKeeperError): ZooKeeperError {
  return new ZooKeeperError(code, reason, { path, issues, cause })
}
