/**
 * Join requests, their responses and the metadata file `join` as JSON (docs/internals/format.md).
 * - Each field is checked. Unknown fields are dropped, so a later release can add some.
 * - No text has control characters, because texts are logged.
 */

import type { JoinRequest, JoinResponse, StoredJoinState } from '../../host/contracts/join-messages.ts'
import { isToken } from '../../host/contracts/loss.ts'
import { ADDRESS_LENGTH_MAX, SEEDS_MAX } from '../../host/options/join-options.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isPeerId, MAX_PEER_ID } from '../../model/ids.ts'
import { isDynamicConfig, oneOf } from '../../model/members/member-list.ts'
import { isZxid } from '../../model/zxid.ts'
import { isRecord } from '../../platform/option-checks.ts'

/** Returns the checked value, or throws. */
type Read = (value: unknown, name: string) => unknown
type Fields = Readonly<Record<string, Read>>

const MESSAGE_BYTES_MAX = 1024 * 1024
const DATE_MAX = 8.64e15

/** The fields and kinds that have another name in the JSON. */
const JSON_NAMES = new Map([
  ['acceptor', 'pledges'],
  ['bootstrapId', 'founding'],
  ['initialVoters', 'founders'],
  ['joining', 'newcomer'],
  ['memberConfig', 'seat'],
  ['query', 'survey'],
])

function jsonName(name: string): string {
  return JSON_NAMES.get(name) ?? name
}

function when(fits: (value: unknown) => boolean): Read {
  return (value, name) => {
    if (!fits(value)) throw new Error(`${name} is invalid`)
    return value
  }
}

function optional(read: Read): Read {
  return (value, name) => (value === undefined ? undefined : read(value, name))
}

function listOf(read: Read, min: number, max: number): Read {
  const array = when(value => Array.isArray(value) && value.length >= min && value.length <= max)
  return (value, name) => (array(value, name) as unknown[]).map(each => read(each, name))
}

function record(fields: Fields): Read {
  return (value, name) => {
    const given = when(isRecord)(value, name) as Record<string, unknown>
    const entries = Object.entries(fields).map(([field, read]) => [
      field,
      read(given[jsonName(field)], jsonName(field)),
    ])
    return Object.fromEntries(entries.filter(([, each]) => each !== undefined))
  }
}

const text = (max: number) =>
  when(value => typeof value === 'string' && value.length <= max && /^\P{Cc}+$/u.test(value))
const whole = (min: number, max: number) =>
  when(value => Number.isInteger(value) && (value as number) >= min && (value as number) <= max)
const count = whole(1, Number.MAX_SAFE_INTEGER)
const flag = when(value => typeof value === 'boolean')
const id = when(isPeerId)
const incarnation = when(value => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value))
const nonce = incarnation
const address = text(ADDRESS_LENGTH_MAX)
const description = {
  incarnation,
  address,
  id: optional(id),
  zone: optional(text(255)),
  service: optional(text(255)),
  clientAddress: optional(address),
  secureClientAddress: optional(address),
  volatile: optional(flag),
  stay: optional(when(oneOf('permanent', 'temporary'))),
  process: optional(text(600)),
  node: optional(text(255)),
}
const voters = listOf(record({ ...description, id, volatile: flag }), 1, 7)
const ballot = record({ round: count, by: incarnation })
const proposal = record({ ballot, initialVoters: voters })
const acceptor = record({
  promised: optional(ballot),
  accepted: optional(proposal),
  chosen: optional(voters),
  witness: optional(flag),
})
const memberConfig = { id, list: when(isDynamicConfig) }
const copy = record({
  incarnation: text(32),
  address,
  role: when(oneOf('looking', 'leading', 'following')),
  faulty: flag,
  epoch: whole(0, 2 ** 32 - 1),
  zxid: when(isZxid),
  time: whole(0, DATE_MAX),
  unused: flag,
  logged: optional(memberConfig.list),
})
const token = when(isToken)
const loss = record({ token, address, missing: listOf(id, 0, MAX_PEER_ID), message: text(4096), next: text(4096) })
const sender = { ensemble: when(value => typeof value === 'string'), from: record(description) }

const requests: Record<JoinRequest['kind'], Fields> = {
  query: {
    ...sender,
    nonce: optional(nonce),
    lockOf: description.process,
    testStore: optional(flag),
    testBytes: optional(whole(0, Number.MAX_SAFE_INTEGER)),
    avoidLeading: optional(flag),
    storeLostMs: optional(whole(0, Number.MAX_SAFE_INTEGER)),
  },
  recover: { ...sender, token: optional(token) },
  supersede: { ...sender, list: memberConfig.list, ifUnused: optional(flag) },
  prepare: { ...sender, ballot },
  accept: { ...sender, plan: proposal },
  admit: { ...sender, bootstrapId: optional(text(255)), update: optional(flag) },
}

const cause = record({ code: text(100), message: text(1000), next: text(1000) })

const responses: Record<JoinResponse['kind'], Fields> = {
  joining: {
    self: record(description),
    volatile: flag,
    expect: optional(count),
    knows: listOf(address, 0, SEEDS_MAX + 1),
    acceptor,
    waits: cause,
    contact: optional(address),
  },
  member: {
    ...memberConfig,
    serving: flag,
    leader: optional(id),
    copy: optional(copy),
    loss: optional(loss),
    store: optional(when(oneOf('same', 'mixed', 'other', 'unknown'))),
    lockLooksFree: optional(flag),
    hasStore: optional(flag),
    noLease: optional(cause),
    initialVoters: optional(voters),
  },
  admitted: { memberConfig: record(memberConfig) },
  displaced: {},
  loss: { loss },
  recovered: {},
  refused: { reason: text(1000) },
}

function renameFields(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (!isRecord(value)) return value
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [names.get(name) ?? name, each]))
}

function toJson(value: object): string {
  return JSON.stringify(value, (field, each) => {
    if (field === 'kind') return jsonName(each)
    return renameFields(each, JSON_NAMES)
  })
}

export function encodeJoinState(state: StoredJoinState): string {
  return toJson(state)
}

/** The store has verified the file's checksum, so its values are not checked again. */
export function decodeJoinState(json: string): StoredJoinState {
  const names = new Map(['acceptor', 'initialVoters', 'memberConfig'].map(name => [jsonName(name), name]))
  return JSON.parse(json, (_, each) => renameFields(each, names))
}

export function encodeJoinMessage(message: JoinRequest | JoinResponse): Uint8Array {
  return new TextEncoder().encode(toJson(message))
}

/** Throws PROTOCOL_ERROR. */
export function decodeJoinRequest(bytes: Uint8Array): JoinRequest {
  return decode(bytes, requests, 'join request') as JoinRequest
}

/** Throws PROTOCOL_ERROR. */
export function decodeJoinResponse(bytes: Uint8Array): JoinResponse {
  return decode(bytes, responses, 'join response') as JoinResponse
}

function decode(bytes: Uint8Array, kinds: Readonly<Record<string, Fields>>, what: string): unknown {
  try {
    if (bytes.length > MESSAGE_BYTES_MAX) throw new Error(`it has more than ${MESSAGE_BYTES_MAX} bytes`)
    const message = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
    const kind = Object.keys(kinds).find(each => jsonName(each) === message?.kind)
    if (kind === undefined) throw new Error('kind is invalid')
    return record({ kind: () => kind, ...kinds[kind] })(message, what)
  } catch (cause) {
    throw new ZooKeeperError('PROTOCOL_ERROR', `malformed ${what}: ${(cause as Error).message}`)
  }
}
