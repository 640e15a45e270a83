/** Turns the znodes of a backup or an import into the first tree of a new ensemble. */

import { Replica } from '../../core/replica.ts'
import { ZnodeTable } from '../../core/table/znode-table.ts'
import { DataTree } from '../../core/tree/data-tree.ts'
import { CONFIG_PATH } from '../../core/tree/digest.ts'
import { SharedZnodes } from '../../core/tree/shared-znodes.ts'
import { SYSTEM_PATHS, systemZnode } from '../../core/tree/stored-znode.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import { EMPTY_DIGEST } from '../../model/tree/digest.ts'
import type { HistoryImage } from '../../model/tree/history-piece.ts'
import { nameOf, parentOf } from '../../model/tree/path.ts'
import type { ImageNodes } from '../../model/tree/replica-image.ts'
import { type StoredZnode, sessionOf, type Znode } from '../../model/tree/znode.ts'
import type { Zxid } from '../../model/zxid.ts'
import { chunksOfSorted } from '../../storage/snapshot-chunks.ts'
import type { SnapshotHeader, Storage } from '../../storage/storage.ts'

/** Collects the znodes of a backup outside the heap, so that a member can restore any tree that it can hold. */
export class RestoredZnodes {
  readonly #ephemerals = new ZnodeTable()
  readonly #znodes = new SharedZnodes()
  readonly #quotaUsages: string[] = []

  get ephemerals(): Iterable<readonly [path: string, znode: Znode]> {
    return this.#ephemerals.entries()
  }

  /** The paths in which the restored tree may differ from the backup. */
  *changedPaths(): Generator<string> {
    for (const [path] of this.ephemerals) yield* [path, parentOf(path)]
    yield* [...SYSTEM_PATHS, MEMBERS_PATH]
    yield* this.#quotaUsages
  }

  set(path: string, znode: StoredZnode): void {
    if (path === MEMBERS_PATH) return
    if (sessionOf(znode.owner) !== undefined) this.#ephemerals.add(path, znode)
    else if (isQuotaUsage(path)) this.#quotaUsages.push(path)
    this.#znodes.add(path, path === CONFIG_PATH ? emptyConfig(znode) : znode)
  }

  /** The snapshot that `withoutEphemerals` and `prepareTree` give for a Map. Call it once. */
  snapshotAt(at: Zxid): { readonly header: SnapshotHeader; readonly chunks: AsyncIterable<Uint8Array> } {
    const replica = replicaAt(at, this.#znodes)
    const { tree, zxid, time } = replica
    for (const [path] of this.ephemerals) tree.delete(path, at)
    for (const usage of this.#quotaUsages) tree.quotas.created(usage, 0)
    // The heap may have no room for the ACLs and long data of two trees.
    const chunks = chunksOfSorted(tree.freeze().drain(), [])
    return { header: { zxid, time, digest: replica.digest }, chunks }
  }
}

/** Deletes the ephemeral znodes, as if their sessions had ended at that zxid. */
export function withoutEphemerals(znodes: ReadonlyMap<string, Znode>, at: Zxid): Map<string, Znode> {
  const tree = new DataTree(znodes)
  const ephemerals = [...tree.ephemerals.owners()].flatMap(owner => [...tree.ephemerals.of(owner)])
  for (const path of ephemerals) tree.delete(path, at)
  return new Map(tree.entries())
}

/** Removes the member list from `znodes` and recounts their quotas. Returns the header of their snapshot. */
export function prepareTree(znodes: Map<string, Znode>, at: Zxid): SnapshotHeader {
  forgetMembers(znodes)
  const replica = replicaAt(at, znodes)
  // The source's quota usage is fuzzy and includes ephemerals. Reporting the znode as created forces a recount.
  for (const usage of [...znodes.keys()].filter(isQuotaUsage)) {
    replica.tree.quotas.created(usage, 0)
    znodes.set(usage, replica.tree.get(usage)!)
  }
  return { zxid: at, time: replica.time, digest: replica.digest }
}

/** The time stays 0, so a wrong clock at the source cannot affect later txns. */
function replicaAt(zxid: Zxid, nodes: ImageNodes): Replica {
  return Replica.from({ zxid, time: 0, digest: EMPTY_DIGEST, nodes, sessions: [] })
}

/** Installs a tree like a snapshot from a leader: it is read back and verified before it takes effect. */
export async function installTree(
  storage: Storage,
  header: SnapshotHeader,
  chunks: AsyncIterable<Uint8Array>,
  history?: HistoryImage,
): Promise<void> {
  const installer = await storage.installSnapshot(header)
  for await (const chunk of chunks) await installer.write(chunk)
  await installer.finish(history)
}

/** Removes the old member list. The ACL of `/zookeeper/config` stays, since it controls reconfiguration. */
export function forgetMembers(znodes: Map<string, Znode>): void {
  const config = znodes.get(CONFIG_PATH)
  if (config !== undefined) znodes.set(CONFIG_PATH, emptyConfig(config))
  znodes.delete(MEMBERS_PATH)
}

function emptyConfig({ acl, aversion }: Znode): StoredZnode {
  return { ...systemZnode(CONFIG_PATH), acl, aversion }
}

/** The servers maintain the data of such a znode. */
export function isQuotaUsage(path: string): boolean {
  return path.startsWith('/zookeeper/quota/') && nameOf(path) === 'zookeeper_stats'
}
