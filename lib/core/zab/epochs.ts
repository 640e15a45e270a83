/**
 * The two epochs of a peer: accepted (promised to a leader) and current (the epoch whose history it has taken).
 * Always holds:
 * - They never decrease.
 * - current ≤ accepted at every moment, on disk too: both are saved together (Z3, ZOOKEEPER-2307).
 * - A promise counts only when the save is durable. The role that asked waits for its operation number.
 * - The electorates that the current epoch rests on are saved with it (quorum/list-change.ts).
 */

import type { OperationNumber } from '../../model/ids.js'
import { invariant } from '../../model/invariant.js'
import { type Electorate, sameElectorate } from '../../model/members/ensemble-config.js'
import type { Epochs, FormerLists } from '../../model/messages/log-summary.js'
import type { ZabPort } from './zab-dependencies.js'

const NONE: readonly Electorate[] = []

export class EpochKeeper {
  readonly #port: ZabPort
  readonly #present: Electorate
  #epochs: Epochs
  /** Undefined when the store has no lists: an earlier release wrote none, or a damaged disk has lost them. */
  #former: readonly Electorate[] | undefined
  #repairEnds: OperationNumber | undefined
  #founding: OperationNumber | undefined

  /** @param present the voters of this peer's member list. */
  constructor(port: ZabPort, epochs: Epochs, present: Electorate) {
    this.#port = port
    this.#present = present
    this.#epochs = epochs
    this.#former = epochs.electorates?.filter(each => !sameElectorate(each, present))
  }

  get accepted(): number {
    return this.#epochs.accepted
  }
  get current(): number {
    return this.#epochs.current
  }

  /** An operator has declared that the ensemble starts again from this peer's data (Z29). */
  get origin(): boolean {
    return this.#epochs.origin === true
  }

  /**
   * The disk has neither a leader's history nor the mark of the first start. An earlier disk may have been lost (Z29).
   */
  get fresh(): boolean {
    const { current, electorates } = this.#epochs
    return current === 0 && (electorates === undefined || this.#founding !== undefined)
  }
  /** Fresh, and the mark of the first start is not being saved. */
  get mayFound(): boolean {
    return this.fresh && this.#founding === undefined
  }

  /**
   * Saves the mark of the first start (election/bootstrap.ts).
   * @param epoch saved as the accepted epoch, unless a higher one is accepted.
   */
  found(epoch: number): void {
    const accepted = Math.max(epoch, this.accepted)
    this.#founding = this.#save({ accepted, current: 0, electorates: [this.#present] })
  }

  /** True when the mark of the first start is durable with this operation. */
  founded(op: OperationNumber): boolean {
    if (op !== this.#founding) return false
    this.#founding = undefined
    return true
  }

  /** Former member lists. A leader needs a quorum in each of them, besides one in the present list. */
  get former(): readonly Electorate[] {
    return this.#former ?? NONE
  }

  /** What this peer tells other voters about former lists. Undefined when it knows nothing. */
  get lists(): FormerLists | undefined {
    return this.#former === undefined ? undefined : { epoch: this.current, electorates: this.#former }
  }

  /** Another voter may have a later record of the same epoch: the shorter one. It is stored with the next epoch. */
  hear({ epoch, electorates }: FormerLists): void {
    if (epoch !== this.current) return
    if (this.#former === undefined || electorates.length < this.#former.length) this.#former = electorates
  }

  /** The repair of a damaged disk ends when this operation completes, even if the role that asked for it has ended. */
  get repairEnds(): OperationNumber | undefined {
    return this.#repairEnds
  }

  accept(epoch: number): OperationNumber {
    invariant(epoch > this.#epochs.accepted, 'Z4: an epoch is accepted once')
    return this.#save({ ...this.#epochs, accepted: epoch })
  }

  /**
   * @param former the former lists, as the leader of this epoch knows them.
   * @param endsRepair the leader's history is on the disk, so this save ends the repair of a damaged peer.
   */
  adopt(epoch: number, former: readonly Electorate[], endsRepair = false): OperationNumber {
    invariant(
      epoch === this.#epochs.accepted && epoch >= this.#epochs.current,
      'Z3: only the accepted epoch becomes current',
    )
    this.#former = former
    const op = this.#save({ accepted: epoch, current: epoch, electorates: [...former, this.#present] }, endsRepair)
    if (endsRepair) this.#repairEnds = op
    return op
  }

  /** The current epoch is established: the present list is in effect. */
  settle(): void {
    if (this.former.length === 0) return
    this.#former = []
    this.#save({ ...this.#epochs, electorates: [this.#present] })
  }

  #save(epochs: Epochs, endsRepair = false): OperationNumber {
    this.#epochs = epochs
    return this.#port.saveEpochs(epochs, endsRepair)
  }
}
