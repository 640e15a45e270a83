/**
 * Raises the format in the identity file before the first logged member list reaches the log or the tree.
 * An earlier release would not notice a list in a checkpoint, and would vote by the list of its options. It reads the
 * identity before it changes or repairs anything, and refuses this format with DATA_TOO_NEW.
 */
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { asBuffer } from '../../../model/codec/cbor-reader.js'
import { decodeSnapshotChunk } from '../../../model/codec/snapshot-chunk.js'
import { MEMBERS_PATH } from '../../../model/members/member-list.js'
import { writeAtomically } from './durable-file.js'
import { decodeIdentity, encodeIdentity, LOGGED_LIST_FORMAT } from './identity.js'

/** Idempotent. */
export async function raiseFormat(location: string): Promise<void> {
  const file = path.join(location, 'identity')
  const identity = decodeIdentity(await readFile(file), file)
  if (identity.format === undefined)
    await writeAtomically(file, encodeIdentity({ ...identity, format: LOGGED_LIST_FORMAT }))
}

export function hasLoggedList(chunk: Uint8Array): boolean {
  if (!asBuffer(chunk).includes(MEMBERS_PATH)) return false
  return decodeSnapshotChunk(chunk).some(({ key }) => key === MEMBERS_PATH)
}
