/** A member whose volume is put back to a snapshot, and the events that must not be taken for that. */
import { expect } from 'chai'
import type { PeerOptions } from '../../../../lib/index.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { Piloted } from '../piloted.ts'
import { type Story, storeRun } from '../store/store-run.ts'
import { snapshotOf } from './snapshot-of.ts'

class Grown extends Piloted {
  constructor(options: Partial<PeerOptions> = {}) {
    super(4, number => ({
      ...options,
      bootstrap: number === 1 ? 'single' : undefined,
      autopilot: { promoteAfterMs: 500 },
    }))
  }

  /** Machine 1 begins alone, and stops when three vote. Its volume then goes back to when only `early` had joined. */
  async goBack(how: 'close' | 'leave' = 'close', early: readonly number[] = [], restarts = 0): Promise<this> {
    await this.join(1, ...early)
    await this.pass(3000)
    this.crash(1)
    const putBack = await snapshotOf(this.machine(1))
    for (let count = 0; count < restarts; count++) {
      await this.join(1)
      this.crash(1)
    }
    await this.grow()
    await this.settled(this.machine(1).opened![how]())
    this.crash(1)
    await this.write(2, '/later')
    await putBack()
    return this
  }

  async grow(): Promise<void> {
    await this.join(1, 2, 3)
    await this.until('three vote', () => this.leader !== undefined && this.voters.length === 3 && !this.list.former)
  }

  async write(number: number, path: string): Promise<void> {
    await this.settled((await this.settled(this.machine(number).client({}))).create(path))
  }

  open(options: Partial<PeerOptions> = {}) {
    return this.settled(this.machine(1).start(options))
  }

  async expectRefusal(): Promise<void> {
    expect(await this.open().then(() => 'opens', String)).to.match(
      /HISTORY_CONFLICT.* old copy.* Compare.* aside.* empty directory/,
    )
  }
}

describe('a member with a copy of its volume from when it was the only voter', function () {
  this.timeout(120_000)

  it('does not open beside the others, and joins them with an empty directory', async () => {
    const fleet = await new Grown().goBack()
    await fleet.expectRefusal()
    fleet.machine(1).disk.wipe()
    await fleet.join(1)
    expect(fleet.machine(1).opened!.view.children('/')).to.include('later')
  })

  it('stops without epochs from the clock, although the others have a later epoch than its own', async () => {
    const fleet = new Grown({ epochFromClock: false })
    await fleet.goBack('close', [], 3)
    fleet.isolate(1)
    const old = await fleet.open()
    await fleet.pass(3000)
    expect([old.status.serving, old.status.epoch < fleet.machine(2).opened!.status.epoch]).to.deep.equal([true, true])
    fleet.world.network.heal()
    await fleet.until('it stops', () => old.status.error !== undefined)
    expect(old.status.error!.code).to.equal('HISTORY_CONFLICT')
  })

  for (const how of ['close', 'leave'] as const)
    it(`stops for good when a partition ends, although it has logged a later list: after ${how}()`, async () => {
      const fleet = await new Grown().goBack(how)
      const { epoch, list } = fleet.status
      fleet.isolate(1)
      const old = await fleet.open({ autopilot: { stay: 'temporary' } })
      await fleet.pass(3000)
      expect(old.memberList.members[1]).to.include({ stay: 'temporary' })
      fleet.world.network.heal()
      await fleet.until('it stops', () => old.status.error !== undefined)
      expect(old.status.error!.code).to.equal('HISTORY_CONFLICT')
      await fleet.pass(1000)
      // These bytes are part of the format of the data directory.
      expect(fleet.machine(1).disk.notes.get('members')).to.include('"isOldCopy":true')
      await fleet.expectRefusal()
      await fleet.write(3, '/last')
      expect(fleet.status).to.deep.include({ epoch, list })
    })

  it('does not open if only the store knows of the others', async () => {
    const violation = await violationOf(async fleet => {
      const first = (await fleet.begin(1))[0]!
      first.kill()
      const putBack = await snapshotOf(first.machine)
      first.start()
      for (const each of [first, ...(await fleet.begin(2))]) each.kill()
      await putBack()
      first.start()
      await fleet.wait('A1', [first], 5000)
    })
    expect(violation).to.match(/machine 1 has failed.*old copy/)
  })
})

