/**
 * Applies txns to a fuzzy snapshot, which may already reflect them or later txns.
 * - Txns are idempotent: they carry final values, so the last txn that touches a field wins.
 * - A create replaces an existing znode. All later changes of that znode are replayed afterwards.
 * - A change to a missing znode is skipped. A later txn deletes that znode.
 * So the tree is exact once the txns reach the end of the snapshot. Until then a znode may lack its parent, which
 * core/tree/data-tree.ts does not allow.
 * ZooKeeper: DataTree.processTxn.
 */
import { AclTable, Ephemerals } from '../../../core/tree/tree-contents.ts'
import type { SessionId } from '../../../model/ids.ts'
import type { CreateTxn } from '../../../model/messages/txn.ts'
import { parentOf } from '../../../model/tree/path.ts'
import { CONTAINER_SENTINEL, type LifetimeSentinel, ttlOf, ttlSentinel, type Znode } from '../../../model/tree/znode.ts'
import { keepData } from '../../../model/tree/znode-data.ts'
import { later, type Zxid } from '../../../model/zxid.ts'
import type { Change, LoggedTxn } from './logged-txn.ts'

/** The session that owns an ephemeral. ZooKeeper allows server id 255, so a session id can start like a TTL owner. */
export function owningSession({ owner }: Znode): SessionId | undefined {
  if (owner === undefined || owner === CONTAINER_SENTINEL) return undefined
  return owner === ttlSentinel(ttlOf(owner as LifetimeSentinel)) ? undefined : (owner as SessionId)
}

export class FuzzyTree {
  readonly #znodes: Map<string, Znode>
  readonly #ephemerals = new Ephemerals()
  readonly #acls = new AclTable()

  /** @param znodes is changed in place */
  constructor(znodes: Map<string, Znode>) {
    this.#znodes = znodes
    for (const [path, znode] of znodes) this.#index(path, znode)
  }

  apply({ changes, zxid, time }: LoggedTxn): void {
    for (const change of changes) this.#change(change, zxid, time)
  }

  #change(change: Change, zxid: Zxid, time: number): void {
    switch (change.kind) {
      case 'create':
        return this.#create(change, zxid, time)
      case 'delete':
        return this.#delete(change.path, zxid)
      case 'setData': {
        const { path, data, version } = change
        return this.#update(path, { data: keepData(data), version, mzxid: zxid, mtime: time })
      }
      case 'setAcl':
        return this.#update(change.path, { acl: this.#acls.intern(change.acl), aversion: change.version })
      case 'closeSession':
        for (const path of [...this.#ephemerals.of(change.session)]) this.#delete(path, zxid)
    }
  }

  #create({ path, data, acl, owner, parentCversion }: CreateTxn, zxid: Zxid, time: number): void {
    const znode: Znode = {
      data: keepData(data),
      acl: this.#acls.intern(acl),
      czxid: zxid,
      mzxid: zxid,
      pzxid: zxid,
      ctime: time,
      mtime: time,
      version: 0,
      cversion: 0,
      aversion: 0,
      owner,
    }
    this.#remove(path)
    this.#znodes.set(path, znode)
    this.#index(path, znode)
    const parent = this.#znodes.get(parentOf(path))
    if (parent !== undefined && parentCversion > parent.cversion)
      this.#update(parentOf(path), { cversion: parentCversion, pzxid: zxid })
  }

  #delete(path: string, zxid: Zxid): void {
    this.#remove(path)
    const parent = this.#znodes.get(parentOf(path))
    if (parent !== undefined) this.#update(parentOf(path), { pzxid: later(parent.pzxid, zxid) })
  }

  #update(path: string, fields: Partial<Znode>): void {
    const znode = this.#znodes.get(path)
    if (znode !== undefined) this.#znodes.set(path, { ...znode, ...fields })
  }

  #index(path: string, znode: Znode): void {
    const session = owningSession(znode)
    if (session !== undefined) this.#ephemerals.add(session, path)
  }

  #remove(path: string): void {
    const znode = this.#znodes.get(path)
    const session = znode && owningSession(znode)
    if (session !== undefined) this.#ephemerals.remove(session, path)
    this.#znodes.delete(path)
  }
}
