/**
 * An entry of tree/: kind and key with a CRC32, then the value of codec/tree-codec.ts with a CRC32 of its own.
 * The entry repeats its key for two reasons:
 * - A load need not read LevelDB's keys.
 * - A flipped bit in a key is found like any other (D9).
 * docs/internals/format.md "Tree store".
 */
import { isUtf8In } from '../../../model/codec/cbor-scan.ts'
import { crc32, openEnvelope, uint32At } from '../../../model/codec/checksum.ts'
import type { SnapshotEntryKind } from '../../../model/codec/snapshot-chunk.ts'
import { SESSION_VERSION, ZNODE_VERSION } from '../../../model/codec/tree-codec.ts'
import { ZooKeeperError } from '../../../model/errors.ts'

const kinds: readonly SnapshotEntryKind[] = ['node', 'session']
/** The kind and the length of the key. */
const HEAD_BYTES = 5
const CRC_BYTES = 4

export function encodeTreeEntry(kind: SnapshotEntryKind, key: string, value: Uint8Array): Buffer {
  const keyBytes = Buffer.byteLength(key)
  const valueAt = HEAD_BYTES + keyBytes + CRC_BYTES
  const entry = Buffer.allocUnsafe(valueAt + value.length)
  entry[0] = kinds.indexOf(kind)
  entry.writeUInt32BE(keyBytes, 1)
  entry.write(key, HEAD_BYTES)
  entry.writeUInt32BE(crc32(entry, 0, HEAD_BYTES + keyBytes), HEAD_BYTES + keyBytes)
  entry.set(value, valueAt)
  return entry
}

/** Verifies the key's CRC. The value is a view of `entry`; its decoder or `requireIntactValue` must verify it. */
export function decodeTreeEntry(
  kind: SnapshotEntryKind,
  entry: Buffer,
): { readonly key: string; readonly value: Uint8Array } {
  const valueAt = valueOfTreeEntry(kind, entry)
  return { key: keyOfTreeEntry(entry, valueAt), value: entry.subarray(valueAt) }
}

/** Verifies the key's CRC, and returns where the value begins. */
export function valueOfTreeEntry(kind: SnapshotEntryKind, entry: Buffer): number {
  const keyEnd = HEAD_BYTES + (entry.length < HEAD_BYTES ? 0 : uint32At(entry, 1))
  const valueAt = keyEnd + CRC_BYTES
  if (
    valueAt > entry.length ||
    crc32(entry, 0, keyEnd) !== uint32At(entry, keyEnd) ||
    entry[0] !== kinds.indexOf(kind)
  ) {
    throw new ZooKeeperError('DATA_CORRUPT', `an entry of the tree: the key of a ${kind} fails its checksum`)
  }
  if (!isUtf8In(entry, HEAD_BYTES, keyEnd))
    throw new ZooKeeperError('DATA_CORRUPT', `an entry of the tree: the key of a ${kind} is not UTF-8`)
  return valueAt
}

/** The key of an entry whose value begins at `valueAt`. */
export function keyOfTreeEntry(entry: Buffer, valueAt: number): string {
  return entry.toString('utf8', HEAD_BYTES, valueAt - CRC_BYTES)
}

export function requireIntactValue(kind: SnapshotEntryKind, key: string, value: Uint8Array): void {
  const version = kind === 'node' ? ZNODE_VERSION : SESSION_VERSION
  openEnvelope(value, 0, value.length, version, kind === 'node' ? `znode ${key}` : 'session', false, 1)
}

/** A znode under its own key. It overrides the pack's entry for the same path. */
export interface SingleNode {
  /** In UTF-8. */
  readonly path: Buffer
  /** Empty if the znode is deleted. Its checksum has been verified. */
  readonly value: Uint8Array
}

/** Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function singleNode(entry: Buffer): SingleNode {
  const valueAt = valueOfTreeEntry('node', entry)
  const path = entry.subarray(HEAD_BYTES, valueAt - CRC_BYTES)
  const value = entry.subarray(valueAt)
  if (value.length > 0) requireIntactValue('node', path.toString(), value)
  return { path, value }
}
