import type { Zxid } from '../../../lib/model/zxid.ts'

/**
 * A number for maps and comparisons, exact in every epoch. The counters of a simulated epoch are all among the first
 * 2²⁰, or all among the last.
 */
export function zxidKey({ epoch, counter }: Zxid): number {
  return epoch * 2 ** 20 + (counter % 2 ** 20)
}
