/**
 * The runs of `--members`, in which members change all the time. Runs and outages are short, so that a campaign can
 * afford thousands.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { diskFaultKinds, everyFamily, faultKinds, type ScenarioChange } from '../scenario.ts'
import { changeKinds } from './member-requests.ts'

/** The name of the mode. */
export const MEMBERS = 'members'

/** Three voters and three more machines, with the faults that wait for a change and few others. */
export const changingMembers = {
  world: {
    voters: 3,
    observers: 0,
    spares: 3,
    outages: 0.15,
    protocol: { syncLimitTicks: 3, sessionTimeoutMaxMs: 1000 },
  },
  members: { changes: changeKinds, enabledAtMs: 0, switchedOff: 0.3, aimed: 0.2 },
  clients: 2,
  pipelining: 1,
  turnMs: 60,
  lifetimes: false,
  quotas: false,
  faults: ['crash', 'wipe'],
  faultEveryMs: 400,
  diskFaultEveryMs: undefined,
  durationMs: 2500,
} as const satisfies ScenarioChange

export function changingMembersOf(seed: number): ScenarioChange {
  const random = new SeededRandom(seed, 'members')
  const some = <T>(all: readonly T[]): T[] => all.filter(() => random.withProbability(0.5))
  const voters = random.pick([1, 2, 3, 3, 3, 5])
  const family = random.pick(['network', 'process', 'clock'] as const)
  const enabledAtMs = random.withProbability(0.2) ? 500 : 0
  return {
    ...changingMembers,
    world: {
      ...changingMembers.world,
      voters,
      observers: random.pick([0, 0, 0, 1]),
      spares: voters === 5 ? 1 : random.pick([2, 3]),
      checkpointEntries: random.pick([4, 12, 200]),
    },
    members: {
      changes: ['add', 'replace', 'all', ...some(changeKinds)],
      enabledAtMs,
      switchedOff: random.pick([0, 0.3, 0.8]),
      aimed: random.pick([0.1, 0.2, 0.4]),
    },
    pipelining: random.pick([1, 1, 2]),
    // Lists of one or two voters have no majority that could outvote a corrupted state.
    faults: ['wipe', ...some(faultKinds).filter(kind => kind !== 'falseState')],
    faultEveryMs: random.pick([200, 500]),
    families: { aimed: random.withProbability(0.5), [family]: { ...everyFamily[family], everyMs: 800 } },
    diskFaultEveryMs: random.pick([undefined, 200, 600]),
    diskFaults: some(diskFaultKinds),
    durationMs: enabledAtMs + 2000,
  }
}
