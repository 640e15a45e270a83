/**
 * The record of a sync into the tree, which the next instance takes over. docs/internals/format.md has its znodes.
 *
 * - It lies outside of the subtree, so that no reader of the configuration sees it.
 * - It holds for one life of the subtree's root. A subtree that is deleted and created again gets all files.
 */
import { type Acl, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { nameOf } from '../../model/tree/path.ts'
import { type MultiOp, op } from '../calls/transaction.ts'
import type { Client } from '../client.ts'
import type { CallOptions } from '../values/client-options.ts'
import { readSubtree } from './subtree-reads.ts'
import { digestOf, type SyncRecord } from './sync-plan.ts'

export const RECORD_PATHS = '/zookeeper/vivarium-sync-'

interface Entry {
  readonly text: string
  readonly version: number
}

export class TreeRecord {
  readonly #path: string
  readonly #znodes: ReadonlyMap<string, Entry>

  private constructor(path: string, znodes: ReadonlyMap<string, Entry>) {
    this.#path = path
    this.#znodes = znodes
  }

  /** @param whole a client without a chroot @param root the subtree, as that client names it */
  static async read(whole: Client<Uint8Array>, root: string, options: CallOptions): Promise<TreeRecord> {
    const path = RECORD_PATHS + digestOf(root)
    const znodes = new Map<string, Entry>()
    for await (const { path: at, value, stat } of readSubtree(whole, path, options))
      znodes.set(at, { text: new TextDecoder().decode(value), version: stat.version })
    return new TreeRecord(path, znodes)
  }

  /** @param czxid of the root; undefined if it is missing */
  entriesFor(czxid: bigint | undefined): SyncRecord {
    const isCurrent = czxid !== undefined && this.#znodes.get(this.#path)?.text === czxid.toString(16)
    const entries = isCurrent ? [...this.#znodes].filter(([path]) => path !== this.#path) : []
    return new Map(entries.map(([path, { text }]) => [nameOf(path), text]))
  }

  /** Each step fails if another sync was faster. A digest gets the ACL of its file, since it confirms a guess. */
  stepsTo(next: SyncRecord, czxid: bigint, acl: Acl | undefined): MultiOp<Uint8Array>[] {
    if (next.size + this.#znodes.size === 0) return []
    const wanted = new Map([[this.#path, czxid.toString(16)]])
    for (const [key, digest] of next) wanted.set(`${this.#path}/${key}`, digest)
    const writes = [...wanted].flatMap(([path, text]): MultiOp<Uint8Array>[] => {
      const [known, data] = [this.#znodes.get(path), new TextEncoder().encode(text)]
      if (known === undefined) return [op.create(path, data, { acl: path === this.#path ? OPEN_ACL_UNSAFE : acl })]
      return known.text === text ? [] : [op.set(path, data, { version: known.version })]
    })
    const stale = [...this.#znodes].filter(([path]) => !wanted.has(path))
    return [...stale.map(([path, { version }]) => op.delete(path, { version })), ...writes]
  }
}
