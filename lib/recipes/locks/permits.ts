/**
 * The permits of a semaphore in the tree, in the layout of Curator's InterProcessSemaphoreV2:
 * - `leases/` has one ephemeral znode per permit. Contenders of `locks/`, an ordinary lock, create them.
 *   While there is no contender, a transaction that checks both folders does so too.
 * - `leases` holds the number of permits in digits, as kazoo writes it. A contender writes it once, and every
 *   grant checks it.
 */
import { map, type Observable } from 'rxjs'
import { sameChildren } from '../../client/calls/recipe-calls.ts'
import { type Created, type MultiOp, op } from '../../client/calls/transaction.ts'
import { type ClientInternals, type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { noteRemoval } from '../lease/abandoned.ts'
import type { OwnContender } from '../lease/contender.ts'
import type { Attempt, FastPath } from '../lease/fast-path.ts'
import { Lease } from '../lease/lease.ts'
import { LEASE, LEASES, refuseBesideLock } from '../lease/mixed-kinds.ts'
import { aclFor, readParent } from '../lease/protection.ts'
import { answered, isUnknown, Retry, stateWhere, untilEnd } from '../lease/scope.ts'
import { staleFenceCheck } from '../lease/stale-fence.ts'
import { type LineMember, membersBelow } from '../lease/wait-queue-view.ts'
import { type AnyClient, inContainers, ownPaths, settledPaths, uuid, withStats } from '../lease/znodes.ts'
import { ALL_LABELS } from './lock.ts'

/** A holder or a waiter of a `Semaphore`. */
export interface PermitMember extends LineMember {
  /** How many permits it holds or waits for. */
  readonly permits: number
}

interface Claim {
  readonly contender: OwnContender
  readonly wanted: number
  /** The name of its process. */
  readonly name: string
  /** The permits are known to suffice for it and all earlier contenders. Otherwise it is the first contender. */
  readonly isServed: boolean
}

interface Grant extends Pick<Claim, 'wanted' | 'name'> {
  readonly session: HeldSession
  readonly acl: Acl
  /** They precede the creates of the permits. */
  readonly steps: readonly MultiOp<string>[]
}

/** The index of the step that checks the number of permits. */
const AGREEMENT = 1

export class Permits {
  readonly path: string
  readonly leases: string
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #total: number
  readonly #acl: Acl | undefined

  constructor(zk: AnyClient, path: string, total: number, acl: Acl | undefined) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.path = path
    this.#total = total
    this.#acl = acl
    this.leases = joinPath(path, LEASES)
  }

  get holders$(): Observable<readonly PermitMember[]> {
    return membersBelow(this.#zk, this.leases, true).pipe(
      map(leases => {
        const holders = new Map<string, PermitMember>()
        for (const [name, lease] of leases) {
          const owner = name.slice(0, name.includes(LEASE) ? name.lastIndexOf(LEASE) : undefined)
          const { permits, ...first } = holders.get(owner) ?? { ...lease, permits: 0 }
          holders.set(owner, { ...first, permits: permits + 1 })
        }
        let left = this.#total
        // A Curator client creates its znode before a permit is free, and then waits. Leave it out.
        return [...holders.values()]
          .sort((a, b) => a.since.getTime() - b.since.getTime())
          .filter(({ permits }) => {
            left -= permits
            return left >= 0
          })
      }),
    )
  }

  /**
   * The Stat of the znode that holds the number of permits. Undefined if no number is written yet.
   * Rejects with BAD_ARGUMENTS if the number differs from this client's.
   */
  async agreement(signal: AbortSignal): Promise<Stat | undefined> {
    try {
      const { value, stat } = await answered(this.#internals, signal, () =>
        this.#zk.at(this.leases, text).get({ signal }),
      )
      if (value === undefined || value === '') return undefined
      if (value === `${this.#total}`) return stat
      const message = `Semaphore ${this.path}: it has ${value} permits, and this client says ${this.#total}. All must agree`
      throw new ZooKeeperError('BAD_ARGUMENTS', message, { path: this.path })
    } catch (error) {
      if (hasCode(error, 'NO_NODE')) return undefined
      throw error
    }
  }

  /**
   * Waits for free permits and takes them. The same transaction deletes the znode of the contender.
   * Resolves with undefined if that znode is gone.
   */
  async take(claim: Claim, signal: AbortSignal): Promise<Lease | undefined> {
    const fits = (taken: number): boolean => claim.isServed || taken + claim.wanted <= this.#total
    const retry = new Retry(this.#internals, signal)
    for (;;) {
      const [acl, agreed] = await Promise.all([
        aclFor(this.#zk, this.leases, signal, this.#acl),
        this.agreement(signal),
      ])
      const { version, numChildren } = agreed ?? (await this.#agree(acl, signal))
      if (!fits(numChildren)) {
        const states$ = this.#zk.children$(this.leases)
        const room = await stateWhere(states$, ({ children }) => fits(children.length), signal, claim.contender.session)
        if (room === undefined) return undefined
      }
      try {
        return await this.#create(claim, version, acl, signal)
      } catch (error) {
        // `leases` was deleted or changed since it was read.
        if (!(error instanceof ZooKeeperError) || error.index !== AGREEMENT || error.code === 'NO_AUTH') throw error
        await retry.after(error)
      }
    }
  }

  /** Takes free permits with one write, if the wait queue at `locks` is empty. */
  async takeUncontended(
    locks: string,
    { wanted, name }: Pick<Claim, 'wanted' | 'name'>,
    fastPath: FastPath,
    signal: AbortSignal,
  ): Promise<Attempt<Lease>> {
    const [zk, leases] = [this.#zk, this.leases]
    const session = await this.#internals.nextSession({ signal })
    const [{ acl, missing }, agreed, queue] = await Promise.all([
      readParent(zk, leases, signal, this.#acl),
      this.agreement(signal),
      zk.exists(locks, { signal }),
    ])
    const fits = agreed ? agreed.numChildren + wanted <= this.#total : missing.length > 0 && missing[0] !== '/'
    if (!fits || fastPath.hasWaiters || (queue?.numChildren ?? 0) > 0 || this.#internals.session !== session)
      return 'busy'
    const guards = agreed
      ? [sameChildren(leases, agreed), op.check(leases, { version: agreed.version })]
      : missing.map(path => op.create(path, path === leases ? `${this.#total}` : undefined, { container: true, acl }))
    const steps = [sameChildren(locks, queue), ...guards]
    // After a refusal, the way through the wait queue succeeds or reports the error.
    const lease = await this.#grant({ session, wanted, name, acl, steps }, signal, async (error, prefix) =>
      isUnknown(error) ? settledPaths(zk, leases, prefix, signal) : [],
    )
    return lease === undefined ? 'conflict' : { result: lease }
  }

  async #agree(acl: Acl, signal: AbortSignal): Promise<Stat> {
    const leases = this.#zk.at(this.leases, text)
    const writeTotal = async (): Promise<void> => {
      const total = `${this.#total}`
      await leases.create(total, { container: true, ifMissing: true, acl, signal })
      // Curator's clients create it without data.
      const { value, stat } = await leases.get({ signal })
      if (value !== undefined && value !== '') return
      await except('BAD_VERSION', leases.set(total, { version: stat.version, signal }))
    }
    const retry = new Retry(this.#internals, signal)
    for (;;) {
      await answered(this.#internals, signal, () => inContainers(this.#zk, this.leases, signal, writeTotal, acl))
      const stat = await this.agreement(signal)
      if (stat !== undefined) return stat
      await retry.after(new ZooKeeperError('NO_NODE', `${this.leases}: the number of permits was deleted`))
    }
  }

  #create(
    { contender, wanted, name }: Claim,
    version: number,
    acl: Acl,
    signal: AbortSignal,
  ): Promise<Lease | undefined> {
    // The second step is AGREEMENT.
    const steps = [op.delete(contender.path), op.check(this.leases, { version })]
    return this.#grant({ session: contender.session, wanted, name, acl, steps }, signal, (error, prefix) => {
      // If an unanswered attempt took effect, the contender's znode is gone and the permits exist.
      if (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index !== 0) throw error
      return ownPaths(this.#zk, this.leases, prefix, signal)
    })
  }

  /** @param recover finds the permits after a failed write. If it throws a transient error, the write is retried. */
  async #grant(
    { session, wanted, name, acl, steps }: Grant,
    signal: AbortSignal,
    recover: (error: unknown, prefix: string) => Promise<string[]>,
  ): Promise<Lease | undefined> {
    const [zk, internals, leases] = [this.#zk, this.#internals, this.leases]
    const prefix = `_c_${uuid(internals.random)}${LEASE}`
    const permit = op.create(joinPath(leases, prefix), name, { ephemeral: true, sequential: true, acl })
    const all = [...steps, ...Array.from({ length: wanted }, () => permit)]
    let taken: readonly string[] | undefined
    const remove = async (over: AbortSignal): Promise<void> => {
      const paths = taken ?? (await settledPaths(zk, leases, prefix, over))
      const removals = paths.map(path =>
        answered(internals, over, () => zk.delete(path, { ifExists: true, signal: over })),
      )
      await Promise.all(removals)
    }
    const leave = (): Promise<void> => untilEnd(session, remove)
    const isFenceStale = staleFenceCheck(zk)
    try {
      const refuseLock = () => refuseBesideLock(zk, this.path, ALL_LABELS, signal)
      /** Sent behind the write, so that it adds no round trip. */
      let lockCheck: Promise<void> | undefined
      const created = await answered(internals, signal, async () => {
        try {
          const writing = zk.withCodec(text).multi(all, { signal })
          lockCheck = refuseLock()
          // It is awaited below, unless the write fails.
          lockCheck.catch(() => undefined)
          return (await writing).slice(steps.length) as Created[]
        } catch (error) {
          lockCheck = undefined
          return withStats(zk, await recover(error, prefix), signal)
        }
      })
      taken = created.map(({ path }) => path)
      const [first] = created
      const isOwned = created.length === wanted && first?.stat.ephemeralOwner === session.id
      if (isOwned) await (lockCheck ?? refuseLock())
      if (isOwned && !(await isFenceStale(first.stat, signal)))
        return new Lease({ zk, ...first, others: taken.slice(1), session, leave })
      // If the session has ended meanwhile, the next one may have taken the permits.
      await remove(signal)
      return undefined
    } catch (error) {
      noteRemoval(zk, [leases], leave())
      throw error
    }
  }
}
