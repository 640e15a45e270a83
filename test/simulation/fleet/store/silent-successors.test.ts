/** Members fall silent just as all the others get SIGTERM. The last healthy one keeps the vote and saves the data. */
import { expect } from 'chai'
import { Answers } from '../../../../lib/host/members/answers.ts'
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import type { Instance } from './instance.ts'
import { type Story, storeRun } from './store-run.ts'
import type { StoredFleet } from './stored-fleet.ts'

/** Docker kills a container 10 s after SIGTERM. */
const STOP_MS = 8000
/** The leases of a silent member last for its session timeout. */
const NEXT_MS = 15_000

const victims = {
  'the leader': fleet => [fleet.leader],
  'a follower': fleet => fleet.followers.slice(0, 1),
  'each standby': fleet => fleet.standbys,
} satisfies Record<string, (fleet: StoredFleet) => Instance[]>

/** They do not call `fleet.trouble`, so no write may be lost. */
const faults = {
  freezes: (_, victim) => victim.running!.process.pause(),
  'receives nothing': ({ ensemble }, victim, other) => ensemble.network.block(other.machine.id, victim.machine.id),
  'sends nothing': ({ ensemble }, victim, other) => ensemble.network.block(victim.machine.id, other.machine.id),
} satisfies Record<string, (fleet: StoredFleet, victim: Instance, other: Instance) => void>

function story(
  count: number,
  who: keyof typeof victims,
  fault: keyof typeof faults,
  options?: Partial<PeerOptions>,
): Story {
  return {
    name: `A5: of ${count} instances ${who} ${fault}${options ? `, with ${Object.keys(options)}` : ''}`,
    async play(fleet) {
      const all = await fleet.begin(count, options)
      const silent = victims[who](fleet)
      const healthy = all.filter(each => !silent.includes(each))
      for (const victim of silent) for (const other of healthy) faults[fault](fleet, victim, other)
      void fleet.stop(healthy)
      await fleet.until('R3', () => healthy.some(({ running }) => running) && 'an instance still runs', STOP_MS)
      fleet.areUndisturbed('A5', healthy)
      for (const victim of silent) victim.running!.process.pause()
      await fleet.takeWrites('A5', fleet.add(1), NEXT_MS)
    },
  }
}

describe('a stop beside silent members', function () {
  this.timeout(120_000)

  for (const each of [
    story(2, 'a follower', 'freezes'),
    story(3, 'a follower', 'freezes'),
    story(3, 'a follower', 'freezes', { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }),
    story(3, 'a follower', 'receives nothing'),
    story(3, 'the leader', 'freezes'),
    story(4, 'each standby', 'sends nothing'),
    story(5, 'each standby', 'freezes'),
  ])
    it(each.name, async () => expect((await storeRun(each, 1)).violation).to.equal(undefined))

  it('fails if the leader does not wait for answers @mutant', async () => {
    const apply = () => replaceMethod(Answers.prototype, 'fromQuorum', () => async () => true)
    expect((await storeRun(story(3, 'a follower', 'freezes'), 1, { apply })).violation).not.to.equal(undefined)
  })
})
