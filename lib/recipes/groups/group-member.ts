/**
 * A group member in the tree: an ephemeral znode with the JSON `{ "address": …, "health": …, "data": … }`.
 * Each field is optional. Data in any other format are shown as they are.
 */
import type { Stat } from '../../client/values/stat.js'
import { ZooKeeperError } from '../../model/errors.js'
import { nameOf } from '../../model/tree/path.js'

/** The details that a member publishes. */
export interface MemberProfile<T> {
  /** The member's address, in any format that its users understand. @default none */
  readonly address?: string | undefined
  /** `down` signals that the member should get no traffic. It stays a member. @default 'up' */
  readonly health?: 'up' | 'down' | undefined
  /** Anything that JSON can hold. @default none */
  readonly data?: T | undefined
}

/** A member, as others see it. */
export interface GroupMember<T> {
  readonly name: string
  readonly address: string | undefined
  readonly health: 'up' | 'down'
  /** As its process wrote them; the type is not checked. Undefined if there are none, or if they are not text. */
  readonly data: T | undefined
  /** When it joined, or rejoined after an expiry, by the leader's clock. */
  readonly since: Date
  /** Its znode. */
  readonly path: string
}

export const PROFILE: readonly string[] = ['address', 'health', 'data']

/** Copies the fields of a profile. Throws BAD_ARGUMENTS for an invalid one. */
export function checkedProfile<T>({ address, health, data }: MemberProfile<T>, path: string): MemberProfile<T> {
  if (address !== undefined && typeof address !== 'string')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'a member: address must be a string', { path })
  if (health !== undefined && health !== 'up' && health !== 'down')
    throw new ZooKeeperError('BAD_ARGUMENTS', "a member: health must be 'up' or 'down'", { path })
  return { address, health, data }
}

/** Never throws, because any client can create a member. */
export function memberOf<T>(path: string, bytes: Uint8Array | undefined, stat: Stat): GroupMember<T> {
  const value = readable(bytes)
  const profile = isProfile(value) ? value : { data: value }
  return {
    name: nameOf(path),
    address: typeof profile.address === 'string' ? profile.address : undefined,
    health: profile.health === 'down' ? 'down' : 'up',
    data: profile.data as T | undefined,
    since: new Date(stat.ctime),
    path,
  }
}

function isProfile(value: unknown): value is MemberProfile<unknown> {
  return typeof value === 'object' && value !== null && Object.keys(value).every(key => PROFILE.includes(key))
}

/** Decodes JSON, and falls back to text, then to undefined. */
function readable(bytes: Uint8Array | undefined): unknown {
  if (bytes === undefined || bytes.length === 0) return undefined
  let text: string
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return undefined
  }
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}
