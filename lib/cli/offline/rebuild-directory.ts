/**
 * Builds a data directory from another one: its checkpoint, if any, and the log after it up to a zxid.
 *
 * - The storage writes it, as if a leader had sent a snapshot and then the log. This file is independent of the format.
 * - The source databases are read from temporary copies.
 */
import { applyTxn } from '../../core/operations/apply-txn.ts'
import { Replica } from '../../core/replica.ts'
import { forgetMembers, installTree } from '../../host/backup/restored-tree.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { ReplicaImage } from '../../model/tree/replica-image.ts'
import { formatZxid, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { LevelStorage } from '../../storage/level/level-storage.ts'
import { type Database, openDatabase } from '../../storage/level/leveldb/database.ts'
import { readRun } from '../../storage/level/offline/log-examination.ts'
import type { OfflineDirectory } from '../../storage/level/offline/offline-directory.ts'
import { TreeStore } from '../../storage/level/tree/tree-store.ts'
import { chunksOf } from '../../storage/snapshot-chunks.ts'
import type { StorageIdentity } from '../../storage/storage.ts'
import type { DataSet } from './examination.ts'

const APPEND_BYTES = 256 * 1024
const APPEND_ENTRIES = 1000

/** Fills `storage`, which is new. Resolves with the identity of the new data. */
export async function build(
  storage: LevelStorage,
  taken: OfflineDirectory,
  set: DataSet,
  epochs: Epochs,
): Promise<StorageIdentity> {
  const { examinedLog, examinedTree, lastIntact } = set
  const checkpoint = 'checkpoint' in examinedTree ? examinedTree.checkpoint : undefined
  const { identity } = await storage.open()
  try {
    let after = ZERO
    if (lastIntact!.from === 'checkpoint') {
      after = checkpoint!.zxid
      if (!sameZxid(after, ZERO)) await withDatabase(taken, set.tree, tree => copyTree(tree, storage))
    }
    const generation = checkpoint?.generation ?? ('generation' in examinedLog ? examinedLog.generation : undefined)
    if (generation !== undefined && !sameZxid(after, lastIntact!.zxid)) {
      await withDatabase(taken, set.log, async log => {
        for await (const batch of batchesOf(readRun(log, generation, after, lastIntact!.zxid)))
          await storage.append(batch)
      })
    }
    await storage.saveEpochs(epochs)
  } finally {
    await storage.close()
  }
  return identity
}

async function withDatabase<T>(
  taken: OfflineDirectory,
  place: readonly string[],
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const { copy } = await taken.copyOf(...place)
  const database = await openDatabase(copy, false)
  try {
    return await work(database)
  } finally {
    await database.close()
    await taken.discard(copy)
  }
}

async function copyTree(database: Database, storage: LevelStorage): Promise<void> {
  const { header, chunks, close } = (await TreeStore.open(database)).freeze()
  try {
    await installTree(storage, header, chunks)
  } finally {
    await close()
  }
}

/** Merges log groups into larger batches, since each append is an fsync. */
async function* batchesOf(groups: AsyncIterable<readonly Proposal[]>): AsyncGenerator<readonly Proposal[]> {
  let batch: Proposal[] = []
  let bytes = 0
  for await (const group of groups) {
    batch.push(...group)
    for (const { record } of group) bytes += record?.length ?? 0
    if (bytes < APPEND_BYTES && batch.length < APPEND_ENTRIES) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

/**
 * Opens the result like a peer: verifies every checksum, the chain and the digest, and applies the whole log.
 * A dynamic configuration would make the new ensemble wait for the lost members. If there is one, a snapshot without it
 * replaces both tree and log.
 */
export async function finish(storage: LevelStorage, last: Zxid): Promise<void> {
  const { image, suffix } = await storage.open()
  try {
    const { digest } = image
    const replica = Replica.from(image)
    const whole = replica.hasDigest(digest)
    for (const proposal of suffix) applyTxn(replica, proposal)
    if (!whole || !sameZxid(replica.zxid, last)) {
      throw new ZooKeeperError(
        'INTERNAL',
        `the rebuilt data ends at ${formatZxid(replica.zxid)}, not at ${formatZxid(last)}`,
      )
    }
    if (replica.tree.has(MEMBERS_PATH)) await installWithoutMembers(storage, replica.image())
  } finally {
    await storage.close()
  }
}

function installWithoutMembers(storage: LevelStorage, image: ReplicaImage): Promise<void> {
  const nodes = new Map(image.nodes)
  forgetMembers(nodes)
  const { zxid, time, digest } = Replica.from({ ...image, nodes })
  return installTree(storage, { zxid, time, digest }, chunksOf([...nodes], [...image.sessions]))
}
