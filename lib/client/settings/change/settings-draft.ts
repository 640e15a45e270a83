/**
 * The znodes that a change of settings reads, with the changes that are not written yet.
 * As in tree-source.ts, a key lies in the JSON of the path or of a znode below it. The deepest wins.
 * The znodes of one depth are read in one round trip.
 */
import { ZooKeeperError } from '../../../model/errors.ts'
import type { Acl } from '../../../model/tree/acl.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { overtaken, type ProposedZnode } from '../../calls/change-check.ts'
import { changedFields } from '../../calls/confirmation.ts'
import type { TransactionView } from '../../calls/transaction-view.ts'
import type { Client } from '../../client.ts'
import { except } from '../../session/reply-error.ts'
import { badArguments } from '../../values/client-options.ts'
import { hasMarks, unmarkChanges } from '../../values/default-marks.ts'
import { isPlainObject } from '../../values/frozen.ts'
import { aclOfNearest } from '../../values/inherited-acl.ts'
import type { Stat } from '../../values/stat.ts'
import { startsWith } from '../declared-keys.ts'
import { lettersOf } from '../environment.ts'
import { isEnvFile } from '../file-znodes.ts'
import { DEPTH_MAX, fieldOf, valueAt } from '../merged-sources.ts'
import { jsonReading } from '../readings.ts'
import { jsonOrText } from '../tree-source.ts'
import { withFields, withoutFields } from './json-edit.ts'

interface Znode {
  readonly path: string
  /** Undefined if it does not exist. */
  readonly stat: Stat | undefined
  readonly children: ReadonlySet<string>
  /** Its text as it was read, with any byte order mark. */
  readonly before: string
  /** Undefined without data. */
  readonly value: unknown
}

/** Where a key may be. */
interface Place {
  readonly znode: Znode
  /** Empty for the whole znode. */
  readonly field: readonly string[]
  readonly value: unknown
  /** A value on the way to the field is no object. */
  readonly isBlocked: boolean
}

type Placed = Omit<Place, 'isBlocked'>

interface DraftOptions {
  /** Two names never stand for one with a dot, such as `orders.yaml`. @default false */
  readonly isExact?: boolean
  /** A small znode gets JSON, and no plain text. @default false */
  readonly isJsonOnly?: boolean
}

interface Named {
  readonly names: readonly string[]
}

export interface Valued extends Named {
  readonly value: unknown
}

export class SettingsDraft {
  readonly zk: Client
  readonly path: string
  readonly signal: AbortSignal
  /** Whether the write has left, so that an error may have the outcome `unknown`. */
  isSent = false
  readonly #options: DraftOptions
  /** Parents come before their children. */
  readonly #read = new Map<string, Promise<Znode>>()
  /** The new text of each znode. Null deletes it. */
  readonly #texts = new Map<Znode, string | null>()
  readonly #fields = new Map<Znode, string[]>()

  constructor(zk: Client, path: string, signal: AbortSignal, options: DraftOptions = {}) {
    this.zk = zk
    this.path = path
    this.signal = signal
    this.#options = options
  }

