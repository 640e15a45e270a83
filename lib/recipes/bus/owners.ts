/** Which instance owns a key: the key belongs to a share, and a `Partition` gives each share a holder. */
import { defaultIfEmpty, filter, firstValueFrom, fromEvent, map, type Observable, takeUntil } from 'rxjs'
import { badArguments } from '../../client/values/client-options.ts'
import { validatePath } from '../../model/tree/path.ts'
import { ID_LENGTH } from '../../platform/transport/bus-network.ts'
import { partitionView$ } from '../groups/partition-view.ts'
import { unlessStale } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { servicePath } from './bus-znodes.ts'

export const SHARES = 64

/** An instance that serves. */
export interface Owner {
  readonly id: string
  /** Its option `name`. */
  readonly name: string
}

/** FNV-1a over the UTF-16 code units, and the finalizer of MurmurHash3, which spreads similar keys. */
export function shareOf(key: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) >>> 0) % SHARES
}

/** Names a share in frames. */
export function shareName(service: string, share: number): string {
  return `${service}/${share}`
}

export function contenderOf({ id, name }: Owner): string {
  return `${id} ${name}`
}

/** The owner of each share, now and after every change. Undefined for a share that is free or being released. */
export function owners$(zk: AnyClient, path: string, service: string): Observable<readonly (Owner | undefined)[]> {
  return partitionView$(zk, servicePath(path, service)).pipe(
    map(({ members, holders }) => {
      const owners = new Map(
        members.map(({ id, name }) => [id, { id: name.slice(0, ID_LENGTH), name: name.slice(ID_LENGTH + 1) }]),
      )
      return Array.from({ length: SHARES }, (_, share) => owners.get(holders.get(`${share}`) ?? ''))
    }),
  )
}

/** Resolves when no instance serves, or the signal has aborted. */
export async function untilUnserved(zk: AnyClient, path: string, service: string, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return
  const unserved$ = partitionView$(zk, servicePath(path, service)).pipe(
    unlessStale,
    filter(({ members }) => members.length === 0),
    takeUntil(fromEvent(signal, 'abort')),
    defaultIfEmpty(undefined),
  )
  await firstValueFrom(unserved$)
}

/** Throws BAD_ARGUMENTS unless this can be the name of a service. */
export function checkService(service: string, path: string): void {
  if (typeof service === 'string' && /^[^/]{1,255}$/.test(service) && validatePath(`/${service}`) === undefined) return
  throw badArguments(`Bus ${path}: a service needs the name of a znode, of at most 255 characters`, path)
}
