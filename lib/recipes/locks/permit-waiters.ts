/**
 * Keeps a semaphore's permits in use while its first waiter is dead, until that waiter's session expires.
 * - A contender may pass earlier ones if the free permits suffice for it and for all of them. That is safe beside every
 *   client: the last of any holders has counted all others, as holders or as earlier contenders.
 * - A first waiter that leaves its permits untaken for `STALLED_MS` is evicted, with the other waiters of its session.
 * - Only marked contenders are evicted. Their grant deletes their znode in the same transaction, so it fails
 *   afterwards. Curator and kazoo would take their permit anyway.
 */

import { merge, Observable } from 'rxjs'
import { op } from '../../client/calls/transaction.ts'
import { type ClientInternals, type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import type { OwnContender } from '../lease/contender.ts'
import { contendersIn, inOrderOfCreation } from '../lease/contender-order.ts'
import { sharedRead } from '../lease/per-path.ts'
import { answered, sleep, stateWhere } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { MARK, PermitQueue, type Reached, type SemaphoreLayout, wantedBy } from './permit-queue.ts'

const STALLED_MS = 1000
/** Evictions leave room for the client's other calls. */
const EVICTIONS_AT_ONCE = 100

/** The semaphore at one moment. */
interface Usage {
  /** The permits that no holder has. */
  readonly free: number
  /** The free permits that no contender wants. Negative if they want more. */
  readonly spare: number
  /** The names of the contenders, in order. */
  readonly contenders: ReadonlySet<string>
  /** The first contenders, as many as the free permits suffice for. */
  readonly served: ReadonlySet<string>
}

export class PermitWaiters {
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #session: HeldSession
  readonly #layout: SemaphoreLayout
  readonly #unused: AbortSignal
  readonly #usage = sharedRead(() => this.#readUsage())
  readonly #waiters: PermitQueue
  #eviction: { readonly first: string; readonly done: (signal: AbortSignal) => Promise<boolean> } | undefined
  #isChecking = false

  constructor(zk: AnyClient, session: HeldSession, layout: SemaphoreLayout, unused: AbortSignal) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#session = session
    this.#layout = layout
    this.#unused = unused
    this.#waiters = new PermitQueue(zk, session, layout, unused)
  }

  /** Whether the permits suffice for all living contenders and a new one. */
  async admits(wanted: number, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      const usage = await this.#usage(signal)
      if (usage.spare >= wanted) return true
      if (usage.free < wanted || !(await this.#evictIfStalled(usage, signal))) return false
    }
  }

  /** Whether the permits suffice for this contender and all before it. */
  async serves({ name }: OwnContender, signal: AbortSignal): Promise<boolean> {
    const usage = await this.#usage(signal)
    // The first read may have begun before the contender joined.
    return (usage.contenders.has(name) ? usage : await this.#usage(signal)).served.has(name)
  }

  /** Waits until the contender is first, or may pass the others, or is gone. */
  wait(contender: OwnContender, signal: AbortSignal): Promise<Reached> {
    if (!this.#isChecking) void this.#checkRegularly()
    return this.#waiters.wait(contender, signal)
  }

  /** A watched contender may be dead. This polls, since a watch on the permits would wake every client at a release. */
  async #checkRegularly(): Promise<void> {
    const signal = this.#unused
    this.#isChecking = true
    try {
      for (;;) {
        await sleep(this.#internals, STALLED_MS, signal)
        if (!this.#waiters.hasWaiters) return
        const stat = await answered(this.#internals, signal, () => this.#zk.exists(this.#layout.leases, { signal }))
        if ((stat?.numChildren ?? 0) < this.#layout.total) await this.#passStalled(signal)
      }
    } catch (error) {
      this.#waiters.fail(error)
    } finally {
      this.#isChecking = false
    }
  }

  async #passStalled(signal: AbortSignal): Promise<void> {
    for (;;) {
      const usage = await this.#usage(signal)
      this.#waiters.wake()
      if (!(await this.#evictIfStalled(usage, signal))) return
    }
  }

  async #readUsage(): Promise<Usage> {
    const [zk, signal, { queue, leases, total }] = [this.#zk, this.#unused, this.#layout]
    const reads = [op.getChildren(queue.path), op.get(leases)] as const
    const [locks, permits] = await answered(this.#internals, signal, () =>
      zk.withCodec(raw).multiRead(reads, { signal }),
    )
    for (const read of [locks, permits]) if (read instanceof ZooKeeperError && !hasCode(read, 'NO_NODE')) throw read
    const found = contendersIn(locks instanceof ZooKeeperError ? [] : locks.children, queue.labels)
    const names = (await inOrderOfCreation(zk, queue.path, found, signal)).map(({ name }) => name)
    const free = total - (permits instanceof ZooKeeperError ? 0 : permits.stat.numChildren)
    let spare = free
    const served = names.filter(name => {
      spare -= wantedBy(name)
      return spare >= 0
    })
    return { free, spare, contenders: new Set(names), served: new Set(served) }
  }

  /** Resolves with true if the first waiter has left its permits untaken, and was evicted. */
  #evictIfStalled({ served: [first] }: Usage, signal: AbortSignal): Promise<boolean> | boolean {
    if (first === undefined || !MARK.test(first)) return false
    if (this.#eviction?.first !== first) this.#eviction = { first, done: sharedRead(() => this.#evict(first)) }
    return this.#eviction.done(signal)
  }

  async #evict(first: string): Promise<boolean> {
    const [zk, internals, signal] = [this.#zk, this.#internals, this.#unused]
    const pathOf = (name: string): string => joinPath(this.#layout.queue.path, name)
    const ownerOf = async (name: string) =>
      (await answered(internals, signal, () => zk.exists(pathOf(name), { signal })))?.ephemeralOwner
    const owner = await ownerOf(first)
    if (owner === undefined || owner === this.#session.id) return false
    const due$ = new Observable<'due'>(due => internals.clock.schedule(STALLED_MS, () => due.next('due')))
    const states$ = merge(zk.exists$(pathOf(first)), due$)
    if ((await stateWhere(states$, state => state === 'due' || !state.exists, signal)) !== 'due') return false
    const { contenders } = await this.#usage(signal)
    if (!contenders.has(first)) return false
    const evict = async (name: string): Promise<void> => {
      if ((await ownerOf(name)) === owner)
        await answered(internals, signal, () => zk.delete(pathOf(name), { ifExists: true, signal }))
    }
    // The first goes last. Until then the wait queue is stalled, so no grant cuts this eviction short.
    const marked = [...contenders].filter(name => MARK.test(name)).reverse()
    const most = callsAtOnce(internals, EVICTIONS_AT_ONCE)
    for (let at = 0; at < marked.length; at += most) await Promise.all(marked.slice(at, at + most).map(evict))
    return true
  }
}