  /** A draft that has read nothing yet. */
  anew(): SettingsDraft {
    return new SettingsDraft(this.zk, this.path, this.signal, this.#options)
  }

  /** It includes a key that has its value already, so that a repeated change is checked and confirmed too. */
  get znodes(): ProposedZnode[] {
    return [...this.#texts].map(([znode, text]) => ({
      path: znode.path,
      data: text === null ? null : Buffer.from(text),
      fields: this.#fields.get(znode) ?? [],
    }))
  }

  get hasChanges(): boolean {
    return [...this.#texts].some(([{ before }, text]) => text !== before)
  }

  /** The place that gives the key its value, or else the deepest one. */
  async placeOf(names: readonly string[]): Promise<Place> {
    const places = await this.#placesOf(names)
    const place = places.findLast(({ value, isBlocked }) => value !== undefined || isBlocked) ?? places.at(-1)!
    if (place.isBlocked)
      throw badArguments(
        `${names.join('.')} lies inside a value of ${place.znode.path} that is no object. Set that value as a whole`,
      )
    return place
  }

  /**
   * `deciding`: the znode that gives a key its value, and those below it on the way to the key or inside the key.
   * `ends`: those of them of which a further child would concern the key.
   */
  async statsOf(names: readonly string[]): Promise<Record<'deciding' | 'ends', (Stat | undefined)[]>> {
    const places = await this.#placesOf(names)
    const { znode, field } = places.at(-1)!
    const ends = field.length === 0 ? await this.allStats(znode.path) : [znode.stat]
    const giving = places.findLastIndex(({ value }) => value !== undefined)
    return { deciding: [...places.slice(Math.max(giving, 0)).map(each => each.znode.stat), ...ends], ends }
  }

  /** Those of the znodes that it sets or deletes. */
  get editedStats(): (Stat | undefined)[] {
    return Array.from(this.#texts.keys(), ({ stat }) => stat)
  }

  /** Reads all znodes at and below `path`. */
  async allStats(path = this.path): Promise<Stat[]> {
    const { stat, children } = await this.#znodeAt(path)
    const below = await Promise.all(Array.from(children, name => this.allStats(joinPath(path, name))))
    return stat === undefined ? [] : [stat, ...below.flat()]
  }

  /**
   * Call it once. An object merges into the present one, as that of a variable does.
   * @param replaced these lose the keys that their values lack. The others stay in their znodes, under their ACLs.
   */
  async set(values: readonly Valued[], replaced: readonly Valued[] = []): Promise<void> {
    const surplus = (await Promise.all(replaced.map(({ names, value }) => this.#surplus(names, value)))).flat()
    await this.unset(surplus)
    const isReplaced = (names: readonly string[]) => replaced.some(each => startsWith(names, each.names))
    const placed = (await Promise.all(values.map(({ names, value }) => this.#placed(names, value, isReplaced)))).flat()
    for (const [znode, edits] of Map.groupBy(placed, each => each.znode)) {
      const text = withoutFields(
        this.#texts.get(znode) ?? znode.before,
        edits.flatMap(({ field }) => variableNames(znode, field)),
      )
      const { field, value } = edits[0]!
      // Other tools read a small znode with plain text, so it gets no quotes unless it needs them.
      const mayBePlain = field.length === 0 && !this.#options.isJsonOnly && !text.trimStart().startsWith('"')
      const object = text.trimStart().startsWith('{') ? text : '{}'
      this.#texts.set(znode, mayBePlain && isPlainText(value) ? value : withValues(object, edits))
      this.#fields.set(
        znode,
        edits.flatMap(({ value, field }) =>
          isEmpty(value) ? field.join('.') : changedFields(undefined, value, field),
        ),
      )
    }
  }

  /** Call it once. Removes the keys from each znode that has them. Resolves with those that none has. */
  async unset<Key extends Named>(keys: readonly Key[]): Promise<Key[]> {
    const found = await Promise.all(keys.map(async ({ names }) => (await this.#placesOf(names)).filter(hasKey)))
    const { whole = [], inside = [] } = Object.groupBy(found.flat(), ({ field }) => (field.length ? 'inside' : 'whole'))
    for (const [znode, places] of Map.groupBy(inside, each => each.znode)) {
      const fields = places.flatMap(({ field }) => [field, ...variableNames(znode, field)])
      this.#texts.set(znode, withoutFields(znode.before, fields))
    }
    await Promise.all(whole.map(({ znode }) => this.#delete(znode)))
    return keys.filter((_, index) => found[index]!.length === 0)
  }

  /**
   * Removes these sections where they are `{}`, in the given order. A znode only loses its data, and so keeps its ACL.
   * Resolves with a function that undoes it.
   */
  async removeEmpty(sections: readonly (readonly string[])[]): Promise<() => void> {
    const before = [...this.#texts]
    for (const { znode, field } of (await Promise.all(sections.map(names => this.#placesOf(names)))).flat()) {
      const text = this.#texts.has(znode) ? this.#texts.get(znode) : znode.before
      if (!text || !isEmpty(valueAt(jsonReading(text.trimStart()), field))) continue
      this.#texts.set(znode, field.length === 0 ? '' : withoutFields(text, [field]))
    }
    return () => {
      this.#texts.clear()
      for (const [znode, text] of before) this.#texts.set(znode, text)
    }
  }

  /** In one transaction. Rejects with BAD_VERSION if a znode or its list of children has changed since it was read. */
  async write(): Promise<void> {
    if (!this.hasChanges) return
    const { zk, signal } = this
    const read = await Promise.all(this.#read.values())
    const root = read[0]!
    const acl = root.stat === undefined ? await this.#aclOfRoot() : undefined
    // Children come before their parents, as a deletion needs it.
    const steps = (view: TransactionView<Uint8Array>) => read.toReversed().map(znode => this.#addSteps(view, znode))
    this.isSent = true
    const written: Promise<unknown> =
      acl === undefined
        ? zk.transact(steps, { signal, attemptsMax: 1 })
        : zk.create(root.path, Buffer.from(this.#texts.get(root)!), { signal, acl, parents: true })
    const conflicts = ['BAD_VERSION', 'NODE_EXISTS', 'NOT_EMPTY', ...(acl ? [] : (['NO_NODE'] as const))] as const
    if ((await except(conflicts, written)) === undefined) throw overtaken(this.path)
  }

  /** ZooKeeper inherits no ACL, and an open znode would show its settings to every client. */
  async #aclOfRoot(): Promise<Acl> {
    const { zk, path, signal } = this
    const acl = await except('NO_AUTH', aclOfNearest(zk, path, signal))
    if (acl !== undefined) return acl
    const why = `the ACL above ${path} cannot be copied. Use an identity with ADMIN, or run vivarium create --acl first`
    throw new ZooKeeperError('NO_AUTH', why, { path })
  }

  async #placed(
    names: readonly string[],
    value: unknown,
    isReplaced: (names: readonly string[]) => boolean,
  ): Promise<Placed[]> {
    const { znode, field, value: old } = await this.placeOf(names)
    const isOfZnodes = field.length === 0 && znode.children.size > 0
    const merges = isPlainObject(value) && (isPlainObject(old) || isOfZnodes) && names.length < DEPTH_MAX
    // Without its `{}`, a section whose znodes are deleted would go back to its default.
    if (!merges || (isEmpty(value) && isReplaced(names))) return [{ znode, field, value }]
    const parts = Object.entries(value).map(([name, part]) => this.#placed([...names, name], part, isReplaced))
    return (await Promise.all(parts)).flat()
  }

  /** The keys inside a key that the tree has, and `value` lacks. */
  async #surplus(names: readonly string[], value: unknown): Promise<Named[]> {
    const stored = (await this.#placesOf(names)).flatMap(({ znode, field, value: old }) => [
      ...(isPlainObject(old) ? Object.keys(old) : []),
      ...(field.length === 0 ? znode.children : []),
    ])
    const inner = Array.from(new Set(stored), async name => {
      const part = valueAt(value, [name])
      return part === undefined ? [{ names: [...names, name] }] : this.#surplus([...names, name], part)
    })
    return (await Promise.all(inner)).flat()
  }

  /** Unlike a version, a zxid tells a znode from a recreated one. A new child could override a key. */
  #addSteps(view: TransactionView<Uint8Array>, znode: Znode): void {
    const { path, stat } = znode
    const { checks, requests } = view.recorded
    const text = this.#texts.get(znode)
    checks.push({ path, step: requests.unchangedStep(path, 'data', stat?.mzxid) })
    checks.push({ path, step: requests.unchangedStep(path, 'children', stat?.pzxid) })
    if (text === null) view.delete(path)
    else if (text !== undefined && text !== znode.before) view.set(path, Buffer.from(text))
  }

  async #delete(znode: Znode): Promise<void> {
    this.#texts.set(znode, null)
    const children = await Promise.all([...znode.children].map(name => this.#znodeAt(joinPath(znode.path, name))))
    await Promise.all(children.map(child => this.#delete(child)))
  }

  /** From the root down. */
  async #placesOf(names: readonly string[], path = this.path): Promise<Place[]> {
    const znode = await this.#znodeAt(path)
    const { isExact = false } = this.#options
    const [child, rest] = firstName(names, name => !isExact && znode.children.has(name))
    const below = znode.children.has(child) ? await this.#placesOf(rest, joinPath(path, child)) : []
    return [{ znode, ...fieldIn(znode.value, names, isExact) }, ...below]
  }

  #znodeAt(path: string): Promise<Znode> {
    return this.#read.getOrInsertComputed(path, () => this.#readZnode(path))
  }

  async #readZnode(path: string): Promise<Znode> {
    // The other znodes are read after the root, so they are no older.
    const options = { signal: this.signal, fresh: path === this.path }
    const [found, names] = await Promise.all([
      except('NO_NODE', this.zk.get(path, options)),
      except('NO_NODE', this.zk.getChildren(path, options)),
    ])
    const children = new Set(found && names)
    const bytes = Buffer.from(found?.value ?? [])
    const before = bytes.toString()
    const content = jsonOrText.decode(bytes)
    const setting = 'value' in content ? content.value : bytes
    // Settings skip marked fields, but an edit must keep them for other readers.
    const value = isPlainObject(setting) ? jsonReading(before.trimStart()) : setting
    if (path === this.path && value !== undefined && !isPlainObject(value)) {
      const advice = 'Write it as a whole with vivarium set --check, or from its file with sync --check'
      throw new ZooKeeperError('FILE_INVALID', `${path} has no JSON object. ${advice}`, { path })
    }
    return { path, stat: found?.stat, children, before, value }
  }
}

function isEmpty(value: unknown): boolean {
  return isPlainObject(value) && Object.keys(value).length === 0
}

function hasKey({ znode, field, value }: Place): boolean {
  return field.length === 0 || value !== undefined || variableNames(znode, field).length > 0
}

/** The other spellings of a field in an `.env` file, such as `TLS__PORT` for `tls.port`. */
function variableNames({ path, value }: Znode, field: readonly string[]): string[][] {
  if (!isEnvFile(path) || !isPlainObject(value)) return []
  const id = field.map(lettersOf).join('.')
  const isSame = (name: string) => name !== field[0] && name.split('__').map(lettersOf).join('.') === id
  return Object.keys(value).flatMap(name => (isSame(name) ? [[name]] : []))
}

/** A field loses a mark even if it has this value already, because settings would skip it. */
function withValues(object: string, edits: readonly Placed[]): string {
  const edited = withFields(
    object,
    edits.map(({ field, value }) => [field, JSON.stringify(value)]),
  )
  if (!hasMarks(Buffer.from(edited))) return edited
  const others = withoutFields(
    object,
    edits.map(({ field }) => field),
  )
  return Buffer.from(unmarkChanges(Buffer.from(others), Buffer.from(edited))).toString()
}

function isPlainText(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && jsonReading(value) === undefined
}

function fieldIn(value: unknown, names: readonly string[], isExact: boolean): Omit<Place, 'znode'> {
  if (names.length === 0) return { field: [], value, isBlocked: false }
  if (!isPlainObject(value)) return { field: names, value: undefined, isBlocked: value !== undefined && value !== null }
  const [name, rest] = firstName(names, each => !isExact && Object.hasOwn(value, each))
  const inner = fieldIn(fieldOf(value, name), rest, isExact)
  return { ...inner, field: [name, ...inner.field] }
}

/** Splits off the first name. One that exists may have dots, as `orders.yaml` has. */
function firstName(names: readonly string[], exists: (name: string) => boolean): [string, readonly string[]] {
  const count = names.findLastIndex((_, index) => exists(names.slice(0, index + 1).join('.'))) + 1 || 1
  return [names.slice(0, count).join('.'), names.slice(count)]
}
