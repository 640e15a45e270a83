/** What an instance waits for when no voter answers, and what it says meanwhile. */
import { expect } from 'chai'
import { epochAt } from '../../../../../lib/model/fence.ts'
import type { Instance } from '../instance.ts'
import { type Story, storeRun } from '../store-run.ts'
import { SESSION_MAX_MS, type StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, storeFaults } from '../virtual-store.ts'

const LEASE_MS = 20_000
const withLease = { proof: 'none', storeLeaseMs: LEASE_MS } as const

function story(name: string, setting: NonNullable<Story['setting']>, play: Story['play']): void {
  it(name, async () => expect((await storeRun({ name, setting, play }, 1)).violation?.message).to.equal(undefined))
}

/** Restarts them, as a supervisor does with programs that give up. Resolves with the ms until one serves. */
async function restartUntilOneServes(fleet: StoredFleet, instances: readonly Instance[], lifeMs: number) {
  const began = fleet.time.now()
  for (let ms = 100; ms < 400_000 && !instances.some(({ serves }) => serves); ms += 100) {
    for (const [index, each] of instances.entries()) {
      if ((ms + 700 * index) % lifeMs !== 0) continue
      each.kill()
      each.start()
    }
    await fleet.pass(100)
  }
  return fleet.time.now() - began
}

const wordsOf = ({ causes }: Instance) => causes.map(({ message, next }) => `${message}. ${next}`).join('; ')

describe('the wait before a restore', function () {
  this.timeout(120_000)

  for (const [count, lifeMs, mostMs] of [
    [1, 30_000, 80_000],
    [1, 5000, 150_000],
    [5, 10_000, 80_000],
  ] as const)
    story(`A12: is whole, and ends, for ${count} instances that restart every ${lifeMs} ms`, withLease, async fleet => {
      for (const each of await fleet.begin(1)) each.kill(true)
      await fleet.pass(1000)
      const writes = () => fleet.store.written.filter(isRecordWrite).length
      const before = writes()
      const waiting = restartUntilOneServes(fleet, fleet.add(count), lifeMs)
      await fleet.never('A12', () => writes() > before && 'the record has changed', LEASE_MS + SESSION_MAX_MS)
      expect(await waiting).to.be.within(LEASE_MS + SESSION_MAX_MS, mostMs)
      await fleet.until('A12', () => fleet.store.objects.has('waited') && 'the time waited stays', 20_000)
    })

  story('A12: ends for a survivor with a disk that restarts every 30 s', { hasDisks: true }, async fleet => {
    const [survivor, ...lost] = await fleet.begin(3)
    for (const each of lost) each.kill(true)
    await fleet.pass(5000)
    expect(await restartUntilOneServes(fleet, [survivor!], 30_000)).to.be.within(55_000, 120_000)
  })

  story(
    'A12: counts the seconds in which a survivor with a disk starts',
    { ...withLease, hasDisks: true },
    async fleet => {
      const [survivor, ...lost] = await fleet.begin(3)
      for (const each of lost) each.kill(true)
      await fleet.pass(5000)
      expect(await restartUntilOneServes(fleet, [survivor!], 20_000)).to.be.within(75_000, 115_000)
    },
  )

  story(
    'A12: ends for a survivor with a disk, although a new instance waits during its restarts',
    { hasDisks: true, freeAddressesAreSilent: false },
    async fleet => {
      const [survivor, ...lost] = await fleet.begin(3)
      for (const each of lost) each.kill()
      fleet.add(1)
      for (const _ of [1, 2]) {
        await fleet.pass(20_000)
        survivor!.kill()
        await fleet.pass(5000)
        survivor!.start()
      }
      await fleet.takeWrites('A12', [survivor!], 30_000)
    },
  )

  story('A12: ends although the time waited cannot be stored', withLease, async fleet => {
    for (const each of await fleet.begin(1)) each.kill(true)
    fleet.failStore((call, usual) => (call.name === 'waited' ? storeFaults.refusing(call, usual) : undefined))
    await fleet.takeWrites('A12', fleet.add(1), 75_000)
  })

  story('A12: begins again after a survivor has had a leader', { proof: 'kubelet' }, async fleet => {
    await fleet.begin(3)
    fleet.application.isIdle = true
    const [apart, follower] = fleet.followers
    for (const { machine } of [fleet.leader, follower!]) fleet.store.deleteByForce(machine)
    // Without backups and changes of the record, both partitions look the same in the store.
    fleet.failStore(storeFaults.refusing, fleet.leader)
    for (const _ of [1, 2]) {
      fleet.cutOff(apart!)
      await fleet.pass(30_000)
      fleet.ensemble.network.heal()
      await fleet.until('A12', () => !apart!.serves && `${apart} does not serve`)
    }
    fleet.hasHadEnsembles('A12', 1)
  })
})

