/** These stories alone reach some guards against races, so they run in the gate. one-store.test.ts has the others. */
import { expect } from 'chai'
import { IdAllocator } from '../../../../../lib/recipes/index.ts'
import type { Instance } from '../instance.ts'
import { joinOf } from '../second-store.ts'
import { storeFaults } from '../virtual-store.ts'
import { hasNoConflict, says, story } from './story.ts'

describe('a fleet whose store is swapped or emptied', function () {
  this.timeout(120_000)

  for (const role of ['leader', 'follower'])
    story(
      `only the leader goes on in a partition, after the store of the ${role} was swapped`,
      async (fleet, second) => {
        await fleet.begin(2)
        const [leader, follower] = [fleet.leader, fleet.followers[0]!]
        second.copy()
        second.users.add((role === 'leader' ? leader : follower).machine)
        for (const each of [follower, leader]) await says(fleet, each, /use another store/, 11_000)
        fleet.cutOff(follower)
        await fleet.takeWrites('A1', [leader], 30_000)
        await fleet.pass(15_000)
        await fleet.wait('A1', [follower], 15_000)
      },
    )

  for (const size of [1, 2, 3])
    story(
      `a rollout with join moves a fleet of ${size} to an empty store, and retires the old one`,
      async (fleet, second) => {
        for (const old of await fleet.begin(size)) {
          await fleet.takeWrites('A3', [second.add(joinOf(fleet))], 10_000)
          await old.stop()
        }
        await fleet.settle('A3')
        await hasNoConflict(fleet)
        fleet.hasHadEnsembles('A3', 1)
        fleet.areUndisturbed('A3')
        await fleet.stop(fleet.wanted)
        await fleet.takeWrites('A3', [second.add()], 15_000)
        await fleet.reports('A3', fleet.add(1)[0]!, 'store-conflict', 20_000)
      },
    )

  story('no id repeats during or after a move that follows a crash', async (fleet, second) => {
    const idOf = ({ zk }: Instance, path: string) => new IdAllocator(zk!, path).next()
    const [first] = await fleet.begin(1)
    for (const path of ['/during', '/after']) await idOf(first!, path)
    // The new store cannot know whether the crashed instance was of 0.11, which gave so many ids ahead of its store.
    const lost = 1_000_000
    first!.kill()
    const restored = fleet.add(1)
    await fleet.settle('A6')
    const moved = second.add(joinOf(fleet))
    await fleet.takeWrites('A3', [moved], 10_000)
    expect(await idOf(moved, '/during')).to.be.above(lost)
    await fleet.stop(restored)
    await fleet.settle('A3')
    await hasNoConflict(fleet)
    expect(await idOf(moved, '/after')).to.be.above(lost)
  })

  story('a voter that has missed a tie-break does not win a second one', async fleet => {
    await fleet.begin(2)
    const [winner, loser] = [fleet.leader, fleet.followers[0]!]
    fleet.failStore(storeFaults.refusing, loser)
    fleet.cutOff(loser)
    await fleet.pass(15_000)
    fleet.store.faults.clear()
    fleet.failStore(storeFaults.refusing, winner)
    fleet.store.objects.clear()
    await fleet.wait('A9', [loser], 6000)
    fleet.store.faults.clear()
    await fleet.wait('A9', [loser], 20_000)
  })
})
