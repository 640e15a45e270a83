/** A store that goes back in time under a fleet at work. store-rules/failover-rules.ts has each rule by itself. */
import { expect } from 'chai'
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts'
import { type Story, storeRun } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'

const { TEST_SEED = '1', TEST_RUNS = '2' } = process.env
const seeds = Array.from({ length: Number(TEST_RUNS) }, (_, at) => Number(TEST_SEED) + at)
const setting = { proof: 'none', storeLeaseMs: 20_000, hasRows: true } as const

const storesAgain: Story = {
  name: 'A20: a running fleet stores again what a promoted replica lacks',
  setting,
  async play(fleet) {
    const random = new SeededRandom(fleet.setting.seed, 'failover')
    await fleet.begin(random.pick([1, 3]))
    const promote = fleet.store.replicate()
    // Large values make uploads of their own, whose parts the replica lacks too.
    await fleet.leader.zk!.create('/large', Buffer.from(random.bytes(random.pick([10, 300_000]))).toString('base64'))
    fleet.writes.confirm(['/large'])
    await fleet.pass(random.between(1000, 10_000))
    fleet.application.isIdle = random.withProbability(0.5)
    await fleet.pass(1000)
    promote()
    await fleet.pass(BACKUP_MS)
    const damage = fleet.warnings.find(message => /(?:writes|uploads) it again/.test(message))
    fleet.check('A20', damage !== undefined && `a failover is called damage: ${damage}`)
    for (const each of fleet.wanted) each.kill()
    fleet.application.isIdle = false
    await fleet.takeWrites('A20', fleet.add(1))
    fleet.hasHadEnsembles('A20', 2)
  },
}

/** A failover may lose writes, and with them the order of fences. Two holders and a crash remain violations. */
function checkOnlyHolders({ verdict }: StoredFleet): void {
  const report = verdict.report.bind(verdict)
  verdict.report = (row, message) => {
    if (message.includes('both hold') || !['A1', 'A8', 'A20', 'lost'].includes(row)) report(row, message)
  }
}

/** Each zone has one server, and reaches only that one. */
const partsZones: Story = {
  name: 'lost: no lock gets two holders when a cut parts the members and the servers of the store',
  setting,
  async play(fleet) {
    const random = new SeededRandom(fleet.setting.seed, 'failover')
    checkOnlyHolders(fleet)
    const all = [...(await fleet.begin(random.pick([2, 2, 3]))), fleet.prepare(), fleet.prepare()]
    const atReplica = all.filter((_, at) => at % 2 === fleet.setting.seed % 2)
    const promote = fleet.store.replicate()
    fleet.cutOff(...atReplica)
    for (const each of atReplica) fleet.failStore(storeFaults.down, each)
    for (const each of all.slice(-2)) if (random.withProbability(0.5)) each.start()
    await fleet.pass(random.pick([3000, 30_000, 90_000]))
    fleet.store.faults.clear()
    for (const each of all) if (!atReplica.includes(each)) fleet.failStore(storeFaults.down, each)
    promote()
    await fleet.pass(random.pick([10_000, 55_000, 100_000]))
    fleet.store.faults.clear()
    await fleet.pass(random.pick([0, 30_000]))
    fleet.heal()
    await fleet.takeWrites('R3', fleet.wanted)
  },
}

describe('a failover of the store', function () {
  this.timeout(120_000)

  for (const seed of seeds) {
    const play = (story: Story) => async () => {
      const { violation } = await storeRun(story, seed)
      expect(violation?.row, violation?.message).to.equal(undefined)
    }
    it(`${storesAgain.name}, seed ${seed}`, play(storesAgain))
    it(`${partsZones.name}, seed ${seed} @long`, play(partsZones))
  }
})
