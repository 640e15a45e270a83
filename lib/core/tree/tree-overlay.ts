/**
 * The leader's pending state: the committed tree plus every change that is proposed but not applied. Requests are
 * checked against it, so a pipelined write is checked as if it had waited for the one before.
 * - Each changed path has its newest state as a whole, not a difference.
 * - `rollback` restores exactly the state at `mark`, the parents' counters included (C9, C11).
 * - An entry is removed when the commit with *its* zxid is applied, not an earlier one of the same path.
 * ZooKeeper: PrepRequestProcessor's outstandingChangesForPath.
 */

import type { SessionId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import { type Owner, sessionOf } from '../../model/tree/znode.ts'
import { isAtMost, type Zxid } from '../../model/zxid.ts'
import type { DataTree } from './data-tree.ts'
import { Ephemerals } from './tree-contents.ts'

/** The state of a znode that checks use. */
interface NodeState {
  readonly version: number
  readonly aversion: number
  /** Stored form. */
  readonly cversion: number
  readonly childCount: number
  readonly owner: Owner | undefined
  readonly acl: Acl
  readonly mzxid: Zxid
  readonly pzxid: Zxid
  readonly dataLength: number
}

type NewState = Pick<NodeState, 'owner' | 'acl' | 'dataLength'>

interface Pending {
  /** Undefined = deleted. */
  readonly state: NodeState | undefined
  /** The last change. */
  readonly zxid: Zxid
}
interface Change {
  readonly path: string
  readonly zxid: Zxid
  /** The entry that this change replaced. */
  readonly before: Pending | undefined
}

/**
 * V8 links each outgrown table of a Map to the next. Once one is in the old generation, all later ones and their
 * entries are promoted too, until a full collection. Replacing the Map after this many commits breaks the chain.
 */
const COMMITS_A_MAP = 256

export class TreeOverlay {
  readonly #tree: DataTree
  #pending = new Map<string, Pending>()
  /** Commits since `#pending` was made. */
  #committed = 0
  /** Owners of pending znodes, so that closing a session finds ephemerals that are not applied yet. */
  readonly #owned = new Ephemerals()
  /** Every change in order; those before `#head` are committed. */
  #changes: Change[] = []
  #head = 0
  #mark: number | undefined

  constructor(tree: DataTree) {
    this.#tree = tree
  }

  /** Undefined if the znode will not exist. Costs one look-up more than the tree. */
  state(path: string): NodeState | undefined {
    const pending = this.#pending.get(path)
    if (pending !== undefined) return pending.state
    const znode = this.#tree.get(path)
    if (znode === undefined) return undefined
    return {
      version: znode.version,
      aversion: znode.aversion,
      cversion: znode.cversion,
      childCount: this.#tree.childCount(path),
      owner: znode.owner,
      acl: znode.acl,
      mzxid: znode.mzxid,
      pzxid: znode.pzxid,
      dataLength: znode.data?.length ?? 0,
    }
  }

  created(path: string, made: NewState, parentCversion: number, zxid: Zxid): void {
    const parent = this.#changed(parentOf(path), zxid)
    parent.cversion = parentCversion
    parent.childCount += 1
    parent.pzxid = zxid
    const { owner, acl, dataLength } = made
    this.#change(
      path,
      { version: 0, aversion: 0, cversion: 0, childCount: 0, owner, acl, mzxid: zxid, pzxid: zxid, dataLength },
      zxid,
    )
  }

  deleted(path: string, zxid: Zxid): void {
    const parent = this.#changed(parentOf(path), zxid)
    parent.childCount -= 1
    parent.pzxid = zxid
    this.#change(path, undefined, zxid)
  }

  dataSet(path: string, dataLength: number, version: number, zxid: Zxid): void {
    const state = this.#changed(path, zxid)
    state.version = version
    state.mzxid = zxid
    state.dataLength = dataLength
  }

  aclSet(path: string, acl: Acl, aversion: number, zxid: Zxid): void {
    const state = this.#changed(path, zxid)
    state.acl = acl
    state.aversion = aversion
  }

  /** Every ephemeral that the session will own: with those to be created, without those to be deleted. */
  ephemeralsOf(session: SessionId): string[] {
    const candidates = new Set([...this.#tree.ephemerals.of(session), ...this.#owned.of(session)])
    return [...candidates].filter(path => this.state(path)?.owner === session)
  }

  /** Begins a request, which `keep` or `rollback` ends. */
  mark(): void {
    invariant(this.#mark === undefined, 'a request is kept or rolled back before the next')
    this.#mark = this.#changes.length
  }

  keep(): void {
    this.#mark = undefined
  }

  rollback(): void {
    invariant(this.#mark !== undefined, 'rollback follows mark')
    while (this.#changes.length > this.#mark) {
      const { path, before } = this.#changes.pop() as Change
      this.#put(path, before)
    }
    this.#mark = undefined
  }

  /** Everything up to and including `zxid` is applied to the tree, so its entries are removed. */
  committed(zxid: Zxid): void {
    invariant(this.#mark === undefined, 'nothing commits within a request')
    let change = this.#changes[this.#head]
    while (change !== undefined && isAtMost(change.zxid, zxid)) {
      const newest = this.#pending.get(change.path)
      if (newest !== undefined && isAtMost(newest.zxid, zxid)) this.#put(change.path, undefined)
      this.#head += 1
      this.#committed += 1
      change = this.#changes[this.#head]
    }
    if (this.#committed > COMMITS_A_MAP + 4 * this.#pending.size) {
      this.#pending = new Map(this.#pending)
      this.#committed = 0
    }
    if (this.#head * 2 >= this.#changes.length) {
      this.#changes = this.#changes.slice(this.#head)
      this.#head = 0
    }
  }

  /** The pending states, for tests and debugging. */
  entries(): Iterable<readonly [path: string, pending: Pending]> {
    return this.#pending.entries()
  }

  /** Number of entries, the owner index included: 0 when nothing is pending. */
  get size(): number {
    return this.#pending.size + this.#owned.size
  }

  /** Makes a copy of the state pending, for the caller to fill in. A spread would leave V8's fast path. */
  #changed(path: string, zxid: Zxid): { -readonly [Field in Exclude<keyof NodeState, 'owner'>]: NodeState[Field] } {
    const state = this.state(path)
    invariant(state !== undefined, 'only an existing znode is changed')
    const { version, aversion, cversion, childCount, owner, acl, mzxid, pzxid, dataLength } = state
    const copy = { version, aversion, cversion, childCount, owner, acl, mzxid, pzxid, dataLength }
    this.#change(path, copy, zxid)
    return copy
  }

  #change(path: string, state: NodeState | undefined, zxid: Zxid): void {
    this.#changes.push({ path, zxid, before: this.#pending.get(path) })
    this.#put(path, { state, zxid })
  }

  #put(path: string, pending: Pending | undefined): void {
    const owner = sessionOf(this.#pending.get(path)?.state?.owner)
    if (owner !== undefined) this.#owned.remove(owner, path)
    if (pending === undefined) this.#pending.delete(path)
    else this.#pending.set(path, pending)
    const newOwner = sessionOf(pending?.state?.owner)
    if (newOwner !== undefined) this.#owned.add(newOwner, path)
  }
}
