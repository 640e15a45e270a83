/** A random story on Kubernetes may have nodes. It then ends with the loss of one, in a calm fleet. */
import { SeededRandom } from '../../../../../lib/testing/seeded-random.js'
import { makesProgress } from '../checkers/progress.js'
import type { Setting } from '../setting.js'
import type { StoredFleet } from '../stored-fleet.js'
import { readyForLoss } from './lasting-faults.js'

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
  fleet.count('lost nodes')
  fleet.loseNode(fleet.random.pick(nodes))
  await makesProgress(fleet, 'P17', { instances: fleet.wanted, isDurable: true })
}
