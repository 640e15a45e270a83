/**
 * A double barrier: its members begin together and end together.
 * - The layout is that of Curator's DistributedDoubleBarrier and of kazoo's DoubleBarrier: one ephemeral znode per
 *   member, and `ready` once all have entered.
 * - The member with the lowest name leaves last and deletes `ready`. The others wait for it, so each watches one znode.
 * - `ready` without members is left over from a round whose members died. The next round deletes it.
 */

import { map, merge, type Observable } from 'rxjs'
import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { op } from '../../client/calls/transaction.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, nameOf } from '../../model/tree/path.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { NEVER_ABORTS } from '../../platform/waits.ts'
import { createContender, type OwnContender } from '../lease/contender.ts'
import { Lease } from '../lease/lease.ts'
import { PerPath, sharedRead } from '../lease/per-path.ts'
import { aclFor } from '../lease/protection.ts'
import { aclOption, contenderName, type RecipeOptions } from '../lease/recipe-options.ts'
import {
  answered,
  beforeWaiting,
  stateWhere,
  unlessAborted,
  unlessStale,
  untilDone,
  untilEnd,
  type WaitOptions,
  withLimits,
} from '../lease/scope.ts'
import { type LineMember, membersBelow } from '../lease/wait-queue-view.ts'
import { type AnyClient, childrenOf } from '../lease/znodes.ts'

const READY = 'ready'

/** Options of a `DoubleBarrier`. */
export interface DoubleBarrierOptions extends RecipeOptions {
  /** How many members begin together, from 1 to 10,000. */
  readonly members: number
}

const MEMBERS_MAX = 10_000

/** The names of all members, in the order in which Curator and kazoo sort them. */
type Members = ReadonlySet<string>

/** The members of one client share their listings. */
const listings = new PerPath<(signal: AbortSignal) => Promise<Members>>()

/**
 * Lets a number of processes begin a step together, and end it together.
 * An instance is one member at a time. It may enter again after it has left.
 *
 * @example
 * const step = new DoubleBarrier(zk, '/barriers/step', { members: 3 })
 * await using member = await step.enter()   // resolves when three have entered
 * await work({ signal: member.signal })
 * await step.leave()                        // resolves when all have left
 */
export class DoubleBarrier {
  readonly path: string
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #name: string
  readonly #members: number
  readonly #acl: Acl | undefined
  #member: Lease | 'entering' | 'leaving' | undefined
  /** All other members of the round have left. */
  #endsRound = false

