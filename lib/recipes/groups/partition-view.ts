/**
 * The members of a partition and the holders of its shares, read from the tree.
 * - `members/` has one sequential znode per member, in the order of joining.
 * - `shares/<share>` is a lock (lead.ts). Each contender's data are its member id.
 */
import { map, type Observable } from 'rxjs'
import type { SubtreeZnode } from '../../client/streams/streams.ts'
import { joinPath, nameOf } from '../../model/tree/path.ts'
import { contendersIn } from '../lease/contender-order.ts'
import { isStaleClaim } from '../lease/wait-queue-view.ts'
import { type AnyClient, textOrNothing } from '../lease/znodes.ts'
import { LOCK } from '../locks/lock.ts'

export const MEMBER = '-member-'

export interface MemberView {
  /** The name of its znode. */
  readonly id: string
  /** The option `name` of its process. */
  readonly name: string
  readonly since: Date
}

export interface PartitionView {
  /** In the order of joining. */
  readonly members: readonly MemberView[]
  /** The member id of each share's holder, which may have left and still be finishing. Free shares are absent. */
  readonly holders: ReadonlyMap<string, string>
  readonly stale: boolean
}

export function membersPath(path: string): string {
  return joinPath(path, 'members')
}

export function sharePath(path: string, share: string): string {
  return joinPath(joinPath(path, 'shares'), share)
}

export function partitionView$(zk: AnyClient, path: string): Observable<PartitionView> {
  const members = `${membersPath(path)}/`
  const shares = sharePath(path, '')
  return zk
    .withCodec(textOrNothing)
    .subtree$(path)
    .pipe(
      map(({ znodes, stale }) => {
        const joined = new Map<string, SubtreeZnode<string>>()
        const locks = new Map<string, string[]>()
        for (const [znode, state] of znodes) {
          if (znode.startsWith(members)) joined.set(nameOf(znode), state)
          if (!znode.startsWith(shares)) continue
          const [share, lock] = znode.slice(shares.length).split('/')
          if (lock !== undefined) locks.set(share!, [...(locks.get(share!) ?? []), lock])
        }
        const holders = new Map<string, string>()
        for (const [share, names] of locks) {
          const [first] = contendersIn(names, [LOCK])
          const holder = first && znodes.get(`${shares}${share}/${first.name}`)!
          if (holder !== undefined && !isStaleClaim(zk, holder, stale)) holders.set(share, holder.value ?? '')
        }
        return {
          members: contendersIn([...joined.keys()], [MEMBER]).map(({ name: id }) => {
            const { value: name = '', stat } = joined.get(id)!
            return { id, name, since: new Date(stat.ctime) }
          }),
          holders,
          stale,
        }
      }),
    )
}

/** Sorts names numerically: `2` comes before `10`. */
export function inOrder(shares: readonly string[]): string[] {
  return [...shares].sort(new Intl.Collator('en', { numeric: true }).compare)
}

/**
 * How many shares the member of this rank may hold. The quotas differ by one at most, and add up to all shares. When a
 * member joins, no quota grows; when one leaves, none shrinks.
 */
export function quotaOf(rank: number, members: number, shares: number): number {
  return Math.max(0, Math.ceil((shares - rank) / members))
}
