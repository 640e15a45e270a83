/**
 * A peer's two persistent epochs: `accepted`, the last it has promised to a leader, and `current`, the last in which it
 * has synced with a leader. ZooKeeper: acceptedEpoch and currentEpoch.
 * - Neither ever decreases.
 * - current ≤ accepted at every moment, on disk too: both are saved together (Z3, ZOOKEEPER-2307).
 * - A promise counts only once it is durable. The caller waits for the operation number that it gets back.
 * - The voter sets of the current epoch are saved with it (quorum/list-change.ts).
 */

import type { OperationNumber } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import { sameVoterSet, type VoterSet } from '../../model/members/ensemble-config.ts'
import { type Epochs, type FormerVoterSets, storedVoterSets, withVoterSets } from '../../model/messages/log-summary.ts'
import type { Outbox } from '../outbox.ts'

const NONE: readonly VoterSet[] = []

export class EpochKeeper {
  readonly #outbox: Outbox
  readonly #present: VoterSet
  readonly #floor: () => number
  #epochs: Epochs
  /** Undefined when the store has no voter sets: an earlier release wrote none, or a damaged disk has lost them. */
  #former: readonly VoterSet[] | undefined
  #hasSynced = false
  #repairEnds: OperationNumber | undefined
  #savingMarker: OperationNumber | undefined

  /** @param present the voter set of this peer's static configuration. */
  constructor(outbox: Outbox, epochs: Epochs, present: VoterSet, floor = () => 1) {
    this.#outbox = outbox
    this.#present = present
    this.#floor = floor
    this.#epochs = epochs
    this.#former = storedVoterSets(epochs)?.filter(each => !sameVoterSet(each, present))
  }

  get accepted(): number {
    return this.#epochs.accepted
  }
  get current(): number {
    return this.#epochs.current
  }

  /** The lowest epoch that this peer chooses as the leader. */
  get floor(): number {
    return this.#floor()
  }

  /** This peer has led or followed since its process began. */
  get hasSynced(): boolean {
    return this.#hasSynced
  }

  /** An operator has declared that the ensemble starts again from this peer's data (Z29). */
  get origin(): boolean {
    return this.#epochs.origin === true
  }

  /** This peer has never synced with a leader and has no bootstrap marker. It may have lost an earlier disk (Z29). */
  get unsynced(): boolean {
    return this.current === 0 && (storedVoterSets(this.#epochs) === undefined || this.#savingMarker !== undefined)
  }
  /** This peer is unsynced, and no bootstrap marker is being written. */
  get mayBootstrap(): boolean {
    return this.unsynced && this.#savingMarker === undefined
  }

  /**
   * Writes the bootstrap marker (election/first-start.ts).
   * @param epoch saved as the accepted epoch, unless a higher one is accepted.
   */
  saveBootstrapMarker(epoch: number): void {
    const accepted = Math.max(epoch, this.accepted)
    this.#savingMarker = this.#save(withVoterSets({ accepted, current: 0 }, [this.#present]))
  }

  /** True when this operation has made the bootstrap marker durable. */
  bootstrapMarkerSaved(op: OperationNumber): boolean {
    if (op !== this.#savingMarker) return false
    this.#savingMarker = undefined
    return true
  }

  /** Former voter sets. A leader needs a quorum in each of them, and in the current one. */
  get former(): readonly VoterSet[] {
    return this.#former ?? NONE
  }

  /** The former voter sets as announced to other voters. Undefined when they are unknown. */
  get lists(): FormerVoterSets | undefined {
    return this.#former === undefined ? undefined : { epoch: this.current, voterSets: this.#former }
  }

  /** Adopts another voter's record of the same epoch if it is shorter, and so newer. Saved with the next epoch. */
  hear({ epoch, voterSets }: FormerVoterSets): void {
    if (epoch !== this.current) return
    if (this.#former === undefined || voterSets.length < this.#former.length) this.#former = voterSets
  }

  /** The repair of a damaged log ends when this operation completes, even if the role that started it has ended. */
  get repairEnds(): OperationNumber | undefined {
    return this.#repairEnds
  }

  accept(epoch: number): OperationNumber {
    invariant(epoch > this.#epochs.accepted, 'Z4: an epoch is accepted once')
    return this.#save({ ...this.#epochs, accepted: epoch })
  }

  /**
   * Makes the accepted epoch the current one.
   * @param former the former voter sets, as the leader of this epoch knows them.
   * @param endsRepair the leader's log is durable here, so this save ends the repair of a damaged peer.
   */
  adopt(epoch: number, former: readonly VoterSet[], endsRepair = false): OperationNumber {
    invariant(
      epoch === this.#epochs.accepted && epoch >= this.#epochs.current,
      'Z3: only the accepted epoch becomes current',
    )
    this.#former = former
    this.#hasSynced = true
    const op = this.#save(withVoterSets({ accepted: epoch, current: epoch }, [...former, this.#present]), endsRepair)
    if (endsRepair) this.#repairEnds = op
    return op
  }

  /** The current epoch is established, so the former voter sets are no longer needed. */
  settle(): void {
    if (this.former.length === 0) return
    this.#former = []
    this.#save(withVoterSets(this.#epochs, [this.#present]))
  }

  #save(epochs: Epochs, endsRepair = false): OperationNumber {
    this.#epochs = epochs
    return this.#outbox.saveEpochs(epochs, endsRepair)
  }
}
