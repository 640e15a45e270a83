/** What the instances of a fleet with a lease say while the store keeps them from serving, and afterwards. */
import { expect } from 'chai'
import { isOfEnsemble } from '../../../../../lib/model/health-causes.ts'
import { Lock } from '../../../../../lib/recipes/index.ts'
import { machineLogger } from '../../machine-logger.ts'
import { Platform } from '../../platform.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { type StoreFault, storeFaults } from '../virtual-store.ts'

const { TEST_SEED = '1' } = process.env
const LEASE_MS = 20_000

const outages: Record<string, StoreFault> = {
  hangs: storeFaults.down,
  refuses: storeFaults.refusing,
  'refuses only writes': (call, usual) => (call.kind === 'write' ? storeFaults.refusing(call, usual) : undefined),
}

/** @param play gets the lines that all instances log, with their fields. */
async function run(play: (fleet: StoredFleet, log: string[]) => Promise<void>, proof: 'none' | 'locks' = 'none') {
  const log: string[] = []
  const story = {
    name: 'A32: the words of an outage',
    setting: { proof, storeLeaseMs: LEASE_MS, freeAddressesAreSilent: proof === 'none' },
    play: (fleet: StoredFleet) => play(fleet, log),
  }
  const { loggerOf } = Platform.prototype
  // The option `trace` would print each event too, which is slow.
  Platform.prototype.loggerOf = function (id) {
    return { ...machineLogger(id, this.time, line => log.push(line)), debug() {} }
  }
  const { violation } = await storeRun(story, Number(TEST_SEED)).finally(() => (Platform.prototype.loggerOf = loggerOf))
  expect(violation?.row, violation?.message).to.equal(undefined)
}

/** For that time, the first cause of each instance has this code and these words, and lets it stay ready. */
function allSay(fleet: StoredFleet, code: string, words: RegExp, forMs: number): Promise<void> {
  const saysOther = ({ causes: [first] }: StoredFleet['leader']) =>
    !(first?.blocking && first.code === code && words.test(first.message) && isOfEnsemble(first))
  return fleet.never('A32', () => fleet.wanted.some(saysOther) && `an instance does not say ${code}`, forMs)
}

describe('an outage of the store that outlasts the lease', function () {
  this.timeout(120_000)

  for (const [name, fault] of Object.entries(outages))
    for (const count of [1, 4])
      it(`is named by ${count} members and a new instance that has the store, if it ${name}${count > 1 && name !== 'refuses only writes' ? ' @long' : ''}`, () =>
        run(async (fleet, log) => {
          const members = await fleet.begin(count)
          const { signal } = await new Lock(members.at(-1)!.zk!, '/held').acquire()
          log.length = 0
          for (const each of members) fleet.failStore(fault, each)
          await fleet.pass(LEASE_MS + 1000)
          const [late] = fleet.add(1)
          await fleet.pass(1000)
          // The voters take turns at leading.
          await allSay(fleet, 'store-unavailable', /no leader can renew the fleet's lease: the store/, 45_000)
          expect(signal.reason.message).to.include("no leader can renew the fleet's lease")
          expect(late!.causes[0]!.next).to.include('former password')
          expect(log.filter(line => /error: not serving: no leader can renew/.test(line))).to.have.length(count)
          expect(log.filter(line => /works again|catching-up|quorum|network between/.test(line))).to.deep.equal([])
          fleet.heal()
          await fleet.settle('A32')
          await fleet.pass(10_000)
          expect(fleet.wanted.flatMap(({ causes }) => causes)).to.deep.equal([])
        }))

  it('stays named while the voter that leads is too busy to answer', () =>
    run(async fleet => {
      const members = await fleet.begin(4)
      fleet.failStore(storeFaults.refusing)
      await fleet.pass(LEASE_MS + 2000)
      const observer = members.find(({ votes }) => !votes)!
      for (const each of members) if (each !== observer) each.running!.process.pause()
      await fleet.never('A32', () => observer.causes[0]?.code !== 'store-unavailable' && 'it has forgotten', 3000)
    }))

  it('is not blamed on the event loop if it comes again and again', () =>
    run(async (fleet, log) => {
      await fleet.begin(1)
      for (const _ of [1, 2, 3]) {
        fleet.failStore(storeFaults.refusing)
        await fleet.pass(LEASE_MS + 2000)
        fleet.heal()
        await fleet.settle('A32')
      }
      await fleet.pass(1000)
      expect(log.filter(line => line.includes('repeated-elections'))).to.deep.equal([])
    }))

  it('is not blamed for a quorum that is lost afterwards', () =>
    run(async fleet => {
      const [left, ...others] = await fleet.begin(3)
      fleet.failStore(storeFaults.refusing)
      await fleet.pass(LEASE_MS + 2000)
      for (const each of others) each.kill()
      fleet.heal()
      await fleet.reports('A32', left!, 'no-quorum', 15_000)
    }))

  it('ends in a failover, for which all wait, and which is no damage', () =>
    run(async (fleet, log) => {
      fleet.store.timeline = 'first'
      await fleet.begin(3)
      const promote = fleet.store.replicate()
      await fleet.pass(5000)
      fleet.failStore(storeFaults.refusing)
      await fleet.pass(70_000)
      fleet.heal()
      promote()
      await fleet.pass(12_000)
      await allSay(fleet, 'store-waits', /the store has failed over/, 40_000)
      await fleet.settle('A32')
      expect(log.filter(line => line.includes('has failed over to a replica'))).not.to.deep.equal([])
      expect(log.filter(line => line.includes('store-damaged'))).to.deep.equal([])
    }))
})

describe('an instance that waits for a fleet without a quorum, and then restores it', function () {
  this.timeout(120_000)

  it('does not speak of lost data', () =>
    run(async (fleet, log) => {
      const members = await fleet.begin(3)
      for (const each of members.slice(1)) each.running!.process.pause()
      await fleet.pass(2000)
      log.length = 0
      const waiting = fleet.add(1)
      await fleet.pass(8000)
      for (const each of members) each.kill()
      await fleet.takeWrites('A32', waiting)
      const own = log.filter(line => line.includes(`${waiting[0]} `))
      expect(own.filter(line => line.includes('restoring the fleet'))).to.have.length(1)
      expect(own.filter(line => line.includes('data are lost'))).to.deep.equal([])
    }, 'locks'))
})