describe('an instance that cannot reach a fleet that runs', function () {
  this.timeout(120_000)

  async function saysSo(fleet: StoredFleet, instance: Instance): Promise<void> {
    const wrong = /VIVARIUM_RECOVER|the fleet has no quorum|goes on by itself|majority is lost/
    const offered = () => instance.machine.host?.loss?.next ?? ''
    await fleet.never('A12', () => wrong.exec(wordsOf(instance) + offered())?.input, 70_000)
    expect(instance.causes.find(({ code }) => code === 'fleet-unreachable')?.message).to.match(/voters at \w+:/)
  }

  for (const setting of [withLease, { proof: 'none' }, { proof: 'locks' }, { proof: 'kubelet' }] as const) {
    story(`A12: offers no token as a new instance, with ${JSON.stringify(setting)}`, setting, async fleet => {
      fleet.cutOff(...(await fleet.begin(1)))
      await saysSo(fleet, fleet.add(1)[0]!)
    })
  }

  story('A12: offers no token as a member, until the others have crashed', { proof: 'none' }, async fleet => {
    const all = await fleet.begin(3)
    const [apart] = fleet.followers
    fleet.cutOff(apart!)
    await saysSo(fleet, apart!)
    for (const each of all) if (each !== apart) each.kill(true)
    await fleet.until('A12', () => apart!.token === undefined && 'no token', 30_000)
  })
})

describe('a store that comes back empty', function () {
  this.timeout(120_000)

  for (const fault of [storeFaults.refusing, storeFaults.down])
    story(`A9: after it was ${fault.name}, lets a new instance join the fleet that runs`, {}, async fleet => {
      const [leader] = await fleet.begin(1)
      fleet.failStore(fault)
      fleet.add(1)
      await fleet.pass(6000)
      fleet.store.objects.clear()
      fleet.store.faults.clear()
      // The new instance asks first.
      fleet.failStore(storeFaults.refusing, leader!)
      await fleet.pass(5500)
      fleet.heal()
      await fleet.settle('A9')
      fleet.hasHadEnsembles('A9', 1)
    })

  story('A9: lets a new instance join whose adapter has outlasted the outage by a retry', {}, async fleet => {
    const [leader] = await fleet.begin(1)
    const adapter = fleet.store.adapter.bind(fleet.store)
    fleet.store.adapter = (...given) => ({ ...adapter(...given), traits: { wasUnavailable: () => true } })
    fleet.failStore(storeFaults.refusing, leader!)
    fleet.store.objects.clear()
    fleet.add(1)
    await fleet.pass(3000)
    fleet.heal()
    await fleet.settle('A9')
    fleet.hasHadEnsembles('A9', 1)
  })
})

describe('an upload that gets no answer', function () {
  this.timeout(120_000)

  story('A6: delays the next backup by seconds', {}, async fleet => {
    await fleet.begin(1)
    let isLost = false
    fleet.failStore(({ kind, name }) => {
      if (isLost || kind !== 'write' || !name.startsWith('backup')) return undefined
      isLost = true
      return storeFaults.down()
    })
    await fleet.until('A6', () => !isLost && 'no upload begins')
    const index = fleet.store.objects.get('backup')
    await fleet.until('A6', () => fleet.store.objects.get('backup') === index && 'no backup follows', 7000)
  })
})

describe('a crash loop', function () {
  this.timeout(120_000)

  story(
    'J6: takes a few epochs for each start, also far ahead of the clock',
    { freeAddressesAreSilent: false },
    async fleet => {
      const [only] = fleet.add(1)
      fleet.application.isIdle = true
      const aheadAfter = async (starts: number) => {
        for (let start = 0; start < starts; start++) {
          only!.kill()
          only!.start()
          await fleet.until('J6', () => !only!.serves && `${only} does not serve`)
        }
        return only!.machine.host!.core.status.epoch - epochAt(only!.machine.process!.clock.wall())
      }
      const ahead = await aheadAfter(330)
      expect(ahead).to.be.above(1000)
      expect((await aheadAfter(10)) - ahead).to.be.below(100)
    },
  )
})
