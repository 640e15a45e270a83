/**
 * A double barrier: its members begin together and end together.
 * - The layout is that of Curator's DistributedDoubleBarrier and of kazoo's DoubleBarrier: one ephemeral znode per
 *   member, and `ready` once all have entered.
 * - The member with the lowest name leaves last and deletes `ready`. The others wait for it, so each watches one znode.
 * - `ready` without members is left over from a round whose members died. The next round deletes it.
 */
import { map, merge, type Observable } from 'rxjs'
import { op } from '../../client/calls/transaction.js'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { joinPath, nameOf } from '../../model/tree/path.js'
import { isWhole } from '../../platform/option-checks.js'
import { createContender, type OwnContender } from '../lease/contender.js'
import { Lease } from '../lease/lease.js'
import { contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import { answered, stateWhere, unlessAborted, untilDone, untilEnd, type WaitOptions, within } from '../lease/scope.js'
import { type LineMember, membersBelow } from '../lease/wait-queue-view.js'
import { type AnyClient, childrenOf } from '../lease/znodes.js'

const READY = 'ready'

export interface DoubleBarrierOptions extends RecipeOptions {
  /** How many members begin together, from 1 to 10,000. */
  readonly members: number
}

const MEMBERS_MAX = 10_000

/**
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
  #member: Lease | 'entering' | 'leaving' | undefined
  /** All other members of the round have left. */
  #endsRound = false

  /** @param path of the barrier. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: DoubleBarrierOptions) {
    this.#name = contenderName('DoubleBarrier', path, options, ['members'])
    const { members } = options
    if (!isWhole(members, 1, MEMBERS_MAX))
      throw this.#refusal(path, `members must be a whole number from 1 to ${MEMBERS_MAX}`)
    this.path = path
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#members = members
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
      lease = await within(this.#internals, `entering ${this.path}`, options, signal =>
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
      await within(this.#internals, `leaving ${this.path}`, options, signal => this.#leave(member, signal))
    } finally {
      this.#member = undefined
      await member.release()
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
      const before = await childrenOf(this.#zk, this.path, signal)
      if (before.length === 1 && before[0] === READY)
        await answered(this.#internals, signal, () => this.#zk.delete(ready, { ifExists: true, signal }))
      const contender = await createContender(this.#zk, this.path, '-member-', this.#name, signal)
      try {
        const present = await this.#present(signal)
        if (present.length >= this.#members)
          await answered(this.#internals, signal, () => this.#zk.create(ready, undefined, { ifMissing: true, signal }))
        else if (await this.#isLate(contender, signal)) {
          await unlessAborted(signal, contender.leave())
          const ended = ({ children }: { readonly children: readonly string[] }): boolean =>
            children.length === 1 || !children.includes(READY)
          await stateWhere(this.#zk.children$(this.path), ended, signal)
          continue
        }
        // Watch the event as well as the state, because kazoo's first member to leave deletes `ready`.
        const begins$ = merge(
          this.#zk.exists$(ready).pipe(map(({ exists }) => exists)),
          this.#zk.events$(ready).pipe(map(({ type }) => type === 'created')),
        )
        if (await stateWhere(begins$, Boolean, signal, contender.session)) {
          const leave = () => (this.#endsRound ? this.#endRound(contender) : contender.leave())
          return new Lease({ zk: this.#zk, ...contender, leave })
        }
        await unlessAborted(signal, contender.leave())
      } catch (error) {
        contender.leave().catch(() => undefined)
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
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
    if (!round.includes(mine)) throw (await member.lost) ?? member.signal.reason
    const last = round[0] === mine
    if (!last) await member.release()
    const over = last ? AbortSignal.any([signal, member.signal]) : signal
    for (;;) {
      const present = new Set(await untilDone(this.#internals, over, () => this.#present(over)))
      const others = round.filter(name => name !== mine && present.has(name))
      const next = last ? others.at(-1) : others[0]
      if (next === undefined) break
      await stateWhere(this.#zk.exists$(joinPath(this.path, next)), ({ exists }) => !exists, over)
    }
    this.#endsRound = last
    await member.release()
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

  /** The names of all members, sorted as Curator and kazoo sort them. */
  async #present(signal: AbortSignal): Promise<string[]> {
    const names = await childrenOf(this.#zk, this.path, signal)
    return names.filter(name => name !== READY).sort()
  }

  #refusal(path: string, why: string): ZooKeeperError {
    return new ZooKeeperError('BAD_ARGUMENTS', `DoubleBarrier ${path}: ${why}`, { path })
  }
}
