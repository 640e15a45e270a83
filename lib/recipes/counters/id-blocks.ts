/**
 * Takes blocks of ids from a counter. With a store, a block is used only once the store has it.
 * Release 0.11 gave up to RESERVE ids ahead of the store. So the first block after such a fleet's crash skips as many.
 */
import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { op } from '../../client/calls/transaction.ts'
import { chrootOf, internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { Chroot } from '../../client/values/chroot.ts'
import { badArguments } from '../../client/values/client-options.ts'
import type { Stat } from '../../client/values/stat.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import { LOSSES_MAX, type LossyRestore, lossesBetween } from '../../model/messages/durability.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { ZERO, zxidFromBigint } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import { NEVER_ABORTS } from '../../platform/waits.ts'
import { ConcurrencyLimit } from '../lease/concurrency-limit.ts'
import { PerPath } from '../lease/per-path.ts'
import { aclFor } from '../lease/protection.ts'
import { untilDone } from '../lease/scope.ts'
import { type AnyClient, inContainers } from '../lease/znodes.ts'
import { Counter } from './counter.ts'
import { count } from './counter-writer.ts'

const RESERVE = 1_000_000
/** A counter that a restore has lost looks like a new one. For this long after a damaged restore, none is created. */
const NO_CREATE_MS = 7 * 86_400_000

/** The allocators of one client write in turn. At once, each write would make all others conflict. */
const turns = new PerPath<ConcurrencyLimit>()

export class IdBlocks {
  readonly #zk: AnyClient
  readonly #path: string
  readonly #acl: Acl | undefined
  readonly #counter: Counter
  /** The epoch of the last loss for which it has warned. */
  #warnedFor: number | undefined

  constructor(zk: AnyClient, path: string, acl: Acl | undefined) {
    this.#counter = new Counter(zk, path, { acl })
    this.#zk = zk
    this.#path = path
    this.#acl = acl
  }

  /** Resolves with the last id of a new block. An attempt that gets no answer leaves a gap. */
  async take(size: number, signal: AbortSignal | undefined): Promise<number> {
    const [zk, path] = [this.#zk, this.#path]
    const internals = internalsOf(zk)
    const { durability } = internals
    const { store, losses } = await untilDone(internals, signal, () => durability.ofEpoch(signal))
    if (store === undefined) {
      // Without a store, nothing limits how far a recovery takes the counter back.
      const stat = losses.length > 0 && (await untilDone(internals, signal, () => zk.exists(path, { signal })))
      if (stat)
        this.#warn(lossesSince(stat, losses), 'the ensemble was recovered from a copy that may lack the last writes')
      // The callers of `next` have their own timeouts, which may be longer than the client's.
      return this.#counter.add(size, { signal, timeout: TIMER_MS_MAX })
    }
    return untilDone(internals, signal, async () => {
      const { last, stat } = await turns.use(
        { zk, owner: internals, path },
        () => new ConcurrencyLimit(1),
        limit => limit.run(signal ?? NEVER_ABORTS, () => this.#add(size, signal)),
      )
      await durability.stored(stat.mzxid, signal, { always: true })
      return last
    })
  }

  async #add(size: number, signal: AbortSignal | undefined): Promise<{ last: number; stat: Stat }> {
    const internals = internalsOf(this.#zk)
    const counter = withoutStoreWait(this.#zk).withCodec(count)
    const [{ losses, store }, found] = await Promise.all([
      internals.durability.report(ZERO, signal),
      except('NO_NODE', counter.get(this.#path, { signal })),
    ])
    const onServer = new Chroot(chrootOf(this.#zk)).toServer(this.#path)
    const wall = (internals.clock as Clock).wall()
    const relevant = found ? lossesSince(found.stat, losses) : losses.filter(({ at }) => at && wall < at + NO_CREATE_MS)
    if (relevant.some(each => each.lacksStored)) {
      const why = 'the fleet was restored from a damaged or outdated backup, so ids may repeat'
      const remedy = 'Set this counter to the highest id that may be in use, or to 0 if it is new'
      const message = `IdAllocator ${this.#path}: ${why}. ${remedy}: vivarium set ${onServer} NUMBER --upsert --parents`
      throw new ZooKeeperError('INVALID_DATA', message, { path: this.#path })
    }
    // A write in flight can outlast a recovery. It would then hide that loss from all allocators.
    const noRecovery = op.check(MEMBERS_PATH, { version: store?.listVersion })
    const whole = withoutStoreWait(internals.withoutChroot() as AnyClient).withCodec(count)
    const create = async () => {
      const acl = await aclFor(this.#zk, this.#path, undefined, this.#acl)
      const once = async () => {
        await except('NODE_EXISTS', whole.multi([noRecovery, op.create(onServer, 0, { acl })]))
        return counter.get(this.#path)
      }
      return inContainers(counter, this.#path, NEVER_ABORTS, once, acl)
    }
    const { value = 0, stat } = found ?? (await create())
    const last = value + reservesIn(lossesSince(stat, losses)) * RESERVE + size
    if (!Number.isSafeInteger(last))
      throw badArguments(`IdAllocator ${this.#path}: the ids would exceed the safe integer range`, this.#path)
    // A new counter may replace one that the restore has lost.
    const damaged = stat.version === 0 ? losses.filter(each => each.lacksStored) : []
    this.#warn(damaged, 'the fleet was restored from a damaged or outdated backup')
    const [, written] = await whole.multi([noRecovery, op.set(onServer, last, { version: stat.version })])
    return { last, stat: written }
  }

  #warn(losses: readonly LossyRestore[], why: string): void {
    const [path, epoch] = [this.#path, losses.at(-1)?.epoch]
    if (epoch === undefined || epoch === this.#warnedFor) return
    this.#warnedFor = epoch
    const next = 'Check that its counter is above the highest id in use'
    internalsOf(this.#zk).warn(`IdAllocator ${path} may give the same ids again: ${why}. ${next}`, { path })
  }
}

function lossesSince({ mzxid }: Stat, losses: readonly LossyRestore[]): readonly LossyRestore[] {
  return lossesBetween(losses, zxidFromBigint(mzxid).epoch)
}

/** An entry without a time stands for any number of restores. Release 0.11 waited for the store after LOSSES_MAX. */
function reservesIn(losses: readonly LossyRestore[]): number {
  const unsafe = losses.filter(({ hasWaited }) => !hasWaited)
  return unsafe.reduce((sum, { at }) => sum + (at === undefined ? LOSSES_MAX : 1), 0)
}