  /** @param path of the barrier. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: DoubleBarrierOptions) {
    this.#name = contenderName(zk, 'DoubleBarrier', path, options, ['members'])
    const { members } = options
    if (!isWhole(members, 1, MEMBERS_MAX))
      throw this.#refusal(path, `members must be a whole number from 1 to ${MEMBERS_MAX}`)
    this.path = path
    // A round ends with the sessions of its members, so `ready` need not outlive a crash.
    this.#zk = withoutStoreWait(zk)
    this.#internals = internalsOf(zk)
    this.#members = members
    this.#acl = aclOption('DoubleBarrier', options)
  }

  /**
   * Resolves when all members have entered. The lease is lost when the others no longer count this member. Releasing it
   * leaves without waiting.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal, with BAD_ARGUMENTS if this object
   * has already entered, and with SESSION_EXPIRED or CLOSED when the client has ended.
   *
   * @example await using member = await barrier.enter({ timeout: 60_000 })
   */
  async enter(options: WaitOptions = {}): Promise<Lease> {
    if (typeof this.#member === 'string' || this.#member?.signal.aborted === false)
      throw this.#refusal(this.path, 'this object has entered. Call leave() first, or use another object')
    this.#member = 'entering'
    this.#endsRound = false
    let lease: Lease | undefined
    try {
      lease = await withLimits(this.#internals, `entering ${this.path}`, options, signal =>
        untilDone(this.#internals, signal, () => this.#enter(signal)),
      )
      return lease
    } finally {
      this.#member = lease
    }
  }

  /**
   * Resolves when all members have left. Those whose sessions have ended count as gone.
   * Rejects as `enter` does, and with LEASE_LOST if the others stopped counting this member. After that error or a
   * timeout, this member has left.
   *
   * @example await barrier.leave({ timeout: 60_000 })
   */
  async leave(options: WaitOptions = {}): Promise<void> {
    const member = this.#member
    if (!(member instanceof Lease)) throw this.#refusal(this.path, 'this object has not entered')
    this.#member = 'leaving'
    try {
      await withLimits(this.#internals, `leaving ${this.path}`, options, signal =>
        this.#leave(member, signal).finally(() => unlessAborted(signal, member.release())),
      )
    } finally {
      this.#member = undefined
      // After a limit the release continues. If it fails, the znode goes with the session.
      member.release().catch(() => undefined)
    }
  }

  /** The members that have entered and not yet left. @example barrier.members$.subscribe(console.log) */
  get members$(): Observable<readonly LineMember[]> {
    return membersBelow(this.#zk, this.path).pipe(
      map(members => [...members].flatMap(([name, member]) => (name === READY ? [] : [member]))),
    )
  }

  async #enter(signal: AbortSignal): Promise<Lease> {
    const ready = joinPath(this.path, READY)
    for (;;) {
      const acl = await aclFor(this.#zk, this.path, signal, this.#acl)
      if (await this.#isLeftOver(signal))
        await answered(this.#internals, signal, () => this.#zk.delete(ready, { ifExists: true, signal }))
      const contender = await createContender(this.#zk, this.path, '-member-', this.#name, signal, acl)
      try {
        const open = () => this.#zk.create(ready, undefined, { ifMissing: true, acl, signal })
        if (await this.#isComplete(signal)) await answered(this.#internals, signal, open)
        else if (await this.#isLate(contender, signal)) {
          await unlessAborted(signal, contender.leave())
          const ended = ({ children }: { readonly children: readonly string[] }): boolean =>
            children.length === 1 || !children.includes(READY)
          await stateWhere(this.#zk.children$(this.path), ended, signal)
          continue
        }
        // Watch the event as well as the state, because kazoo's first member to leave deletes `ready`.
        const begins$ = merge(
          this.#zk.exists$(ready).pipe(
            unlessStale,
            map(({ exists }) => exists),
          ),
          this.#zk.events$(ready).pipe(map(({ type }) => type === 'created')),
        )
        if (await stateWhere(begins$, Boolean, signal, contender.session)) {
          const leave = () => (this.#endsRound ? this.#endRound(contender) : contender.leave())
          return new Lease({ zk: this.#zk, ...contender, leave })
        }
        await unlessAborted(signal, contender.leave())
      } catch (error) {
        contender.abandon()
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
  }

  /** Whether `ready` is there without members. */
  async #isLeftOver(signal: AbortSignal): Promise<boolean> {
    if ((await this.#childCount(signal)) !== 1) return false
    const names = await childrenOf(this.#zk, this.path, signal)
    return names.length === 1 && names[0] === READY
  }

  async #isComplete(signal: AbortSignal): Promise<boolean> {
    return (await this.#childCount(signal)) >= this.#members && (await this.#present(signal)).size >= this.#members
  }

  /** Cheaper than a listing. It includes `ready`. */
  async #childCount(signal: AbortSignal): Promise<number> {
    const stat = await answered(this.#internals, signal, () => this.#zk.exists(this.path, { signal }))
    return stat?.numChildren ?? 0
  }

  /** Whether a round began before this member entered. The members of that round may be dead. */
  async #isLate({ stat }: OwnContender, signal: AbortSignal): Promise<boolean> {
    const ready = await answered(this.#internals, signal, () => this.#zk.exists(joinPath(this.path, READY), { signal }))
    return ready !== undefined && ready.czxid < stat.czxid
  }

  async #leave(member: Lease, signal: AbortSignal): Promise<void> {
    member.signal.throwIfAborted()
    const mine = nameOf(member.path)
    // Members that enter later belong to the next round.
    const round = await untilDone(this.#internals, signal, () => this.#present(signal))
    if (!round.has(mine)) throw (await member.lost) ?? member.signal.reason
    const [lowest] = round
    const last = lowest === mine
    const over = last ? AbortSignal.any([signal, member.signal].filter(each => each !== NEVER_ABORTS)) : signal
    const gone = (name: string) =>
      stateWhere(this.#zk.exists$(joinPath(this.path, name)), ({ exists }) => !exists, over)
    if (!last) {
      await unlessAborted(signal, member.release())
      await gone(lowest!)
    }
    for (;;) {
      const present = await untilDone(this.#internals, over, () => this.#present(over))
      const others = [...present].filter(name => name !== mine && round.has(name))
      const next = last ? others.at(-1) : others[0]
      if (next === undefined) break
      beforeWaiting(signal)
      await gone(next)
    }
    this.#endsRound = last
  }

  /** Deletes `ready` and the last member's znode atomically, so that no member enters in between. */
  async #endRound({ path, session, leave }: OwnContender): Promise<void> {
    const steps = [op.delete(path), op.delete(joinPath(this.path, READY))]
    try {
      await untilEnd(session, async over => {
        await answered(this.#internals, over, () => this.#zk.multi(steps, { signal: over }))
      })
    } catch (error) {
      // A kazoo member deleted `ready`, or an unanswered attempt took effect.
      if (!hasCode(error, 'NO_NODE')) throw error
      await leave()
    }
  }

  /** The members in a listing that began after this call. */
  #present(signal: AbortSignal): Promise<Members> {
    const { path } = this
    const zk = this.#zk
    const list = (unused: AbortSignal) =>
      sharedRead(async () => new Set((await childrenOf(zk, path, unused)).filter(name => name !== READY).sort()))
    let isFirst = false
    return listings.use(
      { zk, owner: this.#internals, path },
      unused => {
        isFirst = true
        return list(unused)
      },
      async read => {
        // A listing may be in flight.
        if (!isFirst) await read(signal)
        return read(signal)
      },
    )
  }

  #refusal(path: string, why: string): ZooKeeperError {
    return new ZooKeeperError('BAD_ARGUMENTS', `DoubleBarrier ${path}: ${why}`, { path })
  }
}
