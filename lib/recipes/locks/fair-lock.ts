/** A lock whose contenders stand in line: the first to ask is the first to get it, and each waits for one other. */
import { distinctUntilChanged, map, type Observable } from 'rxjs'
import { portsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { holding, type Lease } from '../lease/lease.js'
import type { WaitOptions } from '../lease/scope.js'
import { type Line, tryInLine, waitInLine } from '../lease/wait-queue.js'
import { type LineMember, type LineMembers, members$, sameMembers } from '../lease/wait-queue-view.js'
import type { AnyClient } from '../lease/znodes.js'

/** What `Lock` offers, and each side of a `ReadWriteLock`. */
export class FairLock {
  readonly #zk: AnyClient
  readonly #line: Line
  readonly #name: string
  readonly #shown: readonly string[]

  /** Internal. @param shown the labels of the contenders that `holders$` and `waiters$` list. @default all */
  constructor(zk: AnyClient, line: Line, name: string, shown: readonly string[] = line.labels) {
    portsOf(zk)
    this.#zk = zk
    this.#line = line
    this.#name = name
    this.#shown = shown
  }

  /**
   * Waits for the lock. Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal, and with
   * SESSION_EXPIRED or CLOSED when the client has ended.
   *
   * @example const lease = await lock.acquire({ signal, timeout: 5_000 })
   */
  acquire(options: WaitOptions = {}): Promise<Lease> {
    return waitInLine(this.#zk, this.#line, this.#name, options)
  }

  /**
   * Waits for the lock, runs `work` with the lease, and releases it. Settles with what `work` returns or throws, and otherwise
   * rejects as `acquire` does. If the lease is lost meanwhile, `lease.signal` aborts, and `work` must end.
   *
   * @example await lock.run(lease => writeReport({ signal: lease.signal }), { timeout: 5_000 })
   */
  async run<R>(work: (lease: Lease) => R | Promise<R>, options: WaitOptions = {}): Promise<R> {
    if (typeof work !== 'function') throw badArguments('run: takes a function', this.#line.path)
    return holding(await this.acquire(options), work)
  }

  /**
   * Takes the lock if nothing stands in its way, and otherwise resolves with undefined at once.
   *
   * @example await using lease = await lock.tryAcquire(); if (lease === undefined) return
   */
  tryAcquire(options: WaitOptions = {}): Promise<Lease | undefined> {
    return tryInLine(this.#zk, this.#line, this.#name, options)
  }

  /**
   * The holders now and after every change, the first one first. While the client is cut off, the last list stays.
   *
   * @example lock.holders$.subscribe(([holder]) => console.log(holder?.name, holder?.since))
   */
  get holders$(): Observable<readonly LineMember[]> {
    return this.#members$(({ holders }) => holders)
  }

  /** Like `holders$`: the waiters, the next holder first. @example lock.waiters$.subscribe(({ length }) => log(length)) */
  get waiters$(): Observable<readonly LineMember[]> {
    return this.#members$(({ waiters }) => waiters)
  }

  #members$(which: (members: LineMembers) => readonly LineMember[]): Observable<readonly LineMember[]> {
    return members$(this.#zk, this.#line, this.#shown).pipe(map(which), distinctUntilChanged(sameMembers))
  }
}
