/**
 * Reads and writes the state of a schedule during one leadership.
 * - Every write checks the lease, so a former leader changes nothing.
 * - Each attempt of a write holds the whole of the newest state. So writes are idempotent, and may overlap.
 */
import { type MultiOp, op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { text } from '../../client/values/codec.ts'
import { hasCode, type ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { onAbort } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'
import { aclFor } from '../lease/protection.ts'
import { answered } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { lacksSpace, pauseAfterRefusal } from '../refused-writes.ts'
import { isSame, type ScheduleExpression, savedTimes } from './schedule-expression.ts'
import { isSwitchedOff, monitored, type RunLimits, readState, type SavedState } from './schedule-state.ts'

export interface WriterContext {
  readonly zk: AnyClient
  readonly path: string
  /** The schedule's option `acl`. */
  readonly acl: Acl | undefined
  readonly limits: RunLimits
}

export class StateWriter {
  readonly #context: WriterContext
  readonly #zk: Client<string>
  readonly #internals: ClientInternals
  readonly #lease: Lease
  readonly #expression: ScheduleExpression
  readonly #path: string
  #newest: SavedState | undefined

  constructor(context: WriterContext, lease: Lease, expression: ScheduleExpression) {
    this.#context = context
    this.#zk = context.zk.withCodec(text)
    this.#internals = internalsOf(context.zk)
    this.#lease = lease
    this.#expression = expression
    this.#path = joinPath(context.path, 'state')
  }

  /** Undefined for a missing or malformed state. */
  async read(): Promise<SavedState | undefined> {
    const signal = this.#lease.ownSignal
    const get = () => except(['NO_NODE', 'CODEC_ERROR'], this.#zk.get(this.#path, { signal }))
    return readState((await answered(this.#internals, signal, get))?.value)
  }

  /**
   * Sends its request at once. Ignores the lease's signal, because the lease's znode outlasts a graceful stop.
   * @param deletion is part of the write, unless its znode is gone
   */
  async save(changed: SavedState, deletion?: MultiOp<string>): Promise<SavedState> {
    const { current } = this.#expression
    const signal = this.#lease.ownSignal
    const times = isSame(changed, current) ? current.times : savedTimes(changed)
    const state = monitored(changed, times, this.#context.limits, this.#expression.isOff)
    this.#newest = state
    for (;;) {
      try {
        await answered(this.#internals, undefined, () => this.#write(deletion))
        return state
      } catch (error) {
        if (!lacksSpace(error) || signal.aborted) throw error
        await pauseAfterRefusal(this.#internals, this.#context.path, error, signal)
      }
    }
  }

  /** For the time of a run: saves that the job is switched off or on, so that `trigger` knows. Returns the clean-up. */
  followSwitch(): () => void {
    let unlisten: () => void
    const changed = (): void => {
      unlisten = onAbort(this.#expression.changed, changed)
      // If it fails, the end of the run makes up for it.
      if (this.#newest && isSwitchedOff(this.#newest) !== this.#expression.isOff)
        this.save(this.#newest).catch(() => undefined)
    }
    unlisten = onAbort(this.#expression.changed, changed)
    return () => unlisten()
  }

  async #write(deletion: MultiOp<string> | undefined): Promise<void> {
    const check = this.#lease.check()
    try {
      await this.#zk.multi([check, op.set(this.#path, JSON.stringify(this.#newest)), ...(deletion ? [deletion] : [])])
    } catch (error) {
      const { index } = error as ZooKeeperError
      if (!hasCode(error, 'NO_NODE') || (index !== 1 && index !== 2)) throw error
      if (index === 2) return this.#write(undefined)
      const acl = await aclFor(this.#zk, this.#context.path, undefined, this.#context.acl)
      // An overlapping write may have created it.
      const create = op.create(this.#path, JSON.stringify(this.#newest), { acl })
      if (!(await except('NODE_EXISTS', this.#zk.multi([check, create]))) || deletion) await this.#write(deletion)
    }
  }
}
