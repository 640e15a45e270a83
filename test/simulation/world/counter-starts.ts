/**
 * Where the counters of a world start. No run is long enough to use up 32 bits, so some runs start near the ends.
 * The product has no option for most of these, so they are patched in, like mutants.
 */
import { EPOCHS_END, HIGH_EPOCH_MIN } from '../../../lib/model/fence.ts'
import { MAX_COUNTER } from '../../../lib/model/zxid.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'

export interface CounterStarts {
  readonly epoch: number
  /** The counter of the first zxid in most epochs, see `firstCounter`. */
  readonly counter: number
  /** The version, ACL version and sequence number of a new znode, except a container. */
  readonly version: number
  /** The cxid before the first one of a client. */
  readonly cxid: number
  /** The wall clock, from which session ids are made. */
  readonly wall: number
}

export const ORDINARY_STARTS: CounterStarts = { epoch: 1, counter: 1, version: 0, cxid: 0, wall: 1_700_000_000_000 }

export function startsNearEnds(seed: number): CounterStarts {
  const random = new SeededRandom(seed, 'near ends')
  const epoch = random.pick([1, HIGH_EPOCH_MIN - 2, HIGH_EPOCH_MIN, EPOCHS_END - 2 ** 24])
  return {
    epoch,
    // A used-up counter in the last low epoch would leave no fences at all.
    counter: epoch === HIGH_EPOCH_MIN - 2 ? 1 : MAX_COUNTER - 40 - random.below(200),
    version: random.pick([2 ** 31 - 2, -3]),
    cxid: random.pick([2 ** 31, 2 ** 32]) - 5,
    wall: 2 ** 41 - 1000,
  }
}

/** Every third epoch starts at 1, so that a short epoch also follows a long one. */
export function firstCounter({ counter }: CounterStarts, epoch: number): number {
  return epoch % 3 === 0 ? 1 : counter
}
