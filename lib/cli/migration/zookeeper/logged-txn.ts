/**
 * Decodes a txn from the log of Apache ZooKeeper 3.4 or later: a header, a typed body and an optional digest.
 * ZooKeeper: SerializeUtils.deserializeTxn, module `txn` of zookeeper.jute.
 */

import type { SessionId } from '../../../model/ids.ts'
import type { CreateTxn, DeleteTxn, SetAclTxn, SetDataTxn } from '../../../model/messages/txn.ts'
import type { Digest } from '../../../model/tree/digest.ts'
import { CONTAINER_SENTINEL, ttlSentinel } from '../../../model/tree/znode.ts'
import type { Zxid } from '../../../model/zxid.ts'
import { aclOf } from '../../../zookeeper/jute/model-values.ts'
import { OpCode } from '../../../zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../zookeeper/jute/reader.ts'
import { acl } from '../../../zookeeper/jute/records.ts'
import { buffer, int, list, long, record, session, text, zxid } from '../../../zookeeper/jute/schema.ts'
import { readTreeDigest, TREE_DIGEST_BYTES } from './tree-digest.ts'

export type Change =
  | CreateTxn
  | SetAclTxn
  | Omit<DeleteTxn, 'replaces'>
  | Omit<SetDataTxn, 'replaces'>
  | { readonly kind: 'closeSession'; readonly session: SessionId }

export interface LoggedTxn {
  readonly zxid: Zxid
  readonly time: number
  /** Empty for a txn that does not change the tree. */
  readonly changes: readonly Change[]
  /** The digest of the tree after this txn. */
  readonly digest: Digest | undefined
}

const header = record({ session, cxid: int, zxid, time: long, type: int })
const steps = list(record({ type: int, body: buffer }))
const aclEntries = list(acl)
const paths = list(text)

/** @throws PROTOCOL_ERROR */
export function decodeTxn(bytes: Uint8Array): LoggedTxn {
  const reader = new JuteReader(bytes)
  const { session, zxid, time, type } = header.read(reader)
  const changes = readChanges(reader, type, session)
  return { zxid, time, changes, digest: reader.remaining === TREE_DIGEST_BYTES ? readTreeDigest(reader) : undefined }
}

function readChanges(reader: JuteReader, type: number, session: SessionId): Change[] {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      return [readCreate(reader, type, session)]
    case OpCode.delete:
    case OpCode.deleteContainer:
      return [{ kind: 'delete', path: text.read(reader) }]
    case OpCode.setData:
    case OpCode.reconfig:
      return [{ kind: 'setData', path: text.read(reader), data: reader.buffer(), version: reader.int() }]
    case OpCode.setAcl:
      return [{ kind: 'setAcl', path: text.read(reader), acl: aclOf(aclEntries.read(reader)), version: reader.int() }]
    case OpCode.closeSession: {
      // Before 3.6, and with `closeSessionTxn.enabled=false`, the txn does not list the session's ephemerals.
      const hasList = reader.remaining !== 0 && reader.remaining !== TREE_DIGEST_BYTES
      const deletes = (hasList ? paths.read(reader) : []).map(path => ({ kind: 'delete', path }) as const)
      return [...deletes, { kind: 'closeSession', session }]
    }
    case OpCode.multi: {
      const all = steps.read(reader)
      // A failed multi is logged with the steps that passed before the failure.
      if (all.some(step => step.type === OpCode.error)) return []
      return all.flatMap(step => readChanges(new JuteReader(step.body ?? new Uint8Array(0)), step.type, session))
    }
    case OpCode.check:
      reader.text()
      reader.int()
      return []
    case OpCode.createSession:
    case OpCode.error:
      reader.int()
      return []
    default:
      return reader.fail(`a txn of the unknown type ${type}`)
  }
}

function readCreate(reader: JuteReader, type: number, session: SessionId): CreateTxn {
  const path = text.read(reader)
  const create = { kind: 'create', path, data: reader.buffer(), acl: aclOf(aclEntries.read(reader)) } as const
  if (type === OpCode.createContainer) return { ...create, parentCversion: reader.int(), owner: CONTAINER_SENTINEL }
  if (type === OpCode.createTtl) return { ...create, parentCversion: reader.int(), owner: ttlSentinel(reader.long()) }
  const owner = reader.bool() ? session : undefined
  if (reader.remaining === 0) reader.fail('a txn of ZooKeeper 3.3 or older, which is not supported')
  return { ...create, parentCversion: reader.int(), owner }
}
