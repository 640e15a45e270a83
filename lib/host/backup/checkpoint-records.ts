/**
 * Turns a checkpoint into the records of a backup, one chunk at a time.
 * - Sessions and their passwords never leave the peer.
 * - A backup contains only what its client could read znode by znode. It fails at the first unreadable znode.
 */

import { sessionChecksum } from '../../core/session/session-checksum.js'
import type { Access } from '../../core/tree/access.js'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../model/codec/snapshot-chunk.js'
import { decodeSession, decodeZnode, SharedParts } from '../../model/codec/tree-codec.js'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.js'
import { subtractFromDigest } from '../../model/tree/digest.js'
import type { SnapshotReader } from '../../storage/storage.js'
import type { BackupRecord } from './backup-records.js'

const NO_PERMISSION: Acl = [{ scheme: 'world', id: 'anyone', perms: 0 }]

/** All records after the head. The last one is an end or a failure. */
export async function* checkpointRecords(
  checkpoint: SnapshotReader,
  access: Access,
  identities: Identities,
): AsyncGenerator<BackupRecord, void> {
  const shared = new SharedParts()
  const writer = new SnapshotChunkWriter(Number.POSITIVE_INFINITY)
  // Without ADMIN, getAcl hides the hashes of passwords.
  const isReadable = (acl: Acl): boolean =>
    access.permits(acl, identities, Permission.READ) &&
    access.masked(acl, identities).every((entry, index) => entry === acl[index])
  const readsAll = access.permits(NO_PERMISSION, identities, Permission.READ)
  let { digest } = checkpoint
  for await (const stored of checkpoint.chunks) {
    for (const entry = new SnapshotChunkReader(stored); entry.next(); ) {
      const value = entry.value()
      if (entry.kind === 'session')
        digest = { ...digest, ...subtractFromDigest(digest, sessionChecksum(decodeSession(value))) }
      else if (readsAll || isReadable(decodeZnode(value, shared).acl)) writer.addBytes('node', entry.keyBytes(), value)
      else {
        yield { kind: 'failure', code: 'NO_AUTH', why: `the client may not read the data or the ACL of ${entry.key()}` }
        return
      }
    }
    const chunk = writer.end()
    if (chunk !== undefined) yield { kind: 'znodes', chunk }
  }
  yield { kind: 'end', digest }
}
