import { expect } from 'chai'
import { NO_SESSION } from '../../../lib/model/ids.ts'
import type { ClientRequest } from '../../../lib/model/messages/request.ts'
import type { Response } from '../../../lib/model/messages/response.ts'
import type { WatchEvent } from '../../../lib/model/messages/watch-event.ts'
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import { AS_CONTAINER, CONTAINER, PERSISTENT_SEQUENTIAL_WITH_TTL } from '../../../lib/model/tree/create-mode.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { flatMessages } from '../../../lib/thread/batch/flat-messages.ts'
import { ValueReader, ValueWriter } from '../../../lib/thread/batch/values.ts'
import type { ToApplication, ToPeer } from '../../../lib/thread/messages.ts'

const path = '/größe'
const data = Uint8Array.of(0, 127, 128, 255)
const trace = { traceparent: 'parent', tracestate: 'state' }
const times = { czxid: zxid(1, 2), mzxid: zxid(3, 4), pzxid: zxid(5, 2 ** 32 - 1), ctime: 2 ** 41, mtime: 2 ** 42 }
const stat = {
  ...times,
  version: -7,
  cversion: 8,
  aversion: 9,
  ephemeralOwner: NO_SESSION,
  dataLength: 4,
  numChildren: 6,
}
const container = {
  kind: 'create',
  path,
  data: null,
  acl: OPEN_ACL_UNSAFE,
  mode: CONTAINER,
  lifetime: AS_CONTAINER,
} as const

// With `Required`, a new field does not compile until it is in these samples.
const requests: Required<ClientRequest>[] = [
  {
    ...container,
    data,
    acl: READ_ACL_UNSAFE,
    mode: PERSISTENT_SEQUENTIAL_WITH_TTL,
    lifetime: { kind: 'ttl', ttlMs: 5 },
    trace,
    durable: false,
  },
  { kind: 'delete', path, version: 3, trace, durable: true },
  { kind: 'setData', path, data: new Uint8Array(2000).fill(200).subarray(1000), version: -1, trace, durable: false },
  { kind: 'check', path, version: 1, read: { of: 'children', zxid: zxid(1, 2) } },
  {
    kind: 'multi',
    steps: [container, { kind: 'setData', path, data: new Uint8Array(), version: 0 }],
    trace,
    durable: false,
  },
  { kind: 'multiRead', steps: [{ kind: 'getChildren', path, watch: false }] },
  { kind: 'exists', path, watch: true },
  { kind: 'getData', path, watch: false },
  { kind: 'getAcl', path },
  { kind: 'addWatch', path, mode: 'persistent', wantsSiblings: true },
  { kind: 'removeWatches', path, type: 'any' },
  { kind: 'sync', path, trace },
]
const responses: Required<Response>[] = [
  { kind: 'error', code: 'NO_NODE' },
  { kind: 'stat', stat },
  { kind: 'created', path, stat },
  { kind: 'data', data, stat },
  { kind: 'children', children: ['a', 'b'], stat },
  { kind: 'acl', acl: READ_ACL_UNSAFE, stat },
  { kind: 'multi', failed: false, results: [{ kind: 'done' }, { kind: 'stat', stat }] },
  { kind: 'multiRead', results: [{ kind: 'data', data: null, stat }] },
  { kind: 'count', count: 3 },
  { kind: 'unstored', needs: zxid(1, 2), response: { kind: 'stat', stat } },
]
const event: Required<WatchEvent> = { type: 'deleted', path, zxid: zxid(1, 2), siblings: ['a'] }

function batchOf(messages: readonly (ToPeer | ToApplication)[]): unknown[] {
  const writer = new ValueWriter()
  for (const message of messages) flatMessages.write(writer, message)
  return structuredClone(writer.take())
}

describe('a batch of messages between the threads', () => {
  it('keeps every field, and the order', () => {
    const messages: (ToPeer | ToApplication)[] = [
      ...requests.map((request, cxid) => ({ kind: 'request', id: 1, cxid, request }) as const),
      { kind: 'detach', id: 2 },
      ...responses.map((response, cxid) => ({ kind: 'reply', id: 3, cxid, zxid: zxid(4, 5), response }) as const),
      { kind: 'event', id: 6, event },
      { kind: 'event', id: 7, event: { type: 'created', path, zxid: undefined } },
    ]
    const reader = new ValueReader(batchOf(messages))
    expect(messages.map(() => flatMessages.read(reader))).to.eql(messages)
    expect(reader.isDone).to.equal(true)
  })

  it('has no object for the create of a lock, or for its answer', () => {
    const batch = batchOf([
      { kind: 'request', id: 1, cxid: 1, request: { kind: 'multi', steps: [{ ...container, data }] } },
      { kind: 'reply', id: 1, cxid: 1, zxid: zxid(1, 1), response: { kind: 'created', path, stat } },
    ])
    expect(batch.filter(value => value instanceof Object)).to.eql([])
  })
})
