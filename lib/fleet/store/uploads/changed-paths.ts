/**
 * The paths that have changed in the leader's tree, so that an upload need not walk it.
 * The changes that it gives also apply to each later state that was captured before them.
 * Paths and captured znodes lie outside the heap, because all znodes of a tree may change between two uploads.
 */
import type { Replica } from '../../../core/replica.js'
import { PathRecords } from '../../../core/table/path-records.js'
import { ZnodeTable } from '../../../core/table/znode-table.js'
import { stored, systemZnode } from '../../../core/tree/stored-znode.js'
import { addDigests, type StateDigest } from '../../../model/tree/digest.js'
import type { Znode } from '../../../model/tree/znode.js'
import { getZxid, isAfter, later, sameZxid, setZxid, type Zxid } from '../../../model/zxid.js'

export interface TreeChanges {
  readonly zxid: Zxid
  /** Of the whole tree, without sessions. */
  readonly digest: StateDigest
  /** Undefined stands for a deleted znode. */
  readonly znodes: Iterable<readonly [path: string, znode: Znode | undefined]>
}

// The record of a path: the zxids of the states before its last and its first change, and whether the first created it.
const LAST_AFTER = 0
const FIRST_AFTER = 8
const IS_CREATED = 16
const RECORD_BYTES = 17

/** Stands for a deleted znode in a table, which keeps the identity of its ACL. */
const DELETED = { ...systemZnode('/'), acl: [] }

/** With this many more paths than the tree has, it forgets all. The next upload is then a base. */
const SURPLUS_MAX = 100_000

export class ChangedPaths {
  readonly close: () => void
  readonly #replica: Replica
  #paths = new PathRecords(RECORD_BYTES)
  /** It knows all changes after this state. Undefined until the next base, if it has forgotten some. */
  #since: Zxid | undefined
  #captured: Zxid

  /** @param changed is called inside a step of the core */
  constructor(replica: Replica, changed: () => void) {
    this.#replica = replica
    this.#since = this.#captured = replica.zxid
    this.close = replica.tree.onChange((path, isCreated) => {
      if (this.#since !== undefined) this.#note(path, isCreated)
      changed()
    })
  }

  /** False for the base of another member, which may have a znode that no capture here has seen. */
  beginsAt(base: Zxid): boolean {
    return this.#since !== undefined && sameZxid(this.#since, base)
  }

  /** @param after the state at which it begins, or a later one that was captured */
  capture(after: Zxid): TreeChanges {
    const { tree, zxid } = this.#replica
    const paths = this.#paths
    const table = new ZnodeTable()
    for (const row of paths.rows()) {
      if (isAfter(after, this.#zxidAt(row, LAST_AFTER))) continue
      const path = paths.pathAt(row)
      const znode = tree.get(path)
      if (znode === undefined && this.#isInNoUpload(row)) paths.delete(path, row)
      else table.add(path, znode === undefined ? DELETED : stored(znode, znode.acl, 0))
    }
    const znodes = { [Symbol.iterator]: () => changesIn(table) }
    this.#captured = zxid
    return { zxid, digest: { ...addDigests(tree.statDigest, tree.aclDigest), system: tree.systemDigest }, znodes }
  }

  /** Takes the whole state for a base. Do not call `capture` meanwhile. */
  async captureBase<T extends { readonly zxid: Zxid }>(take: () => Promise<T>): Promise<T> {
    this.#since ??= this.#replica.zxid
    const base = await take()
    this.#captured = later(this.#captured, base.zxid)
    return base
  }

  /** The store has a base of this zxid. */
  forgetUntil(zxid: Zxid): void {
    this.#since &&= later(this.#since, zxid)
    const paths = this.#paths
    for (const row of paths.rows())
      if (isAfter(zxid, this.#zxidAt(row, LAST_AFTER))) paths.delete(paths.pathAt(row), row)
    // An empty map would keep the memory of its index.
    if (paths.size === 0) this.#paths = new PathRecords(RECORD_BYTES)
  }

  #note(path: string, isCreated: boolean): void {
    const { tree, zxid } = this.#replica
    const paths = this.#paths
    const known = paths.find(path)
    const row = known ?? paths.add(path)
    const view = paths.viewOf(row)
    const start = paths.startOf(row)
    setZxid(view, start + LAST_AFTER, zxid)
    if (known === undefined) {
      setZxid(view, start + FIRST_AFTER, zxid)
      view.setUint8(start + IS_CREATED, Number(isCreated))
    }
    if (paths.size <= tree.size + SURPLUS_MAX) return
    this.#paths = new PathRecords(RECORD_BYTES)
    this.#since = undefined
  }

  /** Whether the znode was created after the last capture, as those of locks are. */
  #isInNoUpload(row: number): boolean {
    const isCreated = this.#paths.viewOf(row).getUint8(this.#paths.startOf(row) + IS_CREATED) === 1
    return isCreated && !isAfter(this.#captured, this.#zxidAt(row, FIRST_AFTER))
  }

  #zxidAt(row: number, field: number): Zxid {
    return getZxid(this.#paths.viewOf(row), this.#paths.startOf(row) + field)
  }
}

function* changesIn(table: ZnodeTable): Generator<readonly [string, Znode | undefined]> {
  for (const [path, znode] of table.entries()) yield [path, znode.acl === DELETED.acl ? undefined : znode]
}
