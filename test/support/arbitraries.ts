/**
 * fast-check arbitraries for every value that crosses a codec.
 * - The limits of every integer are frequent.
 * - Texts are any well-formed Unicode, and include names that are special on plain objects.
 * - Data may be null or empty.
 */
import type { Arbitrary } from 'fast-check'
import * as fc from 'fast-check'
import { type ReplyCode, zookeeperCodes } from '../../lib/model/errors.ts'
import type { PeerId, SessionId } from '../../lib/model/ids.ts'
import type { PeerMessage } from '../../lib/model/messages/messages.ts'
import type { ForwardableRequest, MultiStep, ObservedState } from '../../lib/model/messages/request.ts'
import type { Proposal, StepTxn, Txn } from '../../lib/model/messages/txn.ts'
import type { Acl, Identities } from '../../lib/model/tree/acl.ts'
import { createModeFromFlag, type Lifetime } from '../../lib/model/tree/create-mode.ts'
import type { StateDigest } from '../../lib/model/tree/digest.ts'
import type { SessionRecord } from '../../lib/model/tree/session-record.ts'
import type { Znode } from '../../lib/model/tree/znode.ts'
import { CONTAINER_SENTINEL, type Owner, TTL_MAX_MS, ttlSentinel } from '../../lib/model/tree/znode.ts'
import type { Zxid } from '../../lib/model/zxid.ts'

const edges = [0, 1, 23, 24, 0xff, 0x100, 0xffff, 0x10000, 0x7fffffff, 0x80000000, 0xffffffff]

export const uint32: Arbitrary<number> = fc.oneof(fc.constantFrom(...edges), fc.integer({ min: 0, max: 0xffffffff }))
export const int32: Arbitrary<number> = fc.oneof(
  fc.constantFrom(-1, -24, -25, -0x100, -0x101, -0x10000, -0x10001, -0x80000000, 0, 23, 24, 0x7fffffff),
  fc.integer(),
)
export const uint53: Arbitrary<number> = fc.oneof(
  fc.constantFrom(...edges, 0x100000000, 1_790_000_000_000, Number.MAX_SAFE_INTEGER),
  fc.nat({ max: Number.MAX_SAFE_INTEGER }),
)

export const text: Arbitrary<string> = fc.oneof(
  fc.constantFrom(
    '',
    '__proto__',
    'constructor',
    'é',
    '\ufeffbom',
    '\ufffd',
    '😀',
    '\u0000',
    'x'.repeat(23),
    'y'.repeat(256),
  ),
  fc.string({ unit: 'grapheme', maxLength: 30 }),
  fc.string({ unit: 'binary', maxLength: 30 }),
)

/** A path by ZooKeeper's grammar. */
export const path: Arbitrary<string> = fc
  .array(
    fc.oneof(
      fc.constantFrom('a', 'config', '__proto__', 'toString', 'lock-0000000001', 'zoë'),
      fc
        .string({ unit: 'grapheme-ascii', minLength: 1, maxLength: 12 })
        .map(name => name.replaceAll('/', '_'))
        .filter(name => name !== '.' && name !== '..'),
    ),
    { maxLength: 4 },
  )
  .map(names => `/${names.join('/')}`)

export const bytes: Arbitrary<Uint8Array> = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.constantFrom(0, 23, 24, 255, 256, 20_000).map(length => new Uint8Array(length).fill(7)),
)
export const data: Arbitrary<Uint8Array | null> = fc.option(bytes, { freq: 8 })

export const zxid: Arbitrary<Zxid> = fc.record({ epoch: uint32, counter: uint32 })
const sum = fc.record({ high: uint32, low: uint32 })
export const digest: Arbitrary<StateDigest> = fc.record(
  { high: uint32, low: uint32, system: sum },
  { requiredKeys: ['high', 'low'] },
)
export const sessionId = fc
  .tuple(uint32, uint32)
  .map(words => words.map(word => word.toString(16).padStart(8, '0')).join('') as SessionId)
export const peerId = fc.integer({ min: 1, max: 254 }) as Arbitrary<number> as Arbitrary<PeerId>
export const password: Arbitrary<Uint8Array> = fc.uint8Array({ minLength: 16, maxLength: 16 })
export const owner: Arbitrary<Owner | undefined> = fc.oneof(
  fc.option(sessionId, { nil: undefined }),
  fc.constant(CONTAINER_SENTINEL),
  fc.integer({ min: 1, max: TTL_MAX_MS }).map(ttlSentinel),
)
export const acl: Arbitrary<Acl> = fc.array(fc.record({ perms: int32, scheme: text, id: text }), { maxLength: 4 })
export const identities: Arbitrary<Identities> = fc.array(fc.record({ scheme: text, id: text }), { maxLength: 3 })
export const replyCode: Arbitrary<ReplyCode> = fc.constantFrom(...(Object.keys(zookeeperCodes) as ReplyCode[]))

