/**
 * One session record as a uint32, for the state digest. Equal records give equal numbers on every replica. A missing,
 * stale or changed record changes the sum.
 * The fields go through FNV-1a and the finalizer of MurmurHash3. Similar records then differ in all bits, and their
 * differences do not cancel out in a sum.
 * Digests are stored with checkpoints and compared between peers: a change here is a change of format.
 */
import type { SessionRecord } from '../../model/tree/session-record.js'

const FNV_PRIME = 0x01000193
/** Not FNV's usual start value: a session must not have the checksum of a znode with equal bytes. */
const SESSION_SEED = 0x5e551041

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
