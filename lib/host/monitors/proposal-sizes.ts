/**
 * The encoded sizes of the proposals of one epoch (ZooKeeper: Leader's proposalStats). In its own epoch, a leader's log
 * holds only its own proposals. Sizes are counted when a group is durable, since each record is encoded by then.
 */
import { ByteSizes } from '../../model/byte-sizes.ts'
import type { Proposal } from '../../model/messages/txn.ts'

const NONE: Readonly<ByteSizes> = new ByteSizes()

export class ProposalSizes {
  readonly #sizes = new ByteSizes()
  #epoch = 0

  logged(group: readonly Proposal[]): void {
    for (const { zxid, record } of group) {
      // A standalone peer with an in-memory log encodes no records.
      if (record === undefined) continue
      if (zxid.epoch !== this.#epoch) this.#sizes.reset()
      this.#epoch = zxid.epoch
      this.#sizes.add(record.length)
    }
  }

  of(epoch: number): Readonly<ByteSizes> {
    return epoch === this.#epoch ? this.#sizes : NONE
  }

  reset(): void {
    this.#sizes.reset()
  }
}
