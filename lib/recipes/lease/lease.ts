/**
 * A grant that ends in time: a lock, leadership, a permit, a share of work. It rests on an ephemeral znode.
 * - `signal` aborts before the ensemble can give the grant to somebody else, if clocks drift less than the bound of
 *   client-ports.ts. It looks at the clock whenever it is asked, so it tells the truth right after a stall or a sleep.
 * - Its event comes after a stall as soon as the clock notices that, not when the timer of the deadline has its turn.
 * - It also aborts when the session ends, and when somebody deletes the znode.
 * - When a lease is lost while its session lives, its znode is deleted. Nobody holds half a grant.
 */
import { Subscription } from 'rxjs'
import { type CheckStep, op } from '../../client/calls/transaction.js'
import type { Client } from '../../client/client.js'
import { type HeldSession, type LeaseLoss, portsOf } from '../../client/session/client-internals.js'
import type { ExistsState } from '../../client/streams/streams.js'
import type { Stat } from '../../client/values/stat.js'
import { ZooKeeperError } from '../../model/errors.js'

export interface Grant {
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  readonly zk: Client<any>
  /** The ephemeral znode of the holder. */
  readonly path: string
  readonly stat: Stat
  /** Znodes without which the grant is lost too. @default none */
  readonly others?: readonly string[] | undefined
  /** The session that owns the znode. */
  readonly session: HeldSession
  /** Deletes the znode. Resolves when it is gone, at the latest when its session has ended. */
  readonly leave: () => Promise<void>
}

const LOSSES: Readonly<Record<LeaseLoss, string>> = {
  session: 'its session has ended',
  deadline: 'the process did not hear from the ensemble in time',
  deleted: 'its znode was deleted',
  unwatched: 'its znode cannot be watched',
}

/**
 * The right to do something alone, for as long as `signal` has not aborted.
 *
 * @example
 * await using lease = await lock.acquire()
 * for (const row of rows) {
 *   lease.signal.throwIfAborted()
 *   await store.write(row, { fence: lease.fence })
 * }
 */
export class Lease implements AsyncDisposable {
  /** The znode of this holder. It exists as long as the lease, and at most until the session ends. */
  readonly path: string
  /**
   * Grows from one holder to the next. A store that remembers the highest fence, and refuses lower ones, is safe from
   * holders that have lost their lease and do not know it yet.
   */
  readonly fence: number
  /**
   * Aborts when the lease is lost, with a reason of code LEASE_LOST, and at `release()`, with code ABORTED.
   * @example await fetch(url, { signal: lease.signal })
   */
  readonly signal: AbortSignal
  /** Resolves with the reason when the lease is lost, and with undefined at `release()`. Never rejects. */
  readonly lost: Promise<ZooKeeperError | undefined>
  readonly #grant: Grant
  readonly #controller = new AbortController()
  readonly #ended: (reason: ZooKeeperError | undefined) => void
  readonly #forget: () => void
  readonly #watch = new Subscription()
  #cancel: () => void = () => undefined
  #released: Promise<void> | undefined

  /** Internal: recipes make leases. */
  constructor(grant: Grant) {
    const { zk, path, stat, others = [], session } = grant
    this.#grant = grant
    this.path = path
    this.fence = fenceOf(stat, path)
    let ended: (reason: ZooKeeperError | undefined) => void = () => undefined
    this.lost = new Promise(resolve => {
      ended = resolve
    })
    this.#ended = ended
    this.signal = this.#controller.signal
    makeTruthful(this.signal, () => this.#look())
    const forgetEnd = session.onEnd(error => this.#lose('session', error))
    const forgetStalls = portsOf(zk).clock.onStall?.(() => this.#look())
    this.#forget = () => {
      forgetEnd()
      forgetStalls?.()
    }
    this.#watchDeadline()
    const observer = {
      next: ({ exists }: ExistsState) => exists || this.#lose('deleted'),
      error: (error: unknown) => this.#lose('unwatched', error),
    }
    for (const znode of [path, ...others]) this.#watch.add(zk.exists$(znode).subscribe(observer))
  }

  /**
   * A step that makes a `multi` fail with NO_NODE once the lease is gone.
   *
   * @example await zk.multi([lease.check(), op.set('/report/done', today)])
   */
  check(): CheckStep {
    return op.check(this.path)
  }

  /**
   * Gives the grant back. First `signal` aborts, then the next holder can begin. Resolves when the znode is gone, at
   * the latest when the session has ended. Calling it again, or after a loss, does no harm.
   * Rejects with NO_AUTH if the client may not delete the znode.
   */
  release(): Promise<void> {
    this.#released ??= this.#end(new ZooKeeperError('ABORTED', `${this.path}: released by its holder`), undefined)
    return this.#released
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  #lose(why: LeaseLoss, cause?: unknown): void {
    if (this.#released !== undefined) return
    const reason = new ZooKeeperError('LEASE_LOST', `${this.path}: ${LOSSES[why]}`, { path: this.path, cause })
    portsOf(this.#grant.zk).leaseLost?.(why)
    this.#released = this.#end(reason, reason)
    // The holder is told by `signal` and `lost`. What is left of the znode ends with the session.
    this.#released.catch(() => undefined)
  }

  async #end(why: ZooKeeperError, lost: ZooKeeperError | undefined): Promise<void> {
    this.#cancel()
    this.#forget()
    this.#watch.unsubscribe()
    this.#controller.abort(why)
    this.#ended(lost)
    await this.#grant.leave()
  }

  /** Ends the lease if its time is over, before anybody relies on it. */
  #look(): void {
    const { zk, session } = this.#grant
    if (this.#released === undefined && session.heldUntil <= portsOf(zk).clock.now()) this.#lose('deadline')
  }

  #watchDeadline(): void {
    const { clock } = portsOf(this.#grant.zk)
    this.#cancel = clock.schedule(Math.max(0, this.#grant.session.heldUntil - clock.now()), () => {
      this.#look()
      if (this.#released === undefined) this.#watchDeadline()
    })
  }
}

/** Runs `work` with a lease, and releases it afterwards. Settles with what `work` returns or throws. */
export async function holding<R>(lease: Lease, work: (lease: Lease) => R | Promise<R>): Promise<R> {
  try {
    return await work(lease)
  } finally {
    await lease.release()
  }
}

const prototype = Object.getOwnPropertyDescriptor(AbortSignal.prototype, 'aborted')?.get

/** Lets a signal look at its deadline whenever it is asked. */
function makeTruthful(signal: AbortSignal, look: () => void): void {
  const aborted = (): boolean => prototype?.call(signal) === true
  Object.defineProperties(signal, {
    aborted: {
      get: () => {
        look()
        return aborted()
      },
    },
    throwIfAborted: {
      value: () => {
        look()
        if (aborted()) throw signal.reason
      },
    },
  })
}

/**
 * The zxid that created the znode. As a number it is exact for the first 2,097,151 epochs, that is, changes of leader.
 */
function fenceOf({ czxid }: Stat, path: string): number {
  if (czxid <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(czxid)
  throw new ZooKeeperError('INTERNAL', `${path}: the ensemble had more leaders than a fence can count`, { path })
}
