/**
 * The writes and syncs that a learner forwards to its leader, as the last item of a `request` message.
 * Only shapes are checked here. The leader checks the content in core/operations, as for its own clients.
 */

import { isMemberChange, parseExactlyAs } from '../members/member-list.ts'
import {
  type CreateRequest,
  type ForwardableRequest,
  isTraceable,
  type MultiStep,
  type ObservedState,
  traceOf,
} from '../messages/request.ts'
import { isTraceContext } from '../messages/trace-context.ts'
import { createModeFlag, createModeFromFlag, type Lifetime } from '../tree/create-mode.ts'
import { isTtl } from '../tree/znode.ts'
import type { CborReader } from './cbor-reader.ts'
import type { CborWriter } from './cbor-writer.ts'
import {
  readAcl,
  readData,
  readReplyCode,
  readZxid,
  writeAcl,
  writeData,
  writeReplyCode,
  writeZxid,
} from './field-codec.ts'
import { commonShapes } from './txn-codec.ts'
import { type Shapes, UnionCodec } from './union-codec.ts'

/** The index is the wire value. */
const readParts: readonly ObservedState['of'][] = ['absence', 'data', 'children']

const stepShapes: Shapes<MultiStep> = {
  create: {
    type: 1,
    items: 4,
    added: { max: 1, of: request => (request.lifetime === undefined ? 0 : 1) },
    write(writer, request) {
      writer.text(request.path)
      writeData(writer, request.data)
      writeAcl(writer, request.acl)
      writer.uint(createModeFlag(request.mode))
      if (request.lifetime !== undefined) writer.uint53(ttlNumber(request.lifetime))
    },
    read: (reader, added) => readCreate(reader, added === 1),
  },
  delete: {
    type: 2,
    items: 2,
    write(writer, request) {
      writer.text(request.path)
      writer.int(request.version)
    },
    read: reader => ({ kind: 'delete', path: reader.text(), version: reader.int() }),
  },
  setData: {
    type: 3,
    items: 3,
    write(writer, request) {
      writer.text(request.path)
      writeData(writer, request.data)
      writer.int(request.version)
    },
    read: reader => ({ kind: 'setData', path: reader.text(), data: readData(reader), version: reader.int() }),
  },
  check: {
    type: 5,
    items: 2,
    added: { max: 3, of: request => (request.read === undefined ? 0 : 3) },
    write(writer, request) {
      writer.text(request.path)
      writer.int(request.version)
      if (request.read === undefined) return
      writer.uint(readParts.indexOf(request.read.of))
      writeZxid(writer, request.read.zxid)
    },
    read(reader, added) {
      const check = { kind: 'check', path: reader.text(), version: reader.int() } as const
      if (added === 0) return check
      const of = added === 3 ? readParts[reader.uint()] : undefined
      return of === undefined
        ? reader.fail('unknown part of a znode')
        : { ...check, read: { of, zxid: readZxid(reader) } }
    },
  },
}

const steps = new UnionCodec<MultiStep>(stepShapes)

/** Wire values for a container, and for an out-of-range TTL, which the leader refuses. */
const CONTAINER_NUMBER = 0
const NO_TTL_NUMBER = Number.MAX_SAFE_INTEGER

function ttlNumber(lifetime: Lifetime): number {
  if (lifetime.kind === 'container') return CONTAINER_NUMBER
  return isTtl(lifetime.ttlMs) ? lifetime.ttlMs : NO_TTL_NUMBER
}

function readCreate(reader: CborReader, hasLifetime: boolean): CreateRequest {
  const path = reader.text()
  const data = readData(reader)
  const acl = readAcl(reader)
  const flag = reader.uint()
  const mode = createModeFromFlag(flag)
  if (createModeFlag(mode) !== flag) reader.fail('unknown create mode')
  if (!hasLifetime) return { kind: 'create', path, data, acl, mode }
  const ttlMs = reader.uint53()
  if (ttlMs !== NO_TTL_NUMBER && ttlMs !== CONTAINER_NUMBER && !isTtl(ttlMs)) reader.fail('unknown lifetime')
  const lifetime: Lifetime = ttlMs === CONTAINER_NUMBER ? { kind: 'container' } : { kind: 'ttl', ttlMs }
  return { kind: 'create', path, data, acl, mode, lifetime }
}

export const requestCodec = new UnionCodec<ForwardableRequest>({
  ...stepShapes,
  ...commonShapes,
  closeSession: {
    type: 7,
    items: 0,
    write() {},
    read: () => ({ kind: 'closeSession' }),
  },
  multi: {
    type: 9,
    items: 1,
    write: (writer, request) => steps.writeList(writer, request.steps),
    read: reader => ({ kind: 'multi', steps: steps.readList(reader) }),
  },
  reconfig: {
    type: 11,
    items: 0,
    added: { max: 1, of: ({ change }) => (change === undefined ? 0 : 1) },
    write(writer, { change }) {
      if (change !== undefined) writer.text(JSON.stringify(change))
    },
    read(reader, added) {
      if (added === 0) return { kind: 'reconfig' }
      return {
        kind: 'reconfig',
        change: parseExactlyAs(isMemberChange, reader.text()) ?? reader.fail('invalid membership change'),
      }
    },
  },
  sync: {
    type: 10,
    items: 1,
    write: (writer, request) => writer.text(request.path),
    read: reader => ({ kind: 'sync', path: reader.text() }),
  },
  invalid: {
    type: 20,
    items: 1,
    write: (writer, request) => writeReplyCode(writer, request.code),
    read: reader => ({ kind: 'invalid', code: readReplyCode(reader) }),
  },
})

/** Writes the two items of the request's trace context, or nothing. */
export function writeTrace(writer: CborWriter, request: ForwardableRequest): void {
  const trace = traceOf(request)
  if (trace === undefined) return
  writer.text(trace.traceparent)
  writer.text(trace.tracestate)
}

/** Returns the request with the trace context that follows. */
export function readTrace(reader: CborReader, request: ForwardableRequest): ForwardableRequest {
  const trace = { traceparent: reader.text(), tracestate: reader.text() }
  return isTraceable(request) && isTraceContext(trace) ? { ...request, trace } : reader.fail('invalid trace context')
}
