/**
 * A random story on several hosts may have nodes. It then ends with the loss of one, in a calm fleet.
 * Before that, the store may fail for that node, or refuse the deletes of all.
 */
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts'
import { makesProgress } from '../checkers/progress.ts'
import { limited } from '../progress/store-faults.ts'
import type { Setting } from '../setting.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'
import { readyForLoss } from './lasting-faults.ts'
import { anyOutage } from './partial-faults.ts'

/** After a failure of the store, three members vote for 10 s more. */
const SPREAD_MS = 15_000

/** It has its own stream of random numbers, so a seed keeps its events. */
export function nodesOf(seed: number): Pick<Setting, 'nodes'> {
  const nodes = new SeededRandom(seed, 'nodes').pick([undefined, 'ab', 'aab', 'abc', 'aabc'])
  return nodes === undefined ? {} : { nodes: [...nodes] }
}

export async function loseAnyNode(fleet: StoredFleet): Promise<void> {
  const { nodes, hasDisks, services } = fleet.setting
  // A service in a crash loop gets no vote, even if it alone runs on some node.
  if (nodes === undefined || services !== undefined || (hasDisks && new Set(nodes).size < 3)) return
  for (const node of new Set(nodes)) fleet.prepare({}, node).start()
  await readyForLoss(fleet)
  await fleet.pass(SPREAD_MS)
  const lost = fleet.random.pick(nodes)
  await failBefore(fleet, lost)
  fleet.count('lost nodes')
  fleet.loseNode(lost)
  await makesProgress(fleet, 'P17', { instances: fleet.wanted, isDurable: true })
}

async function failBefore(fleet: StoredFleet, node: string): Promise<void> {
  const { random, setting } = fleet
  // With the store's lease, a leader without the store stops serving. A program that exits is then a second fault.
  const mayLoseStore = setting.storeLeaseMs === undefined || setting.program !== 'exits'
  const fault = random.pick(['none', 'no deletes', ...(mayLoseStore ? ['outage', 'outage'] : [])])
  if (fault === 'none') return
  if (fault === 'outage') {
    const outage = anyOutage(fleet)
    for (const each of fleet.wanted) if (fleet.nodeOf(each) === node) fleet.failStore(outage, each)
  } else fleet.failStore(limited(storeFaults.refusing, { kind: 'delete' }))
  fleet.count('faults before a lost node')
  await fleet.pass(random.pick([3000, 12_000, 30_000]))
}
