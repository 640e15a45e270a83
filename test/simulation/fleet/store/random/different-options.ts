/** The members of some random stories differ in their options. No value lengthens a wait that the checkers limit. */
import type { PeerOptions } from '../../../../../lib/host/options/peer-options.ts'
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts'
import type { Setting } from '../setting.ts'

/** It has its own stream of random numbers, so a seed keeps its events with and without it. */
export function differentOptionsOf(seed: number, { storeLeaseMs }: Pick<Setting, 'storeLeaseMs'>): Partial<Setting> {
  const random = new SeededRandom(seed, 'options')
  if (!random.withProbability(0.3)) return {}
  const withShortSessions = (): Partial<PeerOptions> => ({
    sessionTimeoutMaxMs: 10_000,
    tickMs: random.pick([1000, 2000]),
    storeBackupMs: random.pick([1000, 5000]),
    storeCopies: random.withProbability(0.5),
    keepSessionTimeout: random.withProbability(0.2),
    ...(storeLeaseMs !== undefined && { storeLeaseMs: random.pick([3000, storeLeaseMs]) }),
  })
  const others = Array.from({ length: random.pick([1, 2]) }, withShortSessions)
  return { sessionTimeoutMs: 40_000, memberOptions: [{}, ...others] }
}
