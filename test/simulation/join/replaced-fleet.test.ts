/** A fleet in memory whose processes are all replaced, on virtual time (J4). Machines 1 to 3 are the old ones. */
import { expect } from 'chai'
import { FormerMembers } from '../../../lib/fleet/join/former-members.ts'
import type { JoinResponse } from '../../../lib/host/contracts/join-messages.ts'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { at, Machines } from './machines.ts'

const [OLD, NEW] = [
  [1, 2, 3],
  [4, 5, 6],
]

class Fleet {
  discovered = OLD
  readonly machines: Machines

  constructor(own: (machine: number) => Partial<PeerOptions> = () => ({})) {
    const options = { dataDir: ':memory:', join: () => at(...this.discovered), bootstrap: { expect: 3 } }
    this.machines = new Machines(6, machine => ({ ...options, autopilot: true, ...own(machine) }))
  }

  /** The new peers meet member 1, which is cut off from the other two. */
  async meetWithoutQuorum(): Promise<void> {
    const { machines } = this
    await machines.join(...OLD)
    await machines.pass(100)
    machines.isolate(2, 3)
    await machines.until('the quorum is lost', () => !machines.isMember(1))
    this.discovered = [1, ...NEW]
    machines.start(...NEW)
    await machines.until('they meet it', () => NEW.every(each => /quorum|majority/.test(machines.waits.get(each)!)))
    this.discovered = NEW
  }

  async bootstrapsAgain(numbers = NEW): Promise<void> {
    await this.machines.join(...numbers)
    expect(this.machines.bootstraps.size).to.equal(2)
  }

  async keepsWaiting(why: string): Promise<void> {
    await this.machines.pass(50_000)
    expect(this.machines.bootstraps.size).to.equal(1)
    for (const each of NEW) expect(this.machines.waits.get(each)).to.include(why)
  }
}

async function waitsBesideCutOffMembers(): Promise<Fleet> {
  const fleet = new Fleet()
  await fleet.meetWithoutQuorum()
  fleet.machines.crash(1)
  await fleet.keepsWaiting('memory://2, memory://3 do not answer: they may have ended, or be cut off')
  return fleet
}

describe('a fleet in memory whose processes are all replaced', function () {
  this.timeout(120_000)

  it('J4: bootstraps again when the old addresses refuse, even if they fall silent later', async () => {
    const fleet = new Fleet()
    await fleet.meetWithoutQuorum()
    fleet.machines.crash(...OLD)
    fleet.machines.world.network.heal()
    await fleet.machines.pass(7000)
    fleet.machines.isolate(...OLD)
    await fleet.bootstrapsAgain()
  })

  it('J4: bootstraps again when new peers have the old addresses', async () => {
    const fleet = new Fleet()
    await fleet.meetWithoutQuorum()
    fleet.machines.crash(...OLD)
    fleet.machines.world.network.heal()
    fleet.discovered = [...OLD, ...NEW]
    await fleet.bootstrapsAgain([...OLD, ...NEW])
  })

  it('J4: waits while old members are only silent, and joins them when they answer', async () => {
    const { machines } = await waitsBesideCutOffMembers()
    machines.world.network.heal()
    await machines.join(...NEW)
    expect(machines.bootstraps.size).to.equal(1)
  })

  it('names the step that ends such a wait', async () => {
    const fleet = await waitsBesideCutOffMembers()
    expect(fleet.machines.log.join()).to.include('may have ended')
    fleet.machines.crash(...OLD, ...NEW)
    await fleet.bootstrapsAgain()
  })

  it('kills the mutant: silence proves the end of a member @mutant', async () => {
    const vacant = (answer: JoinResponse) => (answer.kind === 'refused' ? { ...answer, isVacant: true } : answer)
    const remove = replaceMethod(FormerMembers.prototype, 'review', review => {
      return function (this: FormerMembers, view) {
        review.call(this, { ...view, answers: new Map([...view.answers].map(([at, each]) => [at, vacant(each)])) })
      }
    })
    expect(await waitsBesideCutOffMembers().catch(String).finally(remove)).to.match(/expected 2 to equal 1/)
  })

  it('J4: does not bootstrap if one old member had a disk', async () => {
    const fleet = new Fleet(machine => (machine === 3 ? { dataDir: 'virtual' } : {}))
    await fleet.meetWithoutQuorum()
    fleet.machines.crash(...OLD)
    fleet.machines.world.network.heal()
    await fleet.keepsWaiting('the ensemble exists, as')
  })

  it('chooses other initial voters if all that were chosen have ended', async () => {
    const fleet = new Fleet()
    const { machines } = fleet
    fleet.discovered = [...OLD, ...NEW]
    machines.start(...OLD, ...NEW)
    await machines.until('the first membership', () => machines.bootstraps.size > 0)
    machines.crash(...OLD)
    fleet.discovered = NEW
    await fleet.bootstrapsAgain()
  })

  it('fails a member that was admitted and has no data when all voters have ended', async () => {
    const fleet = new Fleet()
    const { machines } = fleet
    await machines.join(...OLD)
    const peer = await machines.settled(machines.machine(4 as PeerId).start())
    machines.crash(...OLD)
    fleet.discovered = NEW
    machines.start(5, 6)
    await machines.until('it fails', () => peer.status.error?.code === 'CONNECTION_LOSS')
    await fleet.bootstrapsAgain()
  })
})
