/**
 * What a bus keeps in the tree.
 * - `key` and `key-access` belong to bus-key.ts.
 * - `instances/` is a group. A member's name is its id, and `@` with its address if it listens.
 * - `services/<name>` is a partition. A member's name is its instance's id, a blank, and its instance's name.
 */
import { map, type Observable, pairwise, skipWhile, startWith } from 'rxjs'
import type { ClientRandom } from '../../client/channel/retry.ts'
import type { ChildrenState } from '../../client/streams/streams.ts'
import { joinPath } from '../../model/tree/path.ts'
import { ID_LENGTH } from '../../platform/transport/bus-network.ts'
import type { AnyClient } from '../lease/znodes.ts'

export const instancesPath = (path: string): string => joinPath(path, 'instances')
export const servicePath = (path: string, service: string): string => joinPath(joinPath(path, 'services'), service)

export function randomHex(random: ClientRandom, length: number): string {
  return Array.from({ length: length / 8 }, () => random.uint32().toString(16).padStart(8, '0')).join('')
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
