/**
 * Reads and writes the state of a schedule during one leadership.
 * - Every write checks the lease, so a former leader changes nothing.
 * - Each attempt of a write holds the whole of the newest state. So writes are idempotent, and may overlap.
 */
import { op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { text } from '../../client/values/codec.ts'
import { hasCode, type ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { Lease } from '../lease/lease.ts'
import { aclFor } from '../lease/protection.ts'
import { answered } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { lacksSpace, pauseAfterRefusal } from '../refused-writes.ts'
import { isSame, type ScheduleExpression, savedTimes } from './schedule-expression.ts'
import { monitored, type RunLimits, readState, type SavedState } from './schedule-state.ts'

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
  #newest = ''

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

  /** Sends its request at once. Ignores the lease's signal, because the lease's znode outlasts a graceful stop. */
  async save(changed: SavedState): Promise<SavedState> {
    const { current } = this.#expression
    const signal = this.#lease.ownSignal
    const times = isSame(changed, current) ? current.times : savedTimes(changed)
    const state = monitored(changed, times, this.#context.limits)
    this.#newest = JSON.stringify(state)
    for (;;) {
      try {
        await answered(this.#internals, undefined, () => this.#write())
        return state
      } catch (error) {
        if (!lacksSpace(error) || signal.aborted) throw error
        await pauseAfterRefusal(this.#internals, this.#context.path, error, signal)
      }
    }
  }

  async #write(): Promise<void> {
    try {
      await this.#zk.multi([this.#lease.check(), op.set(this.#path, this.#newest)])
    } catch (error) {
      if (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index !== 1) throw error
      const acl = await aclFor(this.#zk, this.#context.path, undefined, this.#context.acl)
      await this.#zk.multi([this.#lease.check(), op.create(this.#path, this.#newest, { acl })])
    }
  }
}
