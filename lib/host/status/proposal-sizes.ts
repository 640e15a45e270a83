/**
 * The sizes of the proposals of one leadership, as encoded records. They are counted when a group has become durable.
 * By then each record has been encoded for the store or for a follower.
 *
 * - The sizes are those of one epoch. In its own epoch, the log of a leader has only what that leader has proposed.
 * ZooKeeper: Leader's proposalStats.
 */
import { ByteSizes } from '../../model/byte-sizes.js'
import type { Proposal } from '../../model/messages/proposal.js'

const NONE: Readonly<ByteSizes> = new ByteSizes()

export class ProposalSizes {
  readonly #sizes = new ByteSizes()
  #epoch = 0

  logged(group: readonly Proposal[]): void {
    for (const { zxid, record } of group) {
      // A lone peer with its log in memory encodes no records.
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
