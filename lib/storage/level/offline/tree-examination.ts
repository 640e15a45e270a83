/**
 * Examines a tree database entry by entry, for `fsck` and `recover`. Unlike opening, it continues after a fault.
 * - It only reads. The caller gives it a copy, since LevelDB writes when it opens.
 * - The state is that of the checkpoint record: packs and entries of its generation, then the journal that it names.
 * - The caller computes the digest of `image` to find out whether the state is complete.
 * docs/internals/format.md "Tree store".
 */

import { decodeSnapshotChunk, type SnapshotEntryKind } from '../../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeZnode, SharedParts } from '../../../model/codec/tree-codec.ts'
import type { SessionId } from '../../../model/ids.ts'
import type { ReplicaImage } from '../../../model/tree/replica-image.ts'
import type { SessionRecord } from '../../../model/tree/session-record.ts'
import type { Znode } from '../../../model/tree/znode.ts'
import type { Database } from '../leveldb/database.ts'
import {
  CHECKPOINT_KEY,
  journalKey,
  journalRange,
  nodeKey,
  nodesOf,
  packsOf,
  pathInKey,
  sessionKey,
  sessionsOf,
  treeOutside,
} from '../leveldb/keys.ts'
import { eachEntry } from '../leveldb/sliced-reads.ts'
import { type CheckpointRecord, decodeCheckpoint } from '../tree/checkpoint-record.ts'
import { decodeTreeEntry } from '../tree/tree-entry.ts'
import { type FaultList, Faults } from './examination-faults.ts'

export interface TreeExamination {
  readonly checkpoint?: CheckpointRecord
  readonly znodes: number
  readonly sessions: number
  /** Journal chunks that the checkpoint record names and that exist. */
  readonly journalChunks: number
  /** Stale entries: of other generations, or of an interrupted checkpoint. */
  readonly leftovers: number
  readonly faults: FaultList
}

export async function examineTree(
  database: Database,
): Promise<{ examination: TreeExamination; image: ReplicaImage | undefined }> {
  const faults = new Faults()
  const nodes = new Map<string, Znode>()
  const sessions = new Map<SessionId, SessionRecord>()
  const found = { znodes: 0, sessions: 0, journalChunks: 0, leftovers: 0 }
  const checkpoint = await faults.during('the checkpoint record', async () =>
    decodeCheckpoint(await database.get(CHECKPOINT_KEY), 'the checkpoint record'),
  )
  if (checkpoint === undefined) return { examination: { ...found, faults }, image: undefined }

  const shared = new SharedParts()
  const put = (kind: SnapshotEntryKind, key: string, value: Uint8Array): void => {
    if (kind === 'node') nodes.set(key, decodeZnode(value, shared))
    else sessions.set(key as SessionId, decodeSession(value))
  }
  const { generation, number, packed } = checkpoint
  // Packs first: a single znode overrides the pack's entry for its path.
  if (packed) {
    await faults.during('the packs', async () => {
      for await (const [key, value] of eachEntry(database, packsOf(generation))) {
        faults.check(`the pack of ${JSON.stringify(pathInKey(key).toString())}`, () => {
          const entries = decodeSnapshotChunk(value)
          if (entries[0]?.key !== pathInKey(key).toString()) throw new Error('stored under the wrong key')
          for (const { kind, key: path, value: znode } of entries) {
            if (kind !== 'node' || nodes.has(path)) throw new Error(`${path} does not belong there`)
            put('node', path, znode)
          }
        })
      }
    })
  }
  const parts = [
    ['node', nodesOf(generation), nodeKey],
    ['session', sessionsOf(generation), sessionKey],
  ] as const
  for (const [kind, range, keyOf] of parts) {
    await faults.during(`the ${kind}s`, async () => {
      for await (const [key, value] of eachEntry(database, range)) {
        faults.check(nameOf(kind, key), () => {
          const entry = decodeTreeEntry(kind, value)
          if (!keyOf(generation, entry.key as string & SessionId).equals(key))
            throw new Error('stored under the wrong key')
          if (packed && kind === 'node' && entry.value.length === 0) nodes.delete(entry.key)
          else put(kind, entry.key, entry.value)
        })
      }
    })
  }
  for (let chunk = 0; chunk < checkpoint.journalChunks; chunk++) {
    await faults.during(`chunk ${chunk} of checkpoint ${number}`, async () => {
      const changes = await database.get(journalKey(number, chunk))
      if (changes === undefined) throw new Error('missing')
      for (const { kind, key, value } of decodeSnapshotChunk(changes)) {
        if (value.length > 0) put(kind, key, value)
        else if (kind === 'node') nodes.delete(key)
        else sessions.delete(key as SessionId)
      }
      found.journalChunks++
    })
  }
  await faults.during('the stale entries', async () => {
    for (const range of [journalRange, ...treeOutside(generation)]) {
      for await (const _ of eachEntry(database, range)) found.leftovers++
    }
    found.leftovers -= found.journalChunks
  })
  const { zxid, time, digest } = checkpoint
  const counted = { ...found, znodes: nodes.size, sessions: sessions.size }
  return {
    examination: { ...counted, checkpoint, faults },
    image: { zxid, time, digest, nodes, sessions: sessions.values() },
  }
}

function nameOf(kind: SnapshotEntryKind, key: Buffer): string {
  return kind === 'node' ? `znode ${JSON.stringify(key.toString('utf8', 5))}` : `session 0x${key.toString('hex', 5)}`
}
