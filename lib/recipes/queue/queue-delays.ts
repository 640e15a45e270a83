/**
 * Ends the delays of a queue's items.
 * - A delay is over at the time in its name.
 * - That time is too late if a clock was ahead when it was written. So a delay is also over when this process has known
 *   it for its whole length. That needs no wall clock, and is never early.
 * - An import may have brought back a delay that the item no longer has. The end of that one leaves the item's lock.
 */
import { op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import { READING_MS_MAX } from '../lease/leader-time.ts'
import { sharedRead } from '../lease/per-path.ts'
import { answered } from '../lease/scope.ts'
import { unlessMissing } from './item-states.ts'
import type { QueueContext } from './queue-context.ts'
import { delayOf, lengthOf } from './queue-layout.ts'

/** The most delays that one pass ends. */
const ENDS_AT_ONCE = 100
const READS_AT_ONCE = 500
/** Smaller differences between the two ends of a delay come from round trips. */
const TOLERANCE_MS = 1000

export class QueueDelays {
  readonly #context: QueueContext
  /** The delays in the order of their times. The list belongs to a view, which keeps it current. */
  #names: readonly string[] = []
  /** When each delay is over at the latest, on the client's monotonic clock. */
  #deadlines = new Map<string, number>()
  /** The delays whose deadline comes before their time, the first one last. */
  #overstated: { readonly name: string; readonly deadline: number }[] = []
  #comparedAt = Number.NEGATIVE_INFINITY
  readonly #compare = sharedRead(() => this.#compareEnds())
  /** Frees the items whose delay is over. Call it after `nextInMs`. */
  readonly endDue = sharedRead(() => this.#endDue())

  constructor(context: QueueContext) {
    this.#context = context
  }

  /** The time until the next of these delays is over. Negative if one is overdue, and infinite without delays. */
  async nextInMs(names: readonly string[], signal: AbortSignal): Promise<number> {
    const { zk, time } = this.#context
    const { clock } = internalsOf(zk)
    const [first] = names
    this.#names = names
    if (first === undefined) {
      this.#deadlines.clear()
      this.#overstated = []
      return Number.POSITIVE_INFINITY
    }
    if (clock.now() - this.#comparedAt > READING_MS_MAX) await this.#compare(signal)
    const { earliest } = await time.now(signal)
    const deadline = this.#overstated.at(-1)?.deadline ?? Number.POSITIVE_INFINITY
    return Math.min(delayOf(first).until - earliest, deadline - clock.now())
  }

  async #compareEnds(): Promise<void> {
    const { clock } = internalsOf(this.#context.zk)
    const { earliest } = await this.#context.time.now(new AbortController().signal)
    const offset = earliest - clock.now()
    const deadlines = new Map<string, number>()
    const unknown: string[] = []
    for (const name of this.#names) {
      const known = this.#deadlines.get(name)
      if (known !== undefined) deadlines.set(name, known)
      else if (delayOf(name).until > earliest + READING_MS_MAX) unknown.push(name)
    }
    while (unknown.length > 0) await this.#readDeadlines(unknown.splice(-READS_AT_ONCE), deadlines)
    this.#deadlines = deadlines
    this.#overstated = [...deadlines]
      .filter(([name, deadline]) => deadline + offset + TOLERANCE_MS < delayOf(name).until)
      .map(([name, deadline]) => ({ name, deadline }))
      .sort((a, b) => b.deadline - a.deadline)
    this.#comparedAt = clock.now()
  }

  async #readDeadlines(names: readonly string[], deadlines: Map<string, number>): Promise<void> {
    const { zk, layout } = this.#context
    const internals = internalsOf(zk)
    const steps = names.map(name => op.get(joinPath(layout.delayed, name)))
    const results = await answered(internals, undefined, () => zk.withCodec(raw).multiRead(steps))
    for (const [index, name] of names.entries()) {
      const result = results[index]!
      if (result instanceof ZooKeeperError) continue
      deadlines.set(name, internals.clock.now() + lengthOf(name, result.value, result.stat))
    }
  }

  async #endDue(): Promise<void> {
    const { zk, layout, time } = this.#context
    const { earliest } = await time.now(new AbortController().signal)
    const now = internalsOf(zk).clock.now()
    const most = callsAtOnce(internalsOf(zk), ENDS_AT_ONCE)
    const over = this.#names.slice(0, most).filter(name => delayOf(name).until <= earliest)
    while (over.length < most && (this.#overstated.at(-1)?.deadline ?? Number.POSITIVE_INFINITY) <= now)
      over.push(this.#overstated.pop()!.name)
    if (over.length === 0) return
    const pathsOf = (name: string): string[] => {
      const { id } = delayOf(name)
      return [joinPath(layout.delayed, name), layout.lock(id), layout.letter(id)]
    }
    const steps = over.flatMap(pathsOf).map(path => op.get(path))
    const results = await answered(internalsOf(zk), undefined, () => zk.withCodec(raw).multiRead(steps))
    const stats = results.map(result => unlessMissing(result)?.stat)
    const ends = over.map((name, at) => {
      const [delay, lock, letter] = stats.slice(3 * at)
      return delay && this.#end(name, letter === undefined && this.#hasLock(name, delay, lock))
    })
    await Promise.all(ends)
  }

  /** Whether the item's lock belongs to this delay. Of two delays, the later one counts. */
  #hasLock(name: string, delay: Stat, lock: Stat | undefined): boolean {
    if (lock?.ephemeralOwner !== 0n) return false
    if (lock.czxid === delay.czxid) return true
    const { id } = delayOf(name)
    return !this.#names.some(other => other > name && other.endsWith(id))
  }

  async #end(name: string, freesItem: boolean): Promise<void> {
    const { zk, layout } = this.#context
    const internals = internalsOf(zk)
    const delay = joinPath(layout.delayed, name)
    const steps = [op.delete(delay), ...(freesItem ? [op.delete(layout.lock(delayOf(name).id))] : [])]
    try {
      await answered(internals, undefined, () => zk.multi(steps))
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      // At step 0 another taker was faster. At step 1 the lock was deleted by hand.
      if ((error as ZooKeeperError).index !== 0)
        await answered(internals, undefined, () => zk.delete(delay, { ifExists: true }))
    }
  }
}
