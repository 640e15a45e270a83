/**
 * A member of a group in the tree: an ephemeral znode whose data are `{ "address": …, "health": …, "data": … }` in JSON.
 * Each field may be missing. The data of members that do not follow this format are shown as they are.
 */
import type { Stat } from '../../client/values/stat.js'
import { ZooKeeperError } from '../../model/errors.js'
import { nameOf } from '../../model/tree/path.js'

/** What a member tells of itself. */
export interface MemberProfile<T> {
  /** Where others reach it, in any form that they understand. @default none */
  readonly address?: string | undefined
  /** `down` asks others to leave it alone. It stays a member. @default 'up' */
  readonly health?: 'up' | 'down' | undefined
  /** Anything that JSON can hold. @default none */
  readonly data?: T | undefined
}

/** A member, as others see it. */
export interface GroupMember<T> {
  readonly name: string
  readonly address: string | undefined
  readonly health: 'up' | 'down'
  /** As its process wrote it; the type is not checked. Undefined if there are none, or if they are no text. */
  readonly data: T | undefined
  /** When it joined, by the leader's clock. After an expiry it has joined anew. */
  readonly since: Date
  /** Its znode. */
  readonly path: string
}

export const PROFILE: readonly string[] = ['address', 'health', 'data']

/** Copies the fields of a profile. Throws BAD_ARGUMENTS for a wrong one. */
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

/** JSON, or else text, or else nothing. */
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
