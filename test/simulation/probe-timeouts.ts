/** How soon the peers of a random run suspect their leader. The same draw serves every depth. */
import { protocolOptions } from '../../lib/core/protocol-options.ts'
import { SeededRandom } from '../../lib/testing/seeded-random.ts'

/** Less than most pauses and partitions of a run, so leaders change long before `syncLimitTicks`. */
export const SHORT_PROBE_TIMEOUT_MS = 60

/** Off, short or the default. It has a stream of its own, which keeps the other choices of a seed as they are. */
export function probeTimeoutOf(seed: number): number {
  const choices = [0, SHORT_PROBE_TIMEOUT_MS, SHORT_PROBE_TIMEOUT_MS, protocolOptions().probeTimeoutMs]
  return new SeededRandom(seed, 'probe timeout').pick(choices)
}
