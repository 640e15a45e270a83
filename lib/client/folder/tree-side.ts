/**
 * The tree side of a sync: reads its configuration znodes, and writes all changes of a pass in one transaction.
 *
 * - It touches only znodes that are named like a configuration file, their ancestors, and its record.
 * - Every step checks the version that was read, so no concurrent write of another client is lost.
 * - Changes that do not fit into one request are written in several, folders and new values first.
 */

import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, nameOf, parentOf } from '../../model/tree/path.ts'
import { type MultiOp, op } from '../calls/transaction.ts'
import type { Client } from '../client.ts'
import { chrootOf, internalsOf } from '../session/client-internals.ts'
import { raw } from '../values/codec.ts'
import type { Stat } from '../values/stat.ts'
import type { FileFault } from './file-fault.ts'
import { formatOf, isConfigurationFolder, jsonBy, textIn, whySkipped } from './file-formats.ts'
import { parseJson } from './strict-json.ts'
import { readSubtree } from './subtree-reads.ts'
import type { Contents, PlannedChange, SyncRecord } from './sync-plan.ts'
import { RECORD_PATHS, TreeRecord } from './tree-record.ts'

interface Found {
  readonly bytes: Uint8Array | undefined
  readonly stat: Stat
}

export interface TreeContent {
  readonly znodes: ReadonlyMap<string, Found>
  readonly contents: Contents
  readonly faults: ReadonlyMap<string, Error>
  readonly warnings: ReadonlyMap<string, FileFault | string>
}

const encoder = new TextEncoder()

export class TreeSide {
  readonly root: string
  readonly #client: Client<Uint8Array>
  /** Without the chroot, so that one transaction reaches the record too. */
  readonly #whole: Client<Uint8Array>
  readonly #chroot: string
  readonly #acl: Acl | undefined
  /** Of each request, in ms. */
  readonly #timeout: number | undefined

  // biome-ignore lint/suspicious/noExplicitAny: the codec of the client does not matter here
  constructor(client: Client<any>, root: string, acl: Acl | undefined, timeout?: number) {
    this.#client = client.withCodec(raw)
    this.#whole = (internalsOf(client).withoutChroot() as Client).withCodec(raw)
    this.#chroot = chrootOf(client)
    this.root = root
    this.#acl = acl
    this.#timeout = timeout
  }

  pathOf(name: string): string {
    return joinPath(this.root, name)
  }

  /** The name of a znode below the root. The name of the root is empty. */
  nameOf(path: string): string {
    return path.slice(this.root.length + 1)
  }

