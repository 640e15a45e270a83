/**
 * What the waiters of one session know about a wait queue. They share it, so that a grant needs no list of all others.
 * - A contender joins only at the end. So a list that has a contender has all that can ever be before it.
 * - A contender is forgotten only when it is known to be gone.
 * - A contender has the grant when it was in a list, and none that it must wait for is left.
 * - After a wait, a new list or a read shows that its own znode still exists.
 */
import { internalsOf } from '../../client/session/client-internals.ts'
import { SHORT_LIST_MAX } from '../../model/messages/watch-event.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { OwnContender } from './contender.ts'
import { type Contender, compareContenders, contendersIn, inOrderOfCreation, mayRepeat } from './contender-order.ts'
import { warnOfForeignFences } from './foreign-fences.ts'
import { LEASES, refuseBesidePermits } from './mixed-kinds.ts'
import { sharedRead } from './per-path.ts'
import { answered } from './scope.ts'
import { untilGone } from './until-gone.ts'
import { type AnyClient, childrenOf } from './znodes.ts'

export interface WaitQueue {
  /** The parent of the contenders' znodes. */
  readonly path: string
  /** The label of znodes that this client creates. */
  readonly label: string
  /** The labels of all contenders. */
  readonly labels: readonly string[]
  /** The labels of contenders that do not wait for each other. @default none */
  readonly readers?: readonly string[] | undefined
  /** The recipe's option `acl`. */
  readonly acl?: Acl | undefined
}

export class KnownContenders {
  readonly #zk: AnyClient
  readonly #queue: WaitQueue
  readonly #list: (signal: AbortSignal) => Promise<void>
  /** Both in order. */
  #all: Contender[] = []
  #writers: Contender[] = []
  /** The names in the last list. */
  #listed: ReadonlySet<string> = new Set()

  constructor(zk: AnyClient, queue: WaitQueue, unused: AbortSignal) {
    this.#zk = zk
    this.#queue = queue
    this.#list = sharedRead(async () => {
      const names = await childrenOf(zk, queue.path, unused)
      this.#adopt(names, await inOrderOfCreation(zk, queue.path, contendersIn(names, queue.labels), unused))
    })
  }

  /** Whether a new contender with this label would have the grant. */
  async admits(label: string, signal: AbortSignal): Promise<boolean> {
    await this.#list(signal)
    return this.#rivalsOf(label).length === 0
  }

  /** Whether the contender has the grant now. */
  async isFirst(own: OwnContender, signal: AbortSignal): Promise<boolean> {
    const mine = this.#contenderOf(own)
    await this.#list(signal)
    // The first read may have begun before the contender joined.
    if (!this.#listed.has(mine.name)) await this.#list(signal)
    return this.#listed.has(mine.name) && this.#blockerOf(mine) === undefined && this.#granted(signal)
  }

  /** Resolves with true when the contender has the grant, and with false if its znode or its session is gone. */
  async reachFront(own: OwnContender, signal: AbortSignal): Promise<boolean> {
    const mine = this.#contenderOf(own)
    if (this.#all.length === 0) this.#adoptUnread(own.siblings)
    this.#add(mine)
    /** The list that was the last when a wait ended. It does not show that the own znode still exists. */
    let outdated: ReadonlySet<string> | undefined
    for (;;) {
      const blocker = this.#blockerOf(mine)
      if (blocker !== undefined) {
        const gone = await untilGone(this.#zk, joinPath(this.#queue.path, blocker.name), signal, own.session)
        if (gone === undefined) return false
        outdated = this.#listed
        this.#forget(blocker)
        if (!this.#adoptUnread(gone.siblings)) await this.#checkEarlier(mine, signal)
        continue
      }
      if (!this.#listed.has(mine.name)) {
        await this.#list(signal)
        if (!this.#listed.has(mine.name) && !(await this.#exists(mine, signal))) return false
        continue
      }
      // A list with numbers that repeat takes further reads, so it may be older than the wait's end.
      const isCurrent = outdated === undefined || (outdated !== this.#listed && !this.#all.some(mayRepeat))
      return (isCurrent || (await this.#exists(mine, signal))) && this.#granted(signal)
    }
  }

  /** The last list has the own znode, so it also shows a semaphore that was there before. */
  #granted(signal: AbortSignal): true | Promise<true> {
    return !this.#listed.has(LEASES) || refuseBesidePermits(this.#zk, this.#queue.path, signal).then(() => true)
  }

  /** Takes a list that came with another answer. False without one, and if its order would take reads. */
  #adoptUnread(names: readonly string[] | undefined): boolean {
    if (names === undefined) return false
    const contenders = contendersIn(names, this.#queue.labels)
    if (contenders.some(mayRepeat)) return false
    this.#adopt(names, contenders)
    return true
  }

  #adopt(names: readonly string[], inOrder: Contender[]): void {
    this.#all = inOrder
    this.#writers = inOrder.filter(({ label }) => !this.#reads(label))
    this.#listed = new Set(names)
    void warnOfForeignFences(this.#zk, this.#queue.path, names)
  }

  /** The blocker has left. If it had the grant, the contenders before it are gone too. Finds that out at least cost. */
  async #checkEarlier(mine: Contender, signal: AbortSignal): Promise<void> {
    const blocker = this.#blockerOf(mine)
    if (blocker === undefined) return
    const readsMax = this.#all.length / SHORT_LIST_MAX
    if (readsMax >= 1 && (await this.#exists(blocker, signal))) return
    const rivals = this.#rivalsOf(mine.label)
    const earlier = placeIn(rivals, mine)
    if (earlier > readsMax) await this.#list(signal)
    else await Promise.all(rivals.slice(0, earlier).map(rival => this.#exists(rival, signal)))
  }

  async #exists(contender: Contender, signal: AbortSignal): Promise<boolean> {
    const path = joinPath(this.#queue.path, contender.name)
    const stat = await answered(internalsOf(this.#zk), signal, () => this.#zk.exists(path, { signal }))
    if (stat === undefined) this.#forget(contender)
    return stat !== undefined
  }

  #contenderOf({ name, stat }: OwnContender): Contender {
    const contender = contendersIn([name], this.#queue.labels)[0]!
    return mayRepeat(contender) ? { ...contender, czxid: stat.czxid } : contender
  }

  /** The last of the earlier contenders that `mine` must wait for. */
  #blockerOf(mine: Contender): Contender | undefined {
    const rivals = this.#rivalsOf(mine.label)
    return rivals[placeIn(rivals, mine) - 1]
  }

  #rivalsOf(label: string): readonly Contender[] {
    return this.#reads(label) ? this.#writers : this.#all
  }

  #reads(label: string): boolean {
    return this.#queue.readers?.includes(label) === true
  }

  #add(mine: Contender): void {
    if (this.#listed.has(mine.name)) return
    for (const list of this.#reads(mine.label) ? [this.#all] : [this.#all, this.#writers])
      list.splice(placeIn(list, mine), 0, mine)
  }

  #forget(contender: Contender): void {
    for (const list of [this.#all, this.#writers])
      for (let at = placeIn(list, contender); at < list.length && compareContenders(list[at]!, contender) === 0; at++)
        if (list[at]!.name === contender.name) list.splice(at--, 1)
  }
}

/** How many of the sorted contenders come before this one. */
function placeIn(sorted: readonly Contender[], contender: Contender): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareContenders(sorted[middle]!, contender) < 0) low = middle + 1
    else high = middle
  }
  return low
}
