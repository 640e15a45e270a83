/**
 * Decides when this peer checkpoints its state.
 * - A checkpoint is never ahead of this peer's durable log (Z30). Otherwise a restart would find a tree with txns that
 *   its log lacks.
 * - Applying may run ahead of the log. While a checkpoint is due, it pauses for one or two group commits.
 */
import type { OperationNumber } from '../model/ids.ts'
import { isAfter, type Zxid } from '../model/zxid.ts'
import type { Outbox } from './outbox.ts'
import type { Replica } from './replica.ts'
import type { ZabLog } from './zab/zab-log.ts'

export class Checkpoints {
  readonly #outbox: Outbox
  readonly #log: ZabLog
  readonly #replica: () => Replica
  #due: OperationNumber | undefined

  constructor(outbox: Outbox, log: ZabLog, replica: () => Replica) {
    this.#outbox = outbox
    this.#log = log
    this.#replica = replica
  }

  /** Requests a checkpoint of the current state, or of a slightly later one. */
  request(): OperationNumber {
    const op = this.#due ?? this.#outbox.checkpointNumber()
    this.#due = op
    this.take()
    return op
  }

  get isDue(): boolean {
    return this.#due !== undefined
  }

  /** Takes the due checkpoint once every applied txn is durable in the log. */
  take(): void {
    if (this.#due === undefined || isAfter(this.#log.applied, this.#log.durable)) return
    this.#outbox.checkpoint(this.#due, this.#replica().captureChanges())
    this.#due = undefined
  }

  /** Whether applying this entry must wait for the log. */
  holdsBack(zxid: Zxid): boolean {
    return this.#due !== undefined && isAfter(zxid, this.#log.durable)
  }
}
