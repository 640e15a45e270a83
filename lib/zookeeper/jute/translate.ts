/**
 * Decodes each ZooKeeper request into a `model/` request, and encodes its response. One table row per opcode.
 *
 * - A malformed body gets MARSHALLING_ERROR, in request order. Only a malformed auth packet throws.
 * - An unknown opcode gets UNIMPLEMENTED, in request order. Then the connection is closed.
 * - A standalone `check`, createSession and deleteContainer are unknown: clients do not send them (ZOOKEEPER-2623).
 */

import { hasCode, type ReplyCode, ZooKeeperError } from '../../model/errors.ts'
import { invariant } from '../../model/invariant.ts'
import type { ClientRequest, Request } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import { keepOpenMark, memberChange, vivariumMark } from './extensions.ts'
import {
  aclOf,
  aclRecord,
  asSeen,
  createOf,
  readWatched,
  rootOr,
  setDataOf,
  statRecord,
  writeStat,
} from './model-values.ts'
import { readMulti, readMultiRead, writeMultiResults, writeReadResults } from './multi-records.ts'
import { addWatchModes, NO_ZXID, OpCode, watchTypes } from './op-codes.ts'
import type { JuteReader } from './reader.ts'
import { changeOf } from './reconfig-text.ts'
import * as records from './records.ts'
import type { Jute } from './schema.ts'
import type { JuteWriter } from './writer.ts'

export interface Translated {
  readonly request: ClientRequest
  /** The response has this code. `request` is then only a placeholder that keeps the request order. */
  readonly refusal?: ReplyCode
  /** Overrides the zxid in the reply header. */
  readonly zxid?: Zxid
  /** The connection is closed after the response. */
  readonly last?: boolean
  /** The request has the marker of vivarium's own client (extensions.ts). */
  readonly isMarked?: boolean
  /** The client asks to keep its connection open during elections. */
  readonly keepsOpen?: boolean
  /** Writes the body of a successful response. */
  answer(writer: JuteWriter, response: Response): void
}

type Row = (reader: JuteReader) => Translated

type Answered<K extends Response['kind']> = Extract<Response, { readonly kind: K }>

/** @throws PROTOCOL_ERROR for a malformed auth packet */
export function translate(opCode: number, reader: JuteReader): Translated {
  const row = rows.get(opCode)
  if (row === undefined) return UNKNOWN
  try {
    return row(reader)
  } catch (error) {
    if (!hasCode(error, 'PROTOCOL_ERROR') || opCode === OpCode.auth) throw error
    // A multi gets its zxid before it is decoded; any other request gets it afterwards.
    return opCode === OpCode.multi ? invalid('MARSHALLING_ERROR') : refused('MARSHALLING_ERROR')
  }
}

/** A no-op that keeps a request's position in the order. Its response has the zxid of that moment. */
const PLACEHOLDER: Request = { kind: 'ping' }
const nothing = (): void => {}
/** The translation of an unknown opcode. */
export const UNKNOWN: Translated = {
  request: PLACEHOLDER,
  refusal: 'UNIMPLEMENTED',
  zxid: NO_ZXID,
  last: true,
  answer: nothing,
}

/** A request that has no effect and fails with this code, in request order. */
export function refused(code: ReplyCode): Translated {
  return { request: PLACEHOLDER, refusal: code, answer: nothing }
}

function invalid(code: ReplyCode): Translated {
  return { request: { kind: 'invalid', code }, answer: nothing }
}

/** Writes a response of this kind. Any other kind is a bug. */
function answer<K extends Response['kind']>(kind: K, write: (writer: JuteWriter, response: Answered<K>) => void) {
  return (writer: JuteWriter, response: Response): void => {
    invariant(response.kind === kind, 'the kind of a response matches its request')
    write(writer, response as Answered<K>)
  }
}

function read<B>(body: Jute<B>, request: (body: B) => Request, answer: Translated['answer'] = nothing): Row {
  return reader => ({ request: request(body.read(reader)), answer })
}

function watched(kind: 'exists' | 'getData' | 'getChildren', answer: Translated['answer']): Row {
  return reader => ({ request: readWatched(kind, reader), answer })
}

const path = answer('created', (w, { path }) => records.pathResponse.write(w, { path }))
const created = answer('created', (w, { path, stat }) =>
  records.createdResponse.write(w, { path, stat: statRecord(stat) }),
)
const stat = answer('stat', (w, { stat }) => writeStat(w, stat))
const data = answer('data', (w, { data, stat }) => {
  w.buffer(data)
  writeStat(w, stat)
})

/** A null scheme counts as unknown, and so does `digest` with null credentials. Empty credentials are accepted. */
const auth: Row = reader => {
  const { scheme, auth } = records.authPacket.read(reader)
  const known = scheme === null || (scheme === 'digest' && auth === null) ? '' : scheme
  return { request: { kind: 'auth', scheme: known, auth: auth ?? new Uint8Array(0) }, zxid: ZERO, answer: nothing }
}

/** As in ZooKeeper, watches on a null path are kept under this name, which no znode can have. */
const NO_PATH = 'null'

function watchesOfType(kind: 'checkWatches' | 'removeWatches'): Row {
  return read(records.watchesOfType, ({ path, type }) => ({
    kind,
    path: path ?? NO_PATH,
    type: numbered(watchTypes, type - 1),
  }))
}

/** For the empty path, the alias of the root, the count includes the root itself. */
const countDescendants: Row = reader => {
  const { path } = records.pathRequest.read(reader)
  const itself = path === '' ? 1 : 0
  return {
    request: { kind: 'countDescendants', path: rootOr(path) },
    answer: answer('count', (w, { count }) => records.countResponse.write(w, { totalNumber: count + itself })),
  }
}

