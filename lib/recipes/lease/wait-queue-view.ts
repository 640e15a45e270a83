/** The holders and waiters of a grant, read from the tree. */
import { map, type Observable } from 'rxjs'
import type { Client } from '../../client/client.js'
import type { SubtreeZnode } from '../../client/streams/streams.js'
import { raw, text } from '../../client/values/codec.js'
import { nameOf, parentOf } from '../../model/tree/path.js'
import { contendersIn, type WaitQueue } from './wait-queue.js'
import type { AnyClient } from './znodes.js'

/** One contender, as others see it. */
export interface LineMember {
  /** The name of its process. Empty if its znode holds no readable text. */
  readonly name: string
  /** When it joined the wait queue, by the leader's clock. */
  readonly since: Date
  /** Its znode. */
  readonly path: string
}

export interface QueueMembers {
  readonly holders: readonly LineMember[]
  /** The next holder first. */
  readonly waiters: readonly LineMember[]
}

/** The members with one of these labels, now and after every change. Ends as the client's own streams end. */
export function members$(zk: AnyClient, queue: WaitQueue, shown = queue.labels): Observable<QueueMembers> {
  return membersBelow(zk, queue.path).pipe(
    map(members => {
      const contenders = contendersIn([...members.keys()], queue.labels)
      const holders: LineMember[] = []
      const waiters: LineMember[] = []
      for (const [index, mine] of contenders.entries()) {
        if (!shown.includes(mine.label)) continue
        const waits = queue.blocker(contenders.slice(0, index), mine) !== undefined
        if (waits) waiters.push(members.get(mine.name)!)
        else holders.push(members.get(mine.name)!)
      }
      return { holders, waiters }
    }),
  )
}

/** A znode's children as members, sorted by name. A member keeps its object identity until it changes. */
export function membersBelow(zk: AnyClient, parent: string): Observable<ReadonlyMap<string, LineMember>> {
  const known = new WeakMap<SubtreeZnode<Uint8Array>, LineMember>()
  const shown = (path: string, znode: SubtreeZnode<Uint8Array>): LineMember => {
    const member = known.get(znode) ?? { name: readable(znode.value), since: new Date(znode.stat.ctime), path }
    known.set(znode, member)
    return member
  }
  return (zk as Client)
    .withCodec(raw)
    .subtree$(parent)
    .pipe(
      map(({ znodes }) => {
        const paths = [...znodes.keys()].filter(path => path !== '/' && parentOf(path) === parent).sort()
        return new Map(paths.map(path => [nameOf(path), shown(path, znodes.get(path)!)]))
      }),
    )
}

/** Whether two lists have the same members. */
export function sameMembers<M>(a: readonly M[], b: readonly M[]): boolean {
  return a.length === b.length && a.every((member, index) => member === b[index])
}

/** Any client can create a znode here, whatever its data. */
function readable(bytes: Uint8Array | undefined): string {
  try {
    return bytes === undefined ? '' : text.decode(bytes)
  } catch {
    return ''
  }
}
