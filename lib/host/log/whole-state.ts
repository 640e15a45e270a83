/**
 * The whole state after one transaction, read from the last checkpoint, for an export. It can be read several times,
 * and takes no more memory than one chunk.
 *
 * - Each znode comes after its parent.
 * - Passwords of sessions are left out.
 */

import { SYSTEM_PATHS, systemZnode } from '../../core/tree/stored-znode.ts'
import { decodeSnapshotChunk } from '../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeZnode, SharedParts } from '../../model/codec/tree-codec.ts'
import type { SessionId } from '../../model/ids.ts'
import type { Znode } from '../../model/tree/znode.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { SnapshotReader } from '../../storage/storage.ts'

type StateEntry =
  | { readonly kind: 'node'; readonly path: string; readonly znode: Znode }
  | { readonly kind: 'session'; readonly session: SessionId; readonly timeoutMs: number }

export class WholeState {
  readonly #reader: SnapshotReader
  /** Equal parts share one object, so ACLs can be compared by identity within one pass. */
  readonly #shared = new SharedParts()

  constructor(reader: SnapshotReader) {
    this.#reader = reader
  }

  /** The last txn in it. */
  get zxid(): Zxid {
    return this.#reader.zxid
  }

  /** The entries of each chunk as one list: znodes in the order of their paths, then the sessions. */
  async *entries(): AsyncGenerator<readonly StateEntry[], void, undefined> {
    // A checkpoint leaves out the system znodes that were never changed.
    const missing: string[] = [...SYSTEM_PATHS].sort()
    for await (const chunk of this.#reader.chunks)
      yield decodeSnapshotChunk(chunk).flatMap(({ kind, key, value }): readonly StateEntry[] => {
        if (kind === 'node')
          return [...takeBefore(missing, key), { kind, path: key, znode: decodeZnode(value, this.#shared) }]
        const { session, timeoutMs } = decodeSession(value)
        return [{ kind, session, timeoutMs }]
      })
    yield missing.map(systemEntry)
  }

  close(): Promise<void> {
    return this.#reader.close()
  }
}

/** Removes the system znodes up to `path` from `missing`, and returns those that sort before it. */
function takeBefore(missing: string[], path: string): readonly StateEntry[] {
  const count = missing.findLastIndex(each => each <= path) + 1
  const passed = missing.splice(0, count)
  return passed.filter(each => each !== path).map(systemEntry)
}

function systemEntry(path: string): StateEntry {
  return { kind: 'node', path, znode: systemZnode(path) }
}
