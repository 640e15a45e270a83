/**
 * What a bus keeps in the tree.
 * - `key` authenticates the connections. The instances create another one when it is deleted.
 * - `instances/` is a group. A member's name is its id, and `@` with its address if it listens.
 * - `services/<name>` is a partition. A member's name is its instance's id, a blank, and its instance's name.
 */
import { concatMap, filter, map, type Observable, pairwise, skipWhile, startWith } from 'rxjs'
import type { ClientRandom } from '../../client/channel/retry.js'
import { internalsOf } from '../../client/session/client-internals.js'
import type { ChildrenState } from '../../client/streams/streams.js'
import { raw } from '../../client/values/codec.js'
import { ZooKeeperError } from '../../model/errors.js'
import { type Acl, Permission } from '../../model/tree/acl.js'
import { joinPath } from '../../model/tree/path.js'
import { ID_LENGTH } from '../../platform/transport/bus-network.js'
import { aclFor } from '../lease/protection.js'
import { untilDone } from '../lease/scope.js'
import { type AnyClient, inContainers } from '../lease/znodes.js'

const KEY_BYTES = 32

export const instancesPath = (path: string): string => joinPath(path, 'instances')
export const servicePath = (path: string, service: string): string => joinPath(joinPath(path, 'services'), service)

export function randomHex(random: ClientRandom, length: number): string {
  return Array.from({ length: length / 8 }, () => random.uint32().toString(16).padStart(8, '0')).join('')
}

/** The key, now and after each change. Fails with INVALID_DATA if the first one is short. */
export function key$(zk: AnyClient, path: string, acl: Acl | undefined, signal: AbortSignal): Observable<Uint8Array> {
  const keyPath = joinPath(path, 'key')
  const internals = internalsOf(zk)
  const client = zk.withCodec(raw)
  const create = async (): Promise<undefined> => {
    const inherited = await aclFor(zk, path, signal, acl)
    // The key lets its reader publish, so an entry that may only read the recipe does not get it.
    const takingPart = inherited.filter(({ perms }) => (perms & Permission.CREATE) !== 0)
    const options = { ifMissing: true, acl: takingPart.length > 0 ? takingPart : inherited, signal }
    const key = Buffer.from(randomHex(internals.random, 2 * KEY_BYTES))
    await inContainers(zk, keyPath, signal, () => client.create(keyPath, key, options), inherited)
  }
  return client.data$(keyPath).pipe(
    concatMap(async ({ exists, value }, index) => {
      if (!exists) return untilDone(internals, signal, create)
      if (value !== undefined && value.length >= KEY_BYTES) return value
      const message = `${keyPath} has fewer than ${KEY_BYTES} bytes, so it is no key of a bus. Delete it`
      if (index === 0) throw new ZooKeeperError('INVALID_DATA', message, { path: keyPath })
      return void internals.warn(`${message}. Until then, this instance keeps the former key`, { path: keyPath })
    }),
    filter(key => key !== undefined),
  )
}

export function memberName(id: string, address: string | undefined): string {
  return address === undefined ? id : `${id}@${address}`
}

export interface Listing {
  /** By id. Undefined for an instance that does not listen. */
  readonly addresses: ReadonlyMap<string, string | undefined>
  /** An instance has come and gone since the last listing. */
  readonly skipsSome: boolean
}

/** The instances, from the first listing that has the member `own`. */
export function listings$(zk: AnyClient, path: string, own: string): Observable<Listing> {
  return zk.children$(instancesPath(path)).pipe(
    skipWhile(({ children }) => !children.includes(own)),
    startWith(undefined),
    pairwise(),
    map(([before, after]) => ({
      addresses: new Map(
        after!.children.map(name => [name.slice(0, ID_LENGTH), name.slice(ID_LENGTH + 1) || undefined]),
      ),
      skipsSome: before !== undefined && !explainsAllChanges(before, after!),
    })),
  )
}

/** `cversion` counts the creations and deletions of children. */
function explainsAllChanges(before: ChildrenState, after: ChildrenState): boolean {
  if (!before.exists || !after.exists || before.stat.czxid !== after.stat.czxid) return false
  const former = new Set(before.children)
  const kept = after.children.filter(name => former.has(name)).length
  return after.stat.cversion - before.stat.cversion === former.size + after.children.length - 2 * kept
}
