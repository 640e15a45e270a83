/** Fleets of one or two instances with `VIVARIUM_VOTERS=1`, scripted on virtual time. */
import { expect } from 'chai'
import { Piloted, range } from './piloted.ts'

/** `statefulSet`: only the first machine is permanent, as `start()` decides by its index. */
type Kind = 'memory' | 'disks' | 'statefulSet'

class Small extends Piloted {
  #written = 0

  constructor(kind: Kind, seed?: number) {
    const own = (machine: number) => {
      const stay = kind === 'disks' || (kind === 'statefulSet' && machine === 1) ? 'permanent' : 'temporary'
      const dataDir = kind === 'memory' && { dataDir: ':memory:' }
      return { bootstrap: 'single', autopilot: { voters: 1, stay }, closeTimeoutMs: 10_000, ...dataDir } as const
    }
    super(12, own, seed)
  }

  async grow(...numbers: readonly number[]): Promise<void> {
    await this.join(...numbers)
    await this.write()
  }

  async stop(...numbers: readonly number[]): Promise<void> {
    await this.settled(Promise.all(numbers.map(number => this.machine(number).opened!.close())))
    await this.write()
  }

  /** The ensemble takes a write within a second, and has all earlier ones. */
  async write(): Promise<void> {
    const since = this.time.now()
    await this.until('a leader serves', () => this.leader !== undefined && this.status.serving)
    const client = await this.settled(this.leader.client({}))
    await this.settled(client.create(`/${++this.#written}`))
    expect(this.time.now() - since).to.be.below(1000)
    expect(this.leader.opened!.view.children('/')).to.include.members(range(1, this.#written).map(String))
    expect(this.bootstraps.size).to.equal(1)
  }

  async expectVoters(count: number): Promise<void> {
    await this.pass(3000)
    expect(this.voters).to.have.length(count)
  }

  reasonsAt(number: number): readonly string[] {
    return this.machine(number).opened!.health().reasons
  }
}

describe('a fleet with voters: 1', function () {
  this.timeout(120_000)

  it('forms one ensemble of two that start at once, with one voter', async () => {
    for (const seed of range(1, 5)) {
      const fleet = new Small('memory', seed)
      await fleet.grow(1, 2)
      await fleet.expectVoters(1)
      expect(fleet.list.members).to.have.length(2)
    }
  })

  for (const replicas of [1, 2]) {
    for (const readyMs of [0, 5000]) {
      it(`replaces ${replicas} in memory, each ${readyMs} ms after its successor serves`, async () => {
        const fleet = new Small('memory')
        await fleet.grow(...range(1, replicas))
        for (const old of range(1, 4)) {
          await fleet.grow(old + replicas)
          await fleet.pass(readyMs)
          await fleet.stop(old)
        }
        await fleet.expectVoters(1)
        expect(fleet.list.members).to.have.length(replicas)
      })
    }
  }

  for (const kind of ['memory', 'disks', 'statefulSet'] as const) {
    it(`takes writes while each of two restarts: ${kind}`, async () => {
      const fleet = new Small(kind)
      await fleet.grow(1, 2)
      for (const number of [2, 1, 2, 1]) {
        await fleet.stop(number)
        await fleet.grow(number)
      }
    })

    it(`grows to three voters, and shrinks one by one or at once: ${kind}`, async () => {
      const fleet = new Small(kind)
      await fleet.grow(1)
      for (const stops of [[[4], [3], [2]], [[2, 3, 4]], [[1], [2], [3]]]) {
        await fleet.grow(2, 3, 4)
        await fleet.expectVoters(3)
        for (const numbers of stops) await fleet.stop(...numbers)
        await fleet.expectVoters(1)
      }
    })
  }

  it('has one voter again when the third member has crashed for good, and survives the crash of the other', async () => {
    const fleet = new Small('memory')
    await fleet.grow(1, 2, 3)
    await fleet.expectVoters(3)
    const [third, second] = fleet.followers
    fleet.crash(third!)
    await fleet.pass(60_000)
    await fleet.expectVoters(1)
    fleet.crash(second!)
    await fleet.write()
  })

  it('lets the voter stop without waiting for a standby that has crashed', async () => {
    const fleet = new Small('memory')
    await fleet.grow(1)
    await fleet.grow(2)
    fleet.crash(2)
    const since = fleet.time.now()
    await fleet.settled(fleet.machine(1).opened!.close())
    expect(fleet.time.now() - since).to.be.below(4000)
  })

  for (const size of [2, 3]) {
    it(`serves from the first volume after a StatefulSet of ${size} was scaled to 0`, async () => {
      const fleet = new Small('statefulSet')
      await fleet.grow(...range(1, size))
      await fleet.pass(3000)
      await fleet.settled(Promise.all(range(1, size).map(number => fleet.machine(number).opened!.close())))
      await fleet.grow(1)
    })
  }

  it('says in health() what a crash would cost, until three vote', async () => {
    const [fleet, onDisk] = [new Small('memory'), new Small('disks')]
    const only = 'peer 1 is the only voter: its crash'
    await fleet.grow(1)
    expect(fleet.reasonsAt(1)).to.deep.equal([`${only} loses all data, which are in its memory`])
    await fleet.grow(2)
    await fleet.pass(1000)
    for (const number of [1, 2]) {
      const cost = 'stops writes until you recover from another member, which may lack the last writes'
      expect(fleet.reasonsAt(number)).to.deep.equal([`${only} ${cost}`])
      expect(fleet.machine(number).opened!.health()).to.include({ ok: true, safeToStop: true })
    }
    await fleet.grow(3)
    await fleet.expectVoters(3)
    expect(fleet.reasonsAt(1)).to.deep.equal([])
    await onDisk.grow(1)
    expect(onDisk.reasonsAt(1)).to.deep.equal([`${only} stops writes until it is back with its data directory`])
  })
})