/** A member that fails with HISTORY_CONFLICT is a violation, as in every story with a store. */
async function violationOf(play: Story['play']): Promise<string | undefined> {
  return (await storeRun({ name: 'A1', setting: { hasDisks: true }, play }, 1)).violation?.message
}

describe('a member that must not be stopped as an old copy', function () {
  this.timeout(120_000)

  it('catches up from a copy in which three vote', async () => {
    const fleet = await new Grown().goBack('close', [2, 3])
    await fleet.join(4)
    await fleet.join(1)
    expect(fleet.machine(1).opened!.view.children('/')).to.include('later')
  })

  it('goes on as the only voter, with its standby, beside a clone of its volume that has other voters', async () => {
    const fleet = new Piloted(5, number => ({
      bootstrap: number === 1 ? 'single' : undefined,
      autopilot: { promoteAfterMs: 500 },
    }))
    const { network } = fleet.world
    await fleet.join(1, 2)
    await fleet.pass(3000)
    fleet.crash(1)
    await (await snapshotOf(fleet.machine(1), fleet.machine(3)))()
    await fleet.join(1)
    await fleet.pass(3000)
    for (const [one, other] of [1, 2].flatMap(id => [3, 4, 5].map(clone => [id, clone] as PeerId[]))) {
      network.reject(one!, other!)
      network.reject(other!, one!)
    }
    await fleet.join(3, 4, 5)
    await fleet.pass(5000)
    const production = [1, 2].map(number => fleet.machine(number).opened!)
    const { memberList } = production[0]!
    expect(fleet.machine(3).opened!.status.members.filter(({ role }) => role === 'participant')).to.have.length(3)
    network.heal()
    await fleet.pass(30_000)
    for (const { status } of production) expect(status).to.deep.include({ serving: true, error: undefined, memberList })
    expect(production[0]!.health().causes.map(({ code }) => code)).to.include('two-ensembles')
  })

  it('goes on with a repair that had reached the list in which it was the only voter', async () => {
    const fleet = await new Grown().goBack()
    const { disk } = fleet.machine(1)
    const { suffix } = await disk.open()
    await disk.beginRepair()
    await disk.store.append([...suffix])
    await disk.store.close()
    disk.notes.set('members', JSON.stringify({ ...JSON.parse(disk.notes.get('members')!), list: fleet.list }))
    await fleet.join(1)
  })

  it('goes back to its snapshot as the single instance of a store', async () => {
    const violation = await violationOf(async fleet => {
      fleet.application.isIdle = true
      const only = fleet.add(1)[0]!
      const runBriefly = async () => {
        only.start()
        await fleet.until('A1', () => !only.serves && 'it does not serve')
        await fleet.pass(3000)
        only.kill()
      }
      await runBriefly()
      const putBack = await snapshotOf(only.machine)
      await runBriefly()
      await putBack()
      await runBriefly()
    })
    expect(violation).to.equal(undefined)
  })

  for (const [what, size] of [
    ['a tie-break', 2],
    ['a recovery', 3],
  ] as const)
    it(`restarts as the only voter after ${what}, and meets the former voters`, async () => {
      const violation = await violationOf(async fleet => {
        const [survivor, ...lost] = await fleet.begin(size)
        for (const each of lost) each.kill()
        await fleet.pass(100)
        await fleet.takeWrites('A1', [survivor!])
        survivor!.kill()
        for (const each of [...lost, survivor!]) each.start()
        await fleet.settle('A1')
      })
      expect(violation).to.equal(undefined)
    })

  it('returns as the last voter after a restore from the store', async () => {
    const violation = await violationOf(async fleet => {
      const last = (await fleet.begin(1))[0]!
      await last.stop()
      await fleet.begin(3)
      last.start()
      await fleet.settle('A1')
    })
    expect(violation).to.equal(undefined)
  })
})
