/**
 * Join requests and responses as JSON (docs/internals/format.md).
 * - Each field is checked. Unknown fields are dropped, so a later release can add some.
 * - No text has control characters, because texts are logged.
 */

import { ZooKeeperError } from '../../model/errors.js'
import { isPeerId } from '../../model/ids.js'
import { isDynamicConfig } from '../../model/members/member-list.js'
import { isRecord } from '../../platform/option-checks.js'
import { ADDRESS_LENGTH_MAX, SEEDS_MAX } from '../options/join-options.js'
import type { JoinRequest, JoinResponse } from './messages.js'
import { isCopy, isLoss, isToken } from './recovery/loss.js'

/** Returns the checked value, or throws. */
type Read = (value: unknown, name: string) => unknown
type Fields = Readonly<Record<string, Read>>

const MESSAGE_BYTES_MAX = 1024 * 1024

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
  const whole = when(value => Array.isArray(value) && value.length >= min && value.length <= max)
  return (value, name) => (whole(value, name) as unknown[]).map(each => read(each, name))
}

function record(fields: Fields): Read {
  return (value, name) => {
    const given = when(isRecord)(value, name) as Record<string, unknown>
    const entries = Object.entries(fields).map(([field, read]) => [field, read(given[field], field)])
    return Object.fromEntries(entries.filter(([, each]) => each !== undefined))
  }
}

const text = (max: number) =>
  when(value => typeof value === 'string' && value.length <= max && /^\P{Cc}+$/u.test(value))
const count = when(value => Number.isSafeInteger(value) && (value as number) > 0)
const flag = when(value => typeof value === 'boolean')
const id = when(isPeerId)
const incarnation = when(value => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value))
const address = text(ADDRESS_LENGTH_MAX)
const description = {
  incarnation,
  address,
  id: optional(id),
  zone: optional(text(255)),
  clientAddress: optional(address),
  secureClientAddress: optional(address),
  volatile: optional(flag),
  stay: optional(when(value => value === 'permanent' || value === 'temporary')),
}
const voters = listOf(record({ ...description, id, volatile: flag }), 1, 7)
const ballot = record({ round: count, by: incarnation })
const proposal = record({ ballot, founders: voters })
const membership = { id, list: when(isDynamicConfig) }
const sender = { ensemble: when(value => typeof value === 'string'), from: record(description) }

const requests: Record<JoinRequest['kind'], Fields> = {
  survey: sender,
  recover: { ...sender, token: optional(when(isToken)) },
  supersede: { ...sender, list: membership.list, ifUnused: optional(flag) },
  prepare: { ...sender, ballot },
  accept: { ...sender, plan: proposal },
  admit: { ...sender, founding: optional(text(255)), update: optional(flag) },
}

const responses: Record<JoinResponse['kind'], Fields> = {
  newcomer: {
    self: record(description),
    volatile: flag,
    expect: optional(count),
    knows: listOf(address, 0, SEEDS_MAX + 1),
    pledges: record({
      promised: optional(ballot),
      accepted: optional(proposal),
      chosen: optional(voters),
      witness: optional(flag),
    }),
    waits: optional(record({ code: text(100), message: text(1000), next: text(1000) })),
    contact: optional(address),
  },
  member: {
    ...membership,
    serving: flag,
    leader: optional(id),
    copy: optional(when(isCopy)),
    loss: optional(when(isLoss)),
    founders: optional(voters),
  },
  admitted: { seat: record(membership) },
  displaced: {},
  loss: { loss: when(isLoss) },
  recovered: {},
  refused: { reason: text(1000) },
}

export function encodeJoinMessage(message: JoinRequest | JoinResponse): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(message))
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
    const kind = when(value => typeof value === 'string' && Object.hasOwn(kinds, value))
    return record({ kind, ...kinds[kind(message?.kind, 'kind') as string] })(message, what)
  } catch (cause) {
    throw new ZooKeeperError('PROTOCOL_ERROR', `malformed ${what}: ${(cause as Error).message}`)
  }
}
