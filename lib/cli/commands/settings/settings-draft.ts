/**
 * The znodes that `settings set` and `unset` read, with the changes that are not written yet.
 * As in client/settings/tree-source.ts, a key lies in the JSON of the path or of a znode below it. The deepest wins.
 */
import type { ProposedZnode } from '../../../client/calls/change-check.ts'
import { changedFields } from '../../../client/calls/confirmation.ts'
import { type MultiOp, op } from '../../../client/calls/transaction.ts'
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import { lettersOf } from '../../../client/settings/environment.ts'
import { isEnvFile } from '../../../client/settings/file-znodes.ts'
import { DEPTH_MAX, fieldOf } from '../../../client/settings/merged-sources.ts'
import { jsonReading } from '../../../client/settings/readings.ts'
import { jsonOrText } from '../../../client/settings/tree-source.ts'
import { unmarkChanges } from '../../../client/values/default-marks.ts'
import { isPlainObject } from '../../../client/values/frozen.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { aclFor } from '../../../recipes/lease/protection.ts'
import { refuse } from '../../command.ts'
import { overtaken, requireUnchanged } from '../znodes/check-flag.ts'
import { withField, withoutField } from '../znodes/json-edit.ts'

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

export class SettingsDraft {
  readonly #zk: Client
  readonly #root: string
  readonly #signal: AbortSignal
  readonly #read = new Map<string, Znode>()
  /** The new text of each znode. Null deletes it. */
  readonly #texts = new Map<Znode, string | null>()
  readonly #fields = new Map<Znode, string[]>()

  constructor(zk: Client, root: string, signal: AbortSignal) {
    this.#zk = zk
    this.#root = root
    this.#signal = signal
  }

