/**
 * Encodes txns as the body of a record. docs/internals/format.md "Record" has the table.
 * Data in a decoded txn is a copy of exactly its size, because it stays in the tree.
 */

import { listOfText, textOfList } from '../members/member-list.ts'
import type { CreateSessionTxn, SetAclTxn, StepTxn, Txn } from '../messages/txn.ts'
import type { CborReader } from './cbor-reader.ts'
import {
  readAcl,
  readData,
  readGroups,
  readOwner,
  readReplyCode,
  readSession,
  readZxid,
  writeAcl,
  writeData,
  writeOwner,
  writeReplyCode,
  writeSession,
  writeZxid,
} from './field-codec.ts'
import { type Shapes, UnionCodec } from './union-codec.ts'

const stepShapes: Shapes<StepTxn> = {
  create: {
    type: 1,
    items: 5,
    write(writer, txn) {
      writer.text(txn.path)
      writeData(writer, txn.data)
      writeAcl(writer, txn.acl)
      writeOwner(writer, txn.owner)
      writer.int(txn.parentCversion)
    },
    read: reader => ({
      kind: 'create',
      path: reader.text(),
      data: readData(reader),
      acl: readAcl(reader),
      owner: readOwner(reader),
      parentCversion: reader.int(),
    }),
  },
  delete: {
    type: 2,
    items: 3,
    write(writer, txn) {
      writer.text(txn.path)
      writeZxid(writer, txn.replaces)
    },
    read: reader => ({ kind: 'delete', path: reader.text(), replaces: readZxid(reader) }),
  },
  setData: {
    type: 3,
    items: 5,
    write(writer, txn) {
      writer.text(txn.path)
      writeData(writer, txn.data)
      writer.int(txn.version)
      writeZxid(writer, txn.replaces)
    },
    read: reader => ({
      kind: 'setData',
      path: reader.text(),
      data: readData(reader),
      version: reader.int(),
      replaces: readZxid(reader),
    }),
  },
  check: {
    type: 5,
    items: 2,
    write(writer, txn) {
      writer.text(txn.path)
      writer.int(txn.version)
    },
    read: reader => ({ kind: 'check', path: reader.text(), version: reader.int() }),
  },
  error: {
    type: 8,
    items: 1,
    write: (writer, txn) => writeReplyCode(writer, txn.code),
    read: reader => ({ kind: 'error', code: readReplyCode(reader) }),
  },
}

const steps = new UnionCodec<StepTxn>(stepShapes)

/** The txns that have the same fields as their requests, and the same encoding. */
export const commonShapes: Shapes<SetAclTxn | CreateSessionTxn> = {
  setAcl: {
    type: 4,
    items: 3,
    write(writer, txn) {
      writer.text(txn.path)
      writeAcl(writer, txn.acl)
      writer.int(txn.version)
    },
    read: reader => ({ kind: 'setAcl', path: reader.text(), acl: readAcl(reader), version: reader.int() }),
  },
  createSession: {
    type: 6,
    items: 4,
    write(writer, txn) {
      writeSession(writer, txn.session)
      writer.uint(txn.timeoutMs)
      writer.bytes(txn.password)
    },
    read: reader => ({
      kind: 'createSession',
      session: readSession(reader),
      timeoutMs: reader.uint(),
      password: reader.bytes(),
    }),
  },
}

export const txnCodec = new UnionCodec<Txn>({
  ...stepShapes,
  ...commonShapes,
  closeSession: {
    type: 7,
    items: 2,
    added: { max: 1, of: txn => (txn.deletes === undefined ? 0 : 1) },
    write(writer, txn) {
      writeSession(writer, txn.session)
      if (txn.deletes === undefined) return
      writer.array(3 * txn.deletes.length)
      for (const { path, replaces } of txn.deletes) {
        writer.text(path)
        writeZxid(writer, replaces)
      }
    },
    read(reader, added) {
      const session = readSession(reader)
      if (added === 0) return { kind: 'closeSession', session }
      const deletes = readGroups(reader, 3, () => ({ path: reader.text(), replaces: readZxid(reader) }))
      return { kind: 'closeSession', session, deletes }
    },
  },
  reconfig: {
    type: 11,
    items: 5,
    write(writer, txn) {
      writer.text(textOfList(txn.list))
      writeZxid(writer, txn.replaces)
      writeZxid(writer, txn.follows)
    },
    read: reader => ({
      kind: 'reconfig',
      list: listOfText(reader.text()) ?? reader.fail('invalid member list'),
      replaces: readZxid(reader),
      follows: readZxid(reader),
    }),
  },
  multi: {
    type: 9,
    items: 1,
    write: (writer, txn) => steps.writeList(writer, txn.steps),
    read: reader => ({ kind: 'multi', steps: steps.readList(reader) }),
  },
})

/** Reads the txn that fills the rest of the reader's frame. */
export function readTxn(reader: CborReader): Txn {
  const txn = txnCodec.read(reader)
  reader.finish()
  return txn
}