const sync: Row = reader => {
  const { path } = records.syncRequest.read(reader)
  return {
    request: { kind: 'sync', path: path ?? '' },
    answer: writer => records.pathResponse.write(writer, { path }),
  }
}

const multi: Row = reader => {
  const read = readMulti(reader)
  if (read === undefined) return refused('MARSHALLING_ERROR')
  const { steps, resultTypes } = read
  return {
    request: { kind: 'multi', steps },
    answer: answer('multi', (writer, { results }) => writeMultiResults(writer, resultTypes, results)),
  }
}

const multiRead: Row = reader => ({
  request: { kind: 'multiRead', steps: readMultiRead(reader) },
  answer: answer('multiRead', (writer, { results }) => writeReadResults(writer, results)),
})

const reconfig: Row = reader => {
  const record = records.reconfigRequest.read(reader)
  const change = vivariumMark.read(reader) ? memberChange.read(reader) : changeOf(record)
  return { request: { kind: 'reconfig', change }, answer: data }
}

const whoAmI: Row = reader => {
  const isMarked = vivariumMark.read(reader)
  return {
    request: { kind: 'whoAmI' },
    isMarked,
    keepsOpen: isMarked && keepOpenMark.read(reader),
    answer: answer('identities', (writer, { identities }) => {
      const clientInfo = identities.map(({ scheme, user }) => ({ authScheme: scheme, user }))
      records.clientInfos.write(writer, { clientInfo })
      vivariumMark.write(writer, isMarked)
    }),
  }
}

const rows: ReadonlyMap<number, Row> = new Map<number, Row>([
  [OpCode.create, read(records.createRequest, body => createOf(body), path)],
  [OpCode.create2, read(records.createRequest, body => createOf(body), created)],
  [OpCode.createContainer, read(records.createRequest, body => createOf(body, { kind: 'container' }), created)],
  [OpCode.createTtl, read(records.createTtlRequest, body => createOf(body, { kind: 'ttl', ttlMs: body.ttl }), created)],
  [OpCode.delete, read(records.versionRequest, body => ({ kind: 'delete', ...body }))],
  [OpCode.setData, read(records.setDataRequest, setDataOf, stat)],
  [
    OpCode.setAcl,
    read(
      records.setAclRequest,
      ({ path, acl, version }) => ({ kind: 'setAcl', path: path ?? '', acl: aclOf(acl), version }),
      stat,
    ),
  ],
  [OpCode.multi, multi],
  [OpCode.reconfig, reconfig],
  [OpCode.closeSession, () => ({ request: { kind: 'closeSession' }, answer: nothing, last: true })],
  [OpCode.exists, watched('exists', stat)],
  [OpCode.getData, watched('getData', data)],
  [
    OpCode.getChildren,
    watched(
      'getChildren',
      answer('children', (w, { children }) => records.childrenResponse.write(w, { children })),
    ),
  ],
  [
    OpCode.getChildren2,
    watched(
      'getChildren',
      answer('children', (w, { children, stat }) =>
        records.children2Response.write(w, { children, stat: statRecord(stat) }),
      ),
    ),
  ],
  [
    OpCode.getAcl,
    read(
      records.pathRequest,
      ({ path }) => ({ kind: 'getAcl', path: rootOr(path) }),
      answer('acl', (w, { acl, stat }) =>
        records.aclResponse.write(w, { acl: acl.map(aclRecord), stat: statRecord(stat) }),
      ),
    ),
  ],
  [
    OpCode.getEphemerals,
    read(
      records.ephemeralsRequest,
      ({ prefixPath }) => ({ kind: 'getEphemerals', prefix: prefixPath ?? '' }),
      answer('paths', (w, { paths }) => records.childrenResponse.write(w, { children: paths })),
    ),
  ],
  [OpCode.getAllChildrenNumber, countDescendants],
  [OpCode.multiRead, multiRead],
  [OpCode.whoAmI, whoAmI],
  [OpCode.auth, auth],
  [OpCode.sync, sync],
  [OpCode.ping, () => ({ request: { kind: 'ping' }, answer: nothing })],
  [
    OpCode.addWatch,
    read(
      records.addWatchRequest,
      ({ path, mode }) => ({ kind: 'addWatch', path: path ?? NO_PATH, mode: numbered(addWatchModes, mode) }),
      writer => records.errorResponse.write(writer, { err: 0 }),
    ),
  ],
  [OpCode.checkWatches, watchesOfType('checkWatches')],
  [OpCode.removeWatches, watchesOfType('removeWatches')],
  [
    OpCode.setWatches,
    read(records.setWatchesRequest, body =>
      setWatches({ ...body, persistentWatches: [], persistentRecursiveWatches: [] }),
    ),
  ],
  [OpCode.setWatches2, read(records.setWatches2Request, setWatches)],
])

function setWatches(body: records.SetWatches2Record): Request {
  return {
    kind: 'setWatches',
    since: asSeen(body.relativeZxid),
    data: body.dataWatches,
    exist: body.existWatches,
    child: body.childWatches,
    persistent: body.persistentWatches,
    persistentRecursive: body.persistentRecursiveWatches,
  }
}

function numbered<T>(values: readonly T[], number: number): T {
  const value = values[number]
  if (value === undefined) throw new ZooKeeperError('PROTOCOL_ERROR', `no such mode or type: ${number}`)
  return value
}
