/** Faults of one member, one object or one kind of request. A random story may end with one, in a calm fleet. */
import { SeededRandom } from '../../../../../lib/testing/seeded-random.js'
import { makesProgress } from '../checkers/progress.js'
import { limited, objects } from '../progress/store-faults.js'
import type { StoredFleet } from '../stored-fleet.js'
import { type StoreFault, storeFaults } from '../virtual-store.js'
import { readyForLoss } from './lasting-faults.js'

const outageOf = ({ random }: StoredFleet): StoreFault => random.pick([storeFaults.refusing, storeFaults.down])

/** An outage of all requests, of one kind, of one object, or of one kind for one object. */
export function anyOutage(fleet: StoredFleet): StoreFault {
  const { random } = fleet
  const kind = random.pick([undefined, undefined, 'read', 'write', 'write', 'delete'] as const)
  const object = random.pick([undefined, random.pick(Object.values(objects))])
  return limited(outageOf(fleet), { kind, object })
}

const partialFaults = {
  async storeOfOneMember(fleet) {
    const victim = fleet.random.pick(fleet.wanted.filter(({ leads }) => !leads))
    fleet.failStore(anyOutage(fleet), victim)
    await makesProgress(fleet, 'A7', { instances: fleet.wanted.filter(each => each !== victim), isDurable: true })
  },

  async partOfTheStore(fleet) {
    if (fleet.setting.storeLeaseMs !== undefined) return
    fleet.failStore(anyOutage(fleet))
    await makesProgress(fleet, 'A7', { instances: fleet.wanted, isDurable: false })
  },
} satisfies Record<string, (fleet: StoredFleet) => Promise<void>>

type PartialFault = keyof typeof partialFaults

/** It has its own stream of random numbers, so a seed keeps its other events when a fault is added. */
export function partialFaultOf(seed: number): PartialFault | undefined {
  const random = new SeededRandom(seed, 'partial faults')
  return random.withProbability(0.5) ? random.pick(Object.keys(partialFaults) as PartialFault[]) : undefined
}

export async function playPartialFault(fleet: StoredFleet, name: PartialFault): Promise<void> {
  await readyForLoss(fleet)
  fleet.note(`EVENT ${name}`)
  fleet.count(name)
  await partialFaults[name](fleet)
}