  /** The name of the file whose znode has caused an error of `write`. */
  nameIn(error: unknown): string | undefined {
    const { path = '' } = error as { path?: string }
    return path.startsWith(`${this.#chroot}${this.root}/`) ? this.nameOf(path.slice(this.#chroot.length)) : undefined
  }

  readRecord(signal: AbortSignal | undefined): Promise<TreeRecord> {
    return TreeRecord.read(this.#whole, this.#chroot + this.root, { signal, timeout: this.#timeout })
  }

  async read(signal: AbortSignal | undefined): Promise<TreeContent> {
    const znodes = new Map<string, Found>()
    const contents = new Map<string, string | undefined>()
    const faults = new Map<string, Error>()
    const warnings = new Map<string, FileFault | string>()
    const options = { signal, timeout: this.#timeout }
    for await (const { path, value, stat } of readSubtree(this.#client, this.root, options)) {
      znodes.set(path, { bytes: value, stat })
      const name = this.nameOf(path)
      if (value === undefined || stat.ephemeralOwner !== 0n || !isInConfigurationFolder(name)) continue
      if (formatOf(nameOf(`/${name}`)) === undefined) {
        const reason = value.length > 0 && name !== '' ? whySkipped(nameOf(path)) : undefined
        if (reason !== undefined) warnings.set(name, reason)
        continue
      }
      try {
        contents.set(
          name,
          jsonBy(parseJson, textIn(value), warning => warnings.set(name, warning)),
        )
      } catch (error) {
        contents.set(name, undefined)
        faults.set(name, error as Error)
      }
    }
    return { znodes, contents, faults, warnings }
  }

  /**
   * Writes the changes and the record. Rejects with BAD_VERSION, NODE_EXISTS, NO_NODE or NOT_EMPTY if either differs
   * from what was read.
   */
  async write(
    changes: readonly PlannedChange[],
    found: TreeContent,
    record: { readonly read: TreeRecord; readonly next: SyncRecord },
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const options = { signal, timeout: this.#timeout }
    let root = found.znodes.get(this.root)?.stat
    if (root === undefined) {
      if (changes.length === 0) return this.#stored(found, signal)
      await this.#client.create(this.root, undefined, { parents: true, ifMissing: true, acl: this.#acl, ...options })
      root = (await this.#client.get(this.root, options)).stat
    }
    const steps = [...this.#stepsOf(changes, found.znodes), ...record.read.stepsTo(record.next, root.czxid, this.#acl)]
    if (steps.length === 0) return this.#stored(found, signal)
    await this.#send(steps, signal).catch((cause: ZooKeeperError) => {
      if (cause.code !== 'NO_AUTH' || !cause.path?.startsWith(RECORD_PATHS)) throw cause
      const why = `a sync records its files in ${cause.path}. Let this client create znodes below /zookeeper`
      throw new ZooKeeperError('NO_AUTH', why, { cause })
    })
  }

  /** A pass without a change confirms what it has read, which the store may still lack. */
  #stored({ znodes }: TreeContent, signal: AbortSignal | undefined): Promise<void> {
    let last: bigint | undefined
    for (const { stat } of znodes.values())
      for (const zxid of [stat.mzxid, stat.pzxid]) if (last === undefined || zxid > last) last = zxid
    return internalsOf(this.#client).durability.storedWithin(last, { signal, timeout: this.#timeout })
  }

  async #send(steps: readonly MultiOp<Uint8Array>[], signal: AbortSignal | undefined): Promise<void> {
    try {
      await this.#whole.multi(steps, { signal, timeout: this.#timeout })
    } catch (error) {
      const isTogether = hasCode(error, 'DATA_TOO_LARGE') && (error as { path?: string }).path === undefined
      if (!isTogether || steps.length < 2) throw error
      const half = steps.length >> 1
      await this.#send(steps.slice(0, half), signal)
      await this.#send(steps.slice(half), signal)
    }
  }

  #stepsOf(changes: readonly PlannedChange[], znodes: ReadonlyMap<string, Found>): MultiOp<Uint8Array>[] {
    const steps: MultiOp<Uint8Array>[] = []
    const children = new Map<string, number>([[this.root, 0]])
    const isThere = (path: string): boolean => children.has(path)
    const add = (path: string): void => {
      children.set(path, 0)
      children.set(parentOf(path), (children.get(parentOf(path)) ?? 0) + 1)
    }
    for (const path of znodes.keys()) if (path !== this.root) add(path)

    const create = (path: string, data?: Uint8Array): void => {
      if (!isThere(parentOf(path))) create(parentOf(path))
      steps.push(op.create(this.#chroot + path, data, { acl: this.#acl }))
      add(path)
    }
    for (const { name, json } of changes) {
      if (json === undefined) continue
      const path = this.pathOf(name)
      const data = encoder.encode(json)
      if (isThere(path)) steps.push(op.set(this.#chroot + path, data, { version: znodes.get(path)?.stat.version }))
      else create(path, data)
    }

    // Deepest first. A znode that still has other children is kept, and only its value is cleared.
    const remove = (path: string): void => {
      const version = znodes.get(path)?.stat.version
      steps.push(op.delete(this.#chroot + path, { version }))
      children.delete(path)
      const above = parentOf(path)
      children.set(above, children.get(above)! - 1)
      const isEmptied = children.get(above) === 0 && above !== this.root && znodes.get(above)?.bytes === undefined
      if (isEmptied) remove(above)
    }
    for (const { name, json } of changes.toReversed()) {
      if (json !== undefined) continue
      const path = this.pathOf(name)
      if (children.get(path) === 0) remove(path)
      else steps.push(op.set(this.#chroot + path, undefined, { version: znodes.get(path)?.stat.version }))
    }
    return steps
  }
}

function isInConfigurationFolder(name: string): boolean {
  return name.split('/').slice(0, -1).every(isConfigurationFolder)
}