/** One arbitrary for each kind. A new member of the union does not compile until it has one. */
type ByKind<U extends { readonly kind: string }> = {
  readonly [K in U['kind']]: Arbitrary<Extract<U, { readonly kind: K }>>
}
const anyOf = <U extends { readonly kind: string }>(byKind: ByKind<U>): Arbitrary<U> =>
  fc.oneof(...(Object.values(byKind) as Arbitrary<U>[]))
const kind = <K extends string>(name: K): Arbitrary<K> => fc.constant(name)

const stepTxns: ByKind<StepTxn> = {
  create: fc.record({ kind: kind('create'), path, data, acl, owner, parentCversion: int32 }),
  delete: fc.record({ kind: kind('delete'), path, replaces: zxid }),
  setData: fc.record({ kind: kind('setData'), path, data, version: int32, replaces: zxid }),
  check: fc.record({ kind: kind('check'), path, version: int32 }),
  error: fc.record({ kind: kind('error'), code: replyCode }),
}
const word = fc.string({ minLength: 1 })
const members = fc.array(
  fc.record(
    { id: peerId, address: word, role: fc.constantFrom('participant', 'observer'), weight: uint32, zone: word },
    { requiredKeys: ['id', 'address', 'role'] },
  ),
  { maxLength: 4 },
)
const list = fc.record(
  { version: zxid, members, former: members, lastId: peerId },
  { requiredKeys: ['version', 'members'] },
)
const change = fc.record({ join: members, leave: fc.array(peerId), members, version: zxid }, { requiredKeys: [] })
export const txns: ByKind<Txn> = {
  ...stepTxns,
  reconfig: fc.record({ kind: kind('reconfig'), list, replaces: zxid, follows: zxid }),
  setAcl: fc.record({ kind: kind('setAcl'), path, acl, version: int32 }),
  createSession: fc.record({ kind: kind('createSession'), session: sessionId, timeoutMs: uint32, password }),
  closeSession: fc.record(
    { kind: kind('closeSession'), session: sessionId, deletes: fc.array(fc.record({ path, replaces: zxid })) },
    { requiredKeys: ['kind', 'session'] },
  ),
  multi: fc.record({ kind: kind('multi'), steps: fc.array(anyOf<StepTxn>(stepTxns), { maxLength: 5 }) }),
}
export const txn: Arbitrary<Txn> = anyOf(txns)

const createMode = fc.constantFrom(0, 1, 2, 3, 5, 6, 7).map(createModeFromFlag)
const lifetime: Arbitrary<Lifetime> = fc.oneof(
  fc.constant<Lifetime>({ kind: 'container' }),
  fc.record({ kind: kind('ttl'), ttlMs: fc.integer({ min: 1, max: 2 ** 40 - 1 }) }),
)
const readMark: Arbitrary<ObservedState> = fc.record({ of: fc.constantFrom('data', 'children', 'absence'), zxid })
const multiSteps: ByKind<MultiStep> = {
  create: fc.record(
    { kind: kind('create'), path: text, data, acl, mode: createMode, lifetime },
    { requiredKeys: ['kind', 'path', 'data', 'acl', 'mode'] },
  ),
  delete: fc.record({ kind: kind('delete'), path: text, version: int32 }),
  setData: fc.record({ kind: kind('setData'), path: text, data, version: int32 }),
  check: fc.record(
    { kind: kind('check'), path: text, version: int32, read: readMark },
    { requiredKeys: ['kind', 'path', 'version'] },
  ),
}
const forwardedRequests: ByKind<ForwardableRequest> = {
  ...multiSteps,
  setAcl: fc.record({ kind: kind('setAcl'), path: text, acl, version: int32 }),
  createSession: fc.record({ kind: kind('createSession'), session: sessionId, timeoutMs: uint32, password }),
  closeSession: fc.record({ kind: kind('closeSession') }),
  invalid: fc.record({ kind: kind('invalid'), code: replyCode }),
  multi: fc.record({ kind: kind('multi'), steps: fc.array(anyOf<MultiStep>(multiSteps), { maxLength: 5 }) }),
  reconfig: fc.record({ kind: kind('reconfig'), change }, { requiredKeys: ['kind'] }),
  sync: fc.record({ kind: kind('sync'), path: text }),
}
const forwardedRequest: Arbitrary<ForwardableRequest> = anyOf(forwardedRequests)

/** A proposal that is not encoded yet, so `record` is absent. */
export const proposal: Arbitrary<Proposal> = fc.record({
  zxid,
  previous: zxid,
  session: sessionId,
  cxid: uint53,
  time: uint53,
  txn,
})

export const znode: Arbitrary<Znode> = fc.record({
  data,
  acl,
  czxid: zxid,
  mzxid: zxid,
  pzxid: zxid,
  ctime: uint53,
  mtime: uint53,
  version: int32,
  cversion: int32,
  aversion: int32,
  owner,
})
export const sessionRecord: Arbitrary<SessionRecord> = fc.record({ session: sessionId, timeoutMs: uint32, password })

const share = fc.integer({ min: 0, max: 1_000_000 })
const voter = fc.record({ id: peerId, weight: share, group: share }, { requiredKeys: ['id', 'weight'] })
const voterSets = fc.array(fc.array(voter, { maxLength: 7 }), { maxLength: 3 })

