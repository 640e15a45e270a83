/**
 * The whole state after one transaction, read from the last checkpoint, for an export. It can be read several times,
 * and takes no more memory than one chunk.
 *
 * - Each znode comes after its parent.
 * - Passwords of sessions are left out.
 */

import { SYSTEM_PATHS, systemZnode } from '../../core/tree/system-znodes.js'
import { decodeSnapshotChunk } from '../../model/codec/snapshot-chunk.js'
import { decodeSession, decodeZnode, SharedParts } from '../../model/codec/tree-codec.js'
import type { SessionId } from '../../model/ids.js'
import type { Znode } from '../../model/tree/znode.js'
import type { Zxid } from '../../model/zxid.js'
import type { SnapshotReader } from '../../storage/storage.js'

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
    const system = new SystemZnodes()
    for await (const chunk of this.#reader.chunks)
      yield decodeSnapshotChunk(chunk).flatMap(({ kind, key, value }): readonly StateEntry[] => {
        if (kind === 'node')
          return [...system.before(key), { kind, path: key, znode: decodeZnode(value, this.#shared) }]
        const { session, timeoutMs } = decodeSession(value)
        return [{ kind, session, timeoutMs }]
      })
    yield system.rest()
  }

  close(): Promise<void> {
    return this.#reader.close()
  }
}

/** The system znodes that a checkpoint leaves out, since they were never changed. */
class SystemZnodes {
  readonly #missing: string[] = [...SYSTEM_PATHS].sort()

  /** The missing system znodes that sort before this path. */
  before(path: string): readonly StateEntry[] {
    const entries: StateEntry[] = []
    for (let next = this.#missing[0]; next !== undefined && next <= path; next = this.#missing[0]) {
      this.#missing.shift()
      if (next !== path) entries.push({ kind: 'node', path: next, znode: systemZnode(next) })
    }
    return entries
  }

  rest(): readonly StateEntry[] {
    return this.#missing.splice(0).map(path => ({ kind: 'node', path, znode: systemZnode(path) }))
  }
}
