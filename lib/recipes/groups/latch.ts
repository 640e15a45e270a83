/**
 * A latch: opens when a number of parts are done, and then stays open.
 * - `<path>/part-NAME` exists for each part that is done. `<path>/open` exists once the latch is open.
 * - `<path>` holds the number of parts. Each part rewrites it with a version check, so two parts never count as one.
 * - All znodes are persistent, so a part stays done after its process exits.
 */
import { map, type Observable } from 'rxjs'
import { ON_STORE_WAIT, type StoreWaitOptions } from '../../client/calls/recipe-calls.ts'
import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { ConcurrencyLimit } from '../lease/concurrency-limit.ts'
import { retryFreshly, withFreshLimits } from '../lease/fresh-refusal.ts'
import { PerPath } from '../lease/per-path.ts'
import { aclFor } from '../lease/protection.ts'
import { type AclOptions, aclOption, checkedPath, checkNames } from '../lease/recipe-options.ts'
import { stateWhere, untilDone, type WaitOptions, withClientTimeout } from '../lease/scope.ts'
import { type AnyClient, inContainers, uuid } from '../lease/znodes.ts'

/** Options of a `Latch`. */
export interface LatchOptions extends AclOptions {
  /** How many parts open the latch, from 1 to 100,000. All users of one latch must give the same number. */
  readonly count: number
}

/** Options of `Latch.countDown`. */
export interface PartOptions extends WaitOptions {
  /**
   * Names the part that is done. The same part counts once, even if another process reports it again after a crash.
   * @default a new part for each call
   */
  readonly part?: string | undefined
}

const COUNT_MAX = 100_000

/** The parts of one client are reported in turn. At once, each write would make all others conflict. */
const reports = new PerPath<ConcurrencyLimit>()

/**
 * Opens when a number of parts are done, and then stays open.
 *
 * @example
 * const loaded = new Latch(zk, '/latches/import-7', { count: 3 })
 * await loaded.countDown({ part: 'customers' })   // in the process that has loaded them
 * await loaded.wait()                             // resolves when all three parts are done
 */
export class Latch {
  readonly path: string
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #count: number
  readonly #acl: Acl | undefined

  /** @param path of the latch. It stays until it is deleted: `zk.delete(path, { recursive: true })`. */
  constructor(zk: AnyClient, path: string, options: LatchOptions) {
    this.path = checkedPath('Latch', path)
    checkNames(`Latch ${path}`, options, ['count', 'acl'])
    const count: unknown = options.count
    if (!isWhole(count, 1, COUNT_MAX))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Latch ${path}: count must be a whole number from 1 to ${COUNT_MAX}`)
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#count = count
    this.#acl = aclOption(`Latch ${path}`, options)
  }

  /**
   * Reports a part as done. Resolves with the number of parts that are left. Rejects as `wait` does, and with
   * BAD_ARGUMENTS if the latch has another count. After an error with the outcome `unknown`, report the part again by
   * its name.
   *
   * @example const left = await latch.countDown({ part: 'customers' })
   */
  countDown(options: PartOptions = {}): Promise<number> {
    return withClientTimeout(
      this.#internals,
      `counting down ${this.path}`,
      options,
      async signal => {
        const part = joinPath(this.path, `part-${options.part ?? uuid(this.#internals.random)}`)
        if (part.lastIndexOf('/') !== this.path.length)
          throw new ZooKeeperError('BAD_ARGUMENTS', `Latch ${this.path}: part must not have a slash: ${options.part}`)
        const report = async (limit: ConcurrencyLimit): Promise<number> => {
          const { promise: madeWay, resolve: makeWay } = Promise.withResolvers<void>()
          await limit.enter(signal, madeWay)
          // The replica may still have a latch that another client has deleted.
          const attempt = () =>
            retryFreshly(this.#zk, signal, ['NO_NODE', 'BAD_ARGUMENTS'], () => this.#report(part, signal, makeWay))
          return untilDone(this.#internals, signal, attempt).finally(makeWay)
        }
        return reports.use(
          { zk: this.#zk, owner: this.#internals, path: this.path },
          () => new ConcurrencyLimit(1),
          report,
        )
      },
      ['part'],
    )
  }

  /**
   * Resolves when all parts are done, and a store has that.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal,
   * and with SESSION_EXPIRED or CLOSED when the client has ended.
   *
   * @example await latch.wait({ signal })
   */
  wait(options: WaitOptions = {}): Promise<void> {
    return withFreshLimits(this.#zk, `waiting for ${this.path}`, options, async signal => {
      // Before the client's first session, the replica may still have the latch of an earlier round.
      await this.#internals.nextSession({ signal })
      await untilDone(this.#internals, signal, async () => {
        const open = await stateWhere(this.#zk.exists$(joinPath(this.path, 'open')), ({ exists }) => exists, signal)
        await this.#internals.durability.stored(open!.stat!.czxid, signal)
      })
    })
  }

  /** How many parts are left, now and after every change. @example latch.remaining$.subscribe(console.log) */
  get remaining$(): Observable<number> {
    return this.#zk.exists$(this.path).pipe(map(({ stat }) => this.#remaining(stat)))
  }

  /** An open latch has one more child than parts: `open`. */
  #remaining(stat: Stat | undefined): number {
    return Math.max(0, this.#count - (stat?.numChildren ?? 0))
  }

  /** The caller acts on the result, so a crash must not take it back. */
  async #storedRemaining(stat: Stat | undefined, signal: AbortSignal): Promise<number> {
    await this.#internals.durability.stored(stat?.mzxid, signal)
    return this.#remaining(stat)
  }

  /** @param makeWay lets the next part begin while this one waits for the store */
  async #report(part: string, signal: AbortSignal, makeWay: () => void): Promise<number> {
    const [zk, count] = [this.#zk.withCodec(text), `${this.#count}`]
    const acl = await aclFor(zk, this.path, signal, this.#acl)
    const stat = await this.#agreed(acl, signal)
    const left = this.#remaining(stat)
    if (left === 0) return this.#storedRemaining(stat, signal)
    const steps: MultiOp<string>[] = [
      op.create<string>(part, undefined, { acl }),
      op.set(this.path, count, { version: stat.version }),
    ]
    if (left === 1) steps.push(op.create<string>(joinPath(this.path, 'open'), undefined, { acl }))
    try {
      const options: StoreWaitOptions = { signal, [ON_STORE_WAIT]: makeWay }
      await zk.multi(steps, options)
      return left - 1
    } catch (error) {
      // The part was already reported, perhaps by an unanswered attempt.
      if (hasCode(error, 'NODE_EXISTS') && (error as ZooKeeperError).index === 0)
        return this.#storedRemaining(await zk.exists(this.path, { signal }), signal)
      throw error
    }
  }

  /** Creates the latch if it is missing. Rejects with BAD_ARGUMENTS if it has another count. */
  async #agreed(acl: Acl, signal: AbortSignal): Promise<Stat> {
    const zk = this.#zk.withCodec(text)
    const read = async () => {
      if ((await zk.exists(this.path, { signal })) === undefined)
        await zk.create(this.path, `${this.#count}`, { ifMissing: true, acl, signal })
      return zk.get(this.path, { signal })
    }
    const { value, stat } = await inContainers(zk, this.path, signal, read, acl)
    if (value === `${this.#count}`) return stat
    const message = `Latch ${this.path}: its count is ${value ?? 'not set'}, but this client has count: ${this.#count}. All clients must agree`
    throw new ZooKeeperError('BAD_ARGUMENTS', message, { path: this.path })
  }
}