  /** It includes a key that has its value already, so that a repeated command is checked and confirmed too. */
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
      refuse(
        `${names.join('.')} lies inside a value of ${place.znode.path} that is no object. Set that value as a whole`,
      )
    return place
  }

  /** An object merges into the present one, as that of a variable does. */
  async set(names: readonly string[], value: unknown): Promise<void> {
    const { znode, field, value: old } = await this.placeOf(names)
    const isOfZnodes = field.length === 0 && znode.children.size > 0
    if (isPlainObject(value) && (isPlainObject(old) || isOfZnodes) && names.length < DEPTH_MAX) {
      for (const [name, part] of Object.entries(value)) await this.set([...names, name], part)
      return
    }
    const text = this.#textWithout(znode, variableNames(znode, field))
    // Other tools read a small znode with plain text, so it gets no quotes unless it needs them.
    const isPlain = field.length === 0 && isPlainText(value) && !text.trimStart().startsWith('"')
    const object = text.trimStart().startsWith('{') ? text : '{}'
    this.#texts.set(znode, isPlain ? value : withValue(object, field, value))
    this.#fields.set(znode, [...(this.#fields.get(znode) ?? []), ...changedFields(undefined, value, field)])
  }

  /** Removes the key from each znode that has it. Resolves with false if none has. */
  async unset(names: readonly string[]): Promise<boolean> {
    const places = (await this.#placesOf(names)).filter(
      ({ znode, field, value }) => field.length === 0 || value !== undefined || variableNames(znode, field).length > 0,
    )
    for (const { znode, field } of places) {
      if (field.length === 0) await this.#delete(znode)
      else this.#texts.set(znode, this.#textWithout(znode, [field, ...variableNames(znode, field)]))
    }
    return places.length > 0
  }

  /** In one transaction. Rejects with BAD_VERSION if a znode has changed since it was read. */
  async write(): Promise<void> {
    if (!this.hasChanges) return
    const options = { signal: this.#signal }
    for (const { path, stat } of this.#read.values()) await requireUnchanged(this.#zk, path, stat, this.#signal)
    // Children come before their parents, as a deletion needs it.
    const steps = [...this.#read.values()].toReversed().map(znode => this.#stepOf(znode))
    const root = this.#read.get(this.#root)!
    const written: Promise<unknown> = root.stat === undefined ? this.#create(root) : this.#zk.multi(steps, options)
    const conflicts = ['BAD_VERSION', 'NODE_EXISTS', 'NOT_EMPTY'] as const
    if ((await except(conflicts, written)) === undefined) throw overtaken(this.#root)
  }

  /** ZooKeeper inherits no ACL, and an open znode would show its settings to every client. */
  async #create(root: Znode): Promise<string> {
    const [zk, signal, { path }] = [this.#zk, this.#signal, root]
    const acl = await except('NO_AUTH', aclFor(zk, path, signal, undefined))
    const why = `the ACL above ${path} cannot be copied. Use an identity with ADMIN, or run create --acl first`
    if (acl === undefined) throw new ZooKeeperError('NO_AUTH', why, { path })
    return zk.create(path, Buffer.from(this.#texts.get(root)!), { signal, acl, parents: true })
  }

  #textWithout(znode: Znode, fields: readonly (readonly string[])[]): string {
    return fields.reduce((text, field) => withoutField(text, field), this.#texts.get(znode) ?? znode.before)
  }

  #stepOf(znode: Znode): MultiOp<Uint8Array> {
    const text = this.#texts.get(znode)
    const options = { version: znode.stat?.version }
    if (text === null) return op.delete(znode.path, options)
    if (text === undefined || text === znode.before) return op.check(znode.path, options)
    return op.set(znode.path, Buffer.from(text), options)
  }

  async #delete(znode: Znode): Promise<void> {
    this.#texts.set(znode, null)
    for (const name of znode.children) await this.#delete(await this.#znodeAt(joinPath(znode.path, name)))
  }

  /** From the root down. */
  async #placesOf(names: readonly string[], path = this.#root): Promise<Place[]> {
    const znode = await this.#znodeAt(path)
    const [child, rest] = firstName(names, name => znode.children.has(name))
    const below = znode.children.has(child) ? await this.#placesOf(rest, joinPath(path, child)) : []
    return [{ znode, ...fieldIn(znode.value, names) }, ...below]
  }

  async #znodeAt(path: string): Promise<Znode> {
    const known = this.#read.get(path)
    if (known !== undefined) return known
    const options = { signal: this.#signal }
    const found = await except('NO_NODE', this.#zk.get(path, { ...options, fresh: true }))
    const children = new Set(found?.stat.numChildren ? await this.#zk.getChildren(path, options) : [])
    const bytes = Buffer.from(found?.value ?? [])
    const before = bytes.toString()
    const content = jsonOrText.decode(bytes)
    const setting = 'value' in content ? content.value : bytes
    // Settings skip marked fields, but an edit must keep them for other readers.
    const value = isPlainObject(setting) ? jsonReading(before.trimStart()) : setting
    if (path === this.#root && value !== undefined && !isPlainObject(value)) {
      const advice = 'Write it as a whole with set --check, or from its file with sync --check'
      throw new ZooKeeperError('FILE_INVALID', `${path} has no JSON object. ${advice}`, { path })
    }
    const znode = { path, stat: found?.stat, children, before, value }
    this.#read.set(path, znode)
    return znode
  }
}

/** The other spellings of a field in an `.env` file, such as `TLS__PORT` for `tls.port`. */
function variableNames({ path, value }: Znode, field: readonly string[]): string[][] {
  if (!isEnvFile(path) || !isPlainObject(value)) return []
  const id = field.map(lettersOf).join('.')
  const isSame = (name: string) => name !== field[0] && name.split('__').map(lettersOf).join('.') === id
  return Object.keys(value).flatMap(name => (isSame(name) ? [[name]] : []))
}

/** The field loses a mark even if it has this value already, because settings would skip it. */
function withValue(object: string, field: readonly string[], value: unknown): string {
  const [others, edited] = [withoutField(object, field), withField(object, field, JSON.stringify(value))]
  return Buffer.from(unmarkChanges(Buffer.from(others), Buffer.from(edited))).toString()
}

function isPlainText(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && jsonReading(value) === undefined
}

function fieldIn(value: unknown, names: readonly string[]): Omit<Place, 'znode'> {
  if (names.length === 0) return { field: [], value, isBlocked: false }
  if (!isPlainObject(value)) return { field: names, value: undefined, isBlocked: value !== undefined && value !== null }
  const [name, rest] = firstName(names, each => Object.hasOwn(value, each))
  const inner = fieldIn(fieldOf(value, name), rest)
  return { ...inner, field: [name, ...inner.field] }
}

/** Splits off the first name. One that exists may have dots, as `orders.yaml` has. */
function firstName(names: readonly string[], exists: (name: string) => boolean): [string, readonly string[]] {
  const count = names.findLastIndex((_, index) => exists(names.slice(0, index + 1).join('.'))) + 1 || 1
  return [names.slice(0, count).join('.'), names.slice(count)]
}