export const peerMessages: ByKind<PeerMessage> = {
  notification: fc
    .record(
      {
        kind: kind('notification'),
        role: fc.constantFrom('looking', 'following', 'leading', 'observing', 'repairing'),
        leader: peerId,
        zxid,
        epoch: uint32,
        round: uint32,
        unsynced: fc.constant(true as const),
        empty: fc.constant(true as const),
        origin: fc.constant(true as const),
        promised: uint32,
        suspects: fc.constant(true as const),
        hasLed: fc.constant(true as const),
        lists: fc.record({ epoch: uint32, voterSets }),
        voterSets,
      },
      { requiredKeys: ['kind', 'role', 'leader', 'zxid', 'epoch', 'round'] },
    )
    .filter(each => !(each.lists && each.voterSets)),
  learnerInfo: fc.record({
    kind: kind('learnerInfo'),
    role: fc.constantFrom('participant', 'observer'),
    acceptedEpoch: uint32,
  }),
  probe: fc.record({ kind: kind('probe') }),
  probeAck: fc.record({ kind: kind('probeAck'), stalledMs: uint32, diskLow: fc.boolean() }),
  probeRequest: fc.record({ kind: kind('probeRequest'), leader: peerId }),
  sessionAges: fc.record({
    kind: kind('sessionAges'),
    epoch: uint32,
    ping: uint32,
    ages: fc.array(fc.tuple(sessionId, uint32), { maxLength: 5 }),
  }),
  sessionsTouched: fc.record({
    kind: kind('sessionsTouched'),
    ping: uint32,
    elapsedMs: uint32,
    sessions: fc.array(sessionId, { maxLength: 5 }),
  }),
  voteRequest: fc.record({ kind: kind('voteRequest'), zxid, epoch: uint32 }),
  voteGrant: fc.record({ kind: kind('voteGrant') }),
  leaderInfo: fc.record({ kind: kind('leaderInfo'), epoch: uint32 }),
  ackEpoch: fc.record(
    {
      kind: kind('ackEpoch'),
      currentEpoch: uint32,
      lastZxid: zxid,
      counted: fc.boolean(),
      setAside: fc.constant(true as const),
    },
    { requiredKeys: ['kind', 'currentEpoch', 'lastZxid', 'counted'] },
  ),
  diff: fc.record({ kind: kind('diff'), after: zxid }),
  truncate: fc.record({ kind: kind('truncate'), after: zxid }),
  snapshotBegin: fc.record({ kind: kind('snapshotBegin'), zxid, time: uint53, digest }),
  snapshotChunk: fc.record({ kind: kind('snapshotChunk'), bytes }),
  snapshotHistory: fc.record({ kind: kind('snapshotHistory'), bytes: fc.uint8Array() }),
  snapshotEnd: fc.record({ kind: kind('snapshotEnd') }),
  proposal: fc.record({ kind: kind('proposal'), proposal }),
  inform: fc.record({ kind: kind('inform'), proposal }),
  newLeader: fc.record(
    { kind: kind('newLeader'), epoch: uint32, zxid, former: voterSets },
    { requiredKeys: ['kind', 'epoch', 'zxid'] },
  ),
  ackNewLeader: fc.record({ kind: kind('ackNewLeader'), epoch: uint32 }),
  upToDate: fc.record({ kind: kind('upToDate'), committed: zxid }),
  ack: fc.record({ kind: kind('ack'), zxid }),
  commit: fc.record({ kind: kind('commit'), zxid }),
  leaderAck: fc.record({ kind: kind('leaderAck'), zxid, committed: zxid }),
  ping: fc.record(
    { kind: kind('ping'), number: uint32, heard: uint32, lagging: fc.array(peerId, { minLength: 1 }) },
    { requiredKeys: ['kind', 'number', 'heard'] },
  ),
  pong: fc.record(
    {
      kind: kind('pong'),
      number: uint32,
      touched: fc.array(sessionId, { maxLength: 20 }),
      mark: fc.record({ zxid, digest }),
    },
    { requiredKeys: ['kind', 'number', 'touched'] },
  ),
  request: fc.record(
    {
      kind: kind('request'),
      session: sessionId,
      cxid: uint53,
      identities,
      local: fc.constant(true as const),
      durable: fc.constant(true as const),
      request: forwardedRequest,
    },
    { requiredKeys: ['kind', 'session', 'cxid', 'identities', 'request'] },
  ),
  refused: fc.record({ kind: kind('refused'), session: sessionId, cxid: uint53, code: replyCode }),
  synced: fc.record({ kind: kind('synced'), session: sessionId, cxid: uint53, zxid }),
  revalidate: fc.record({ kind: kind('revalidate'), session: sessionId, password }),
  revalidated: fc.record({ kind: kind('revalidated'), session: sessionId, valid: fc.boolean(), proposed: zxid }),
  diverged: fc.record({ kind: kind('diverged'), zxid, judged: fc.boolean() }),
}
export const peerMessage: Arbitrary<PeerMessage> = anyOf(peerMessages)
