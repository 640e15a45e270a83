/**
 * Checks that the records of a backup form one complete tree. It keeps only the ancestors of the current path.
 * - Paths are valid and ascending, and each znode has a parent that is not ephemeral.
 * - The znodes add up to the digest that the peer had in memory.
 */

import { isCounted, TreeDigest } from '../../core/tree/digest.ts'
import { SYSTEM_PATHS, systemZnode } from '../../core/tree/stored-znode.ts'
import { SnapshotChunkReader } from '../../model/codec/snapshot-chunk.ts'
import { decodeStoredZnode, SharedParts } from '../../model/codec/tree-codec.ts'
import { pathState } from '../../model/crc32.ts'
import { hasCode } from '../../model/errors.ts'
import { addDigests, type StateDigest, sameDigest } from '../../model/tree/digest.ts'
import { parentOf, validatePath } from '../../model/tree/path.ts'
import type { StoredZnode } from '../../model/tree/znode.ts'
import { sessionOf } from '../../model/tree/znode.ts'
import { sameZxid, ZERO, zxidToBigint } from '../../model/zxid.ts'
import { damaged } from './backup-frames.ts'
import type { BackupHead, BackupRecord } from './backup-records.ts'

/** What a backup holds. */
export interface BackupSummary {
  /** The name of the ensemble that it was taken from. */
  readonly ensemble: string
  /** The last transaction in it. */
  readonly zxid: bigint
  /** Milliseconds since 1970, by the clock of the peer. */
  readonly takenAt: number
  /** Without `/`, `/zookeeper` and what is below that. Ephemeral znodes count. */
  readonly znodes: number
  /** The size of the file. */
  readonly bytes: number
  readonly encrypted: boolean
}

/** Gets each znode of a backup once. A Map is enough. */
export interface ZnodeCollector {
  set(path: string, znode: StoredZnode): unknown
}

const FROM_THE_START: ReadonlySet<string> = new Set(SYSTEM_PATHS)
const TIME_MAX = 8.64e15

export class BackupCheck {
  /** Set when the end has been checked. */
  contents: Omit<BackupSummary, 'bytes' | 'encrypted'> | undefined
  readonly #collected: ZnodeCollector | undefined
  readonly #shared = new SharedParts()
  readonly #digest = new TreeDigest()
  /** The earlier paths that are prefixes of the last one. `/a-b` sorts between `/a` and `/a/b`, so `/a` must stay. */
  readonly #prefixes: string[] = []
  #last = ''
  #head: BackupHead | undefined
  #znodes = 0

  constructor(collected?: ZnodeCollector) {
    this.#collected = collected
    // A checkpoint leaves out the system znodes that never changed.
    for (const path of SYSTEM_PATHS.filter(isCounted)) this.#digest.add(path, systemZnode(path))
  }

  /** Throws BACKUP_DAMAGED or DATA_TOO_NEW. */
  take(record: BackupRecord): void {
    const isInPlace = this.contents === undefined && (record.kind === 'head') === (this.#head === undefined)
    if (!isInPlace || record.kind === 'failure') throw damaged(`a record "${record.kind}" is out of place`)
    if (record.kind === 'head') this.#head = record
    else if (record.kind === 'end') this.#finish(record.digest)
    else this.#takeChunk(record.chunk)
  }

  #takeChunk(chunk: Uint8Array): void {
    try {
      for (const entry = new SnapshotChunkReader(chunk); entry.next();) {
        const path = entry.key()
        this.#takeZnode(
          path,
          decodeStoredZnode(entry.frame, entry.valueStart, entry.valueEnd, pathState(path), this.#shared),
        )
      }
    } catch (error) {
      throw hasCode(error, 'DATA_CORRUPT') ? damaged(`a znode cannot be read (${(error as Error).message})`) : error
    }
  }

  #takeZnode(path: string, znode: StoredZnode): void {
    const prefixes = this.#prefixes
    while (!path.startsWith(prefixes.at(-1) ?? '')) prefixes.pop()
    if (validatePath(path) !== undefined || path <= this.#last || !this.#hasParent(path))
      throw damaged(`the znode ${JSON.stringify(path)} is out of place`)
    this.#last = path
    if (sessionOf(znode.owner) === undefined) prefixes.push(path)
    if (FROM_THE_START.has(path)) this.#digest.subtract(path, systemZnode(path))
    else if (isCounted(path)) this.#znodes += 1
    this.#digest.add(path, znode)
    this.#collected?.set(path, znode)
  }

  #hasParent(path: string): boolean {
    return path === '/' || this.#prefixes.lastIndexOf(parentOf(path)) >= 0 || FROM_THE_START.has(parentOf(path))
  }

  #finish(expected: StateDigest): void {
    const { stat, acl, system } = this.#digest
    const { ensemble, zxid, takenAt } = this.#head!
    // A store has no digest before its first txn.
    const isEmpty = sameZxid(zxid, ZERO) && this.#last === ''
    if (!isEmpty && !sameDigest({ ...addDigests(stat.value, acl.value), system: system.value }, expected))
      throw damaged('its znodes do not have the digest of the tree that it was taken from')
    if (takenAt > TIME_MAX) throw damaged(`its time ${takenAt} is no date`)
    this.contents = { ensemble, zxid: zxidToBigint(zxid), takenAt, znodes: this.#znodes }
  }
}
