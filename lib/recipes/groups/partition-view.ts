/**
 * Who takes part in a partition and who holds what, as the tree shows it.
 * - `members/` has one place in line for each member, in the order in which they joined.
 * - `shares/<share>` is a lock (lead.ts), whose data are the id of the member.
 */
import { map, type Observable } from 'rxjs'
import type { SubtreeZnode } from '../../client/streams/streams.js'
import { text } from '../../client/values/codec.js'
import { joinPath, nameOf } from '../../model/tree/path.js'
import { contendersIn } from '../lease/wait-queue.js'
import type { AnyClient } from '../lease/znodes.js'
import { LOCK } from '../locks/lock.js'

export const MEMBER = '-member-'

export interface MemberView {
  /** The name of its znode. */
  readonly id: string
  /** What it calls itself. */
  readonly name: string
  readonly since: Date
}

export interface PartitionView {
  /** The first to join is the first. */
  readonly members: readonly MemberView[]
  /** The id of each share's holder, which may have left and be finishing. A share without a holder is missing. */
  readonly holders: ReadonlyMap<string, string>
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
    .withCodec(text)
    .subtree$(path)
    .pipe(
      map(({ znodes }) => {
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
          if (first !== undefined) holders.set(share, znodes.get(`${shares}${share}/${first.name}`)!.value ?? '')
        }
        return {
          members: contendersIn([...joined.keys()], [MEMBER]).map(({ name: id }) => {
            const { value: name = '', stat } = joined.get(id)!
            return { id, name, since: new Date(stat.ctime) }
          }),
          holders,
        }
      }),
    )
}

/** Names in the order in which people count: `2` comes before `10`. */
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
