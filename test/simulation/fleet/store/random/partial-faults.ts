/** Faults of one member, one object or one kind of request. A random story may end with one, in a calm fleet. */
import type { Client } from '../../../../../lib/client/client.ts'
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts'
import { makesProgress } from '../checkers/progress.ts'
import { limited, objects, quota } from '../progress/store-faults.ts'
import { StoreClient } from '../services/store-client.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { type StoreFault, storeFaults } from '../virtual-store.ts'
import { readyForLoss } from './lasting-faults.ts'

const outageOf = ({ random }: StoredFleet): StoreFault => random.pick([storeFaults.refusing, storeFaults.down])

/** An outage of all requests, of one kind, of one object, or of one kind for one object. */
export function anyOutage(fleet: StoredFleet): StoreFault {
  const { random } = fleet
  const kind = random.pick([undefined, undefined, 'read', 'write', 'write', 'delete'] as const)
  const object = random.pick([undefined, random.pick(Object.values(objects))])
  return limited(outageOf(fleet), { kind, object })
}

/** Its session must outlast the fault, unless the store's lease stops the fleet meanwhile. */
function openWorker(fleet: StoredFleet): Promise<Client> {
  const hasLease = fleet.setting.storeLeaseMs !== undefined
  return new StoreClient(fleet, 'a new worker').open(hasLease ? { onExpiry: 'renew' } : {})
}

const partialFaults = {
  async storeOfOneMember(fleet) {
    const victim = fleet.random.pick([fleet.leader, ...fleet.wanted])
    const instances = fleet.wanted.filter(each => each !== victim)
    const worker = await openWorker(fleet)
    fleet.failStore(anyOutage(fleet), victim)
    await makesProgress(fleet, 'A32', { instances, workers: [worker], isDurable: true })
    await worker.close()
  },

  async partOfTheStore(fleet) {
    if (fleet.setting.storeLeaseMs !== undefined) return
    const worker = await openWorker(fleet)
    fleet.failStore(anyOutage(fleet))
    await makesProgress(fleet, 'A33', { instances: fleet.wanted, workers: [worker], isDurable: false })
    await worker.close()
  },

  async fullStore(fleet) {
    // An earlier event may have left parts that no index lists, and the fleet may not have a former backup yet.
    fleet.failStore(quota(fleet.store, fleet.store.objects.size + 1))
    await makesProgress(fleet, 'A42', { instances: fleet.wanted, isDurable: true, starts: true })
  },

  async noDeletes(fleet) {
    fleet.failStore(limited(outageOf(fleet), { kind: 'delete' }))
    await makesProgress(fleet, 'A42', { instances: fleet.wanted, isDurable: true, starts: true })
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
