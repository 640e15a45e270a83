/**
 * The replicated table of sessions, each with its timeout and password.
 * - Only txns change it (createSession, closeSession), so every replica has the same table at the same zxid (S4).
 *   Connections and deadlines are kept elsewhere.
 * - `digest` is the sum of the checksums of all records.
 * - `captureDirty` returns every session whose record changed since the last capture.
 * - Fields are private to the class, so printing a table shows no password.
 */

import type { SessionId } from '../../model/ids.ts'
import { addToDigest, type Digest, EMPTY_DIGEST, subtractFromDigest } from '../../model/tree/digest.ts'
import type { SessionRecord } from '../../model/tree/session-record.ts'

export class SessionTable {
  readonly #records = new Map<SessionId, SessionRecord>()
  #dirty = new Map<SessionId, SessionRecord | undefined>()
  #digest: Digest = EMPTY_DIGEST

  /** @param records of the last checkpoint or a snapshot: they are on disk already, so they are not dirty. */
  constructor(records: Iterable<SessionRecord> = []) {
    for (const record of records) this.#put(record)
  }

  get(session: SessionId): SessionRecord | undefined {
    return this.#records.get(session)
  }

  has(session: SessionId): boolean {
    return this.#records.has(session)
  }

  /** Replaces a record with the same id, since applying never fails. Ids are unique (S1), so this does not happen. */
  add(record: SessionRecord): void {
    this.#put(record)
    this.#dirty.set(record.session, record)
  }

  /** False if there was none. */
  remove(session: SessionId): boolean {
    const record = this.#records.get(session)
    if (record === undefined) return false
    this.#records.delete(session)
    this.#digest = subtractFromDigest(this.#digest, sessionChecksum(record))
    this.#dirty.set(session, undefined)
    return true
  }

  get size(): number {
    return this.#records.size
  }

  /** In no promised order; not to be held across changes. */
  all(): Iterable<SessionRecord> {
    return this.#records.values()
  }

  get digest(): Digest {
    return this.#digest
  }

  /**
   * What changed since the last call; undefined = removed. The caller owns the map.
   * A session that was created and removed in between is listed as removed.
   */
  captureDirty(): Map<SessionId, SessionRecord | undefined> {
    const captured = this.#dirty
    this.#dirty = new Map()
    return captured
  }

  toString(): string {
    return `SessionTable(${this.#records.size})`
  }

  #put(record: SessionRecord): void {
    const replaced = this.#records.get(record.session)
    if (replaced !== undefined) this.#digest = subtractFromDigest(this.#digest, sessionChecksum(replaced))
    this.#records.set(record.session, record)
    this.#digest = addToDigest(this.#digest, sessionChecksum(record))
  }
}

/** Compares passwords in constant time for a given length, so timing reveals no bytes (S7). */
export function samePassword(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  let difference = 0
  for (let index = 0; index < a.length; index += 1) difference |= a[index]! ^ b[index]!
  return difference === 0
}

const FNV_PRIME = 0x01000193
/** Not FNV's usual start value: a session must not have the checksum of a znode with equal bytes. */
const SESSION_SEED = 0x5e551041

/**
 * One session record as a uint32, for the state digest. Equal records give equal numbers on every replica. A missing,
 * stale or changed record changes the sum.
 * The fields go through FNV-1a and the finalizer of MurmurHash3. Similar records then differ in all bits, and their
 * differences do not cancel out in a sum.
 * Digests are stored with checkpoints and compared between peers: a change here is a change of format.
 */
export function sessionChecksum(record: SessionRecord): number {
  let hash = SESSION_SEED
  for (let i = 0; i < record.session.length; i += 1) hash = mix(hash, record.session.charCodeAt(i))
  for (let shift = 0; shift < 32; shift += 8) hash = mix(hash, (record.timeoutMs >>> shift) & 0xff)
  for (const byte of record.password) hash = mix(hash, byte)
  return finish(hash ^ record.password.length)
}

function mix(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, FNV_PRIME)
}

function finish(hash: number): number {
  let h = hash
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
