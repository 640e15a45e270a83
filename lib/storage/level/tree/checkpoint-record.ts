/**
 * The checkpoint record says which tree is valid. One synced batch replaces it, so a checkpoint or a received snapshot
 * becomes visible all at once. docs/internals/format.md "Tree store", "Snapshot switch".
 */
import { ZooKeeperError } from '../../../model/errors.ts'
import type { Zxid } from '../../../model/zxid.ts'
import type { SnapshotHeader } from '../../storage.ts'
import type { Operation } from '../leveldb/database.ts'
import { decodeWords, encodeWords, fromTwoWords, twoWords } from '../leveldb/fixed-record.ts'
import { CHECKPOINT_KEY } from '../leveldb/keys.ts'

/** Words by version. Version 2 adds `packed`, version 3 the digest of the znodes below `/zookeeper/`. */
const WORDS: ReadonlyMap<number | undefined, number> = new Map([
  [1, 11],
  [2, 12],
  [3, 14],
])
const VERSION = 3

export interface CheckpointRecord extends SnapshotHeader {
  /** The valid generation of the tree and of the log. Each installed snapshot begins a new one. */
  readonly generation: number
  /** Where the log of this generation began: the zxid of the installed snapshot, or zero. */
  readonly chainBase: Zxid
  /** Incremented by each checkpoint and each installed snapshot. */
  readonly number: number
  /** How many journal chunks under `number` belong to this tree but are not yet in its entries. */
  readonly journalChunks: number
  /** This generation may have packs. A deleted znode then leaves an entry with an empty value. */
  readonly packed: boolean
}

/** The log entries of `generation` after `chainBase` lead to the tree at `zxid`. */
export type TreePosition = Pick<CheckpointRecord, 'generation' | 'chainBase' | 'zxid'>

export function checkpointOperation(record: CheckpointRecord): Operation {
  const { generation, number, journalChunks, zxid, time, digest, chainBase, packed } = record
  const words = [
    generation,
    number,
    journalChunks,
    ...[zxid.epoch, zxid.counter],
    ...twoWords(time),
    ...[digest.high, digest.low],
    ...[chainBase.epoch, chainBase.counter],
    packed ? 1 : 0,
  ]
  const { system } = digest
  // The system digest is unknown after a snapshot or a checkpoint from an earlier release.
  const value = system === undefined ? encodeWords(2, words) : encodeWords(VERSION, [...words, system.high, system.low])
  return { type: 'put', key: CHECKPOINT_KEY, value }
}

export function decodeCheckpoint(bytes: Uint8Array | undefined, what: string): CheckpointRecord {
  // `decodeWords` rejects an unknown version.
  const version = WORDS.has(bytes?.[0]) ? bytes![0]! : VERSION
  const words = decodeWords(bytes, version, WORDS.get(version)!, what)
  const at = (index: number) => words[index]!
  if (version > 1 && at(11) > 1) throw new ZooKeeperError('DATA_CORRUPT', `${what}: invalid packed flag`)
  return {
    generation: at(0),
    number: at(1),
    journalChunks: at(2),
    zxid: { epoch: at(3), counter: at(4) },
    time: fromTwoWords(at(5), at(6), what),
    digest: { high: at(7), low: at(8), ...(version > 2 ? { system: { high: at(12), low: at(13) } } : {}) },
    chainBase: { epoch: at(9), counter: at(10) },
    packed: version > 1 && at(11) === 1,
  }
}
