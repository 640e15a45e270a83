/**
 * The place and form of a map's recorded `ttl`. docs/internals/format.md "Shared values and maps".
 *
 * - It lies outside of the map, so that no reader of the map or of a subtree around it sees it.
 * - It holds for one life of the map's znode. So other znodes that later take that path do not expire.
 */
import { hashOfPath } from '../../model/tree/ticket-paths.ts'
import { chrootOf } from '../session/client-internals.ts'
import { Chroot } from '../values/chroot.ts'
import { keyOfName } from './key-names.ts'

export const TTL_PATHS = '/zookeeper/vivarium-ttl-'

type Data = Uint8Array | null | undefined

/** The path of the record. @param map includes the chroot */
export function ttlPath(map: string, czxid: bigint): string {
  return `${TTL_PATHS}${hashOfPath(map)}-${czxid.toString(16)}`
}

/** `ttlPath` for a map as `zk` names it. The result is for a client without a chroot. */
export function ttlPathFor(zk: object, map: string, czxid: bigint): string {
  return ttlPath(new Chroot(chrootOf(zk)).toServer(map), czxid)
}

export function recordOf(ttl: number): Uint8Array {
  return new TextEncoder().encode(String(ttl))
}

/** Undefined unless the data are a record. */
export function recordedTtl(data: Data): number | undefined {
  const ttl = Number(new TextDecoder().decode(data ?? undefined))
  return ttl > 0 ? ttl : undefined
}

/** Whether a map takes its child for an entry. */
export function isEntry(name: string, data: Data): boolean {
  return Boolean(data?.length) && keyOfName(name) !== undefined
}

/** Whether the recorded `ttl` of its map has ended an entry. A script's export may have no `mtime`. */
export function hasExpired(mtime: number, ttl: number | undefined, now: number): boolean {
  return ttl !== undefined && mtime !== 0 && mtime + ttl <= now
}
