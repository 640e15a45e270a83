/** Damages the tree database of a running peer. Call `watchTrees` before the peer opens. */
import { join } from 'node:path'
import { CheckpointReads } from '../../../lib/host/log/checkpoint-reads.ts'
import { encodeZnode } from '../../../lib/model/codec/tree-codec.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { type Database, putSynced } from '../../../lib/storage/level/leveldb/database.ts'
import { CHECKPOINT_KEY, nodeKey } from '../../../lib/storage/level/leveldb/keys.ts'
import { Level } from '../../../lib/storage/level/leveldb/native-level.ts'
import { decodeCheckpoint } from '../../../lib/storage/level/tree/checkpoint-record.ts'
import { encodeTreeEntry } from '../../../lib/storage/level/tree/tree-entry.ts'
import { znode } from '../../../lib/testing/compliance/storage-values.ts'

/** Its parent does not exist, so the client of a backup would give up before the end. */
const PATH = '/deleted/child'

export function watchTrees() {
  const databases = new Map<string, Database>()
  const { open } = Level.prototype
  const [checkedRead, storedRead] = [CheckpointReads.prototype.readSnapshot, LevelStorage.prototype.readSnapshot]
  Level.prototype.open = function (this: Database, ...given: []) {
    databases.set(this.location, this)
    return open.apply(this, given as never)
  }
  async function put(dataDir: string, entry: Buffer): Promise<void> {
    const database = databases.get(join(dataDir, 'tree'))!
    const { generation } = decodeCheckpoint(await database.get(CHECKPOINT_KEY), 'the checkpoint')
    await putSynced(database, nodeKey(generation, PATH), entry)
  }
  return {
    /** Adds a valid entry that the tree in memory lacks, as LevelDB does when it loses a deletion. */
    reviveZnode: (dataDir: string) => put(dataDir, encodeTreeEntry('node', PATH, encodeZnode(znode(1)))),
    garbleZnode: (dataDir: string) => put(dataDir, Buffer.alloc(40, 1)),
    /** Makes all peers hand out their checkpoints unchecked. */
    skipChecks(): void {
      let stored: ReturnType<typeof storedRead>
      LevelStorage.prototype.readSnapshot = function () {
        stored = storedRead.call(this)
        return stored
      }
      CheckpointReads.prototype.readSnapshot = function () {
        void checkedRead.call(this)
        return stored
      }
    },
    restore(): void {
      Level.prototype.open = open
      CheckpointReads.prototype.readSnapshot = checkedRead
      LevelStorage.prototype.readSnapshot = storedRead
    },
  }
}
