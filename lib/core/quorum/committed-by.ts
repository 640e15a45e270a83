import type { PeerId } from '../../model/ids.js'
import { isAfter, type Zxid } from '../../model/zxid.js'
import type { Quorum } from './quorum.js'

/**
 * The commit point: the highest zxid that a quorum has acknowledged, or undefined if none is later than `above`.
 * Acknowledgements are cumulative, and those of non-voters are ignored. zab/leader-broadcast.ts decides whether a
 * leader may commit the result (its own epoch, in order: Z9, Z10).
 *
 * The cost is quadratic in the number of voters (at most 7), with one Set per call. Taking the median of the sorted
 * zxids would work only for a plain majority.
 */
export function committedBy(quorum: Quorum, acked: ReadonlyMap<PeerId, Zxid>, above?: Zxid): Zxid | undefined {
  let highest = above
  const reached = new Set<PeerId>()
  for (const candidateOf of quorum.voters) {
    const candidate = acked.get(candidateOf)
    if (candidate === undefined || (highest !== undefined && !isAfter(candidate, highest))) continue
    reached.clear()
    for (const voter of quorum.voters) {
      const last = acked.get(voter)
      if (last !== undefined && !isAfter(candidate, last)) reached.add(voter)
    }
    if (quorum.isQuorum(reached)) highest = candidate
  }
  return highest === above ? undefined : highest
}
