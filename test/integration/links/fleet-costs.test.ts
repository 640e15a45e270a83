/** What one member costs a fleet, counted on virtual time. benchmarks/README.md has larger fleets. */
import { expect } from 'chai'
import { numbered } from '../../../benchmarks/questions/fleet/rollouts.js'
import { VirtualFleet } from '../../../benchmarks/questions/fleet/virtual-fleet.js'

const SIZE = 12
const VOTERS = 3

describe('a fleet of twelve', () => {
  let fleet: VirtualFleet
  const hostOf = (machine: number) => fleet.machine(machine).host!
  const links = () => numbered(SIZE).flatMap(machine => hostOf(machine).links.all)

  before(async () => {
    fleet = new VirtualFleet({ machines: SIZE + 1, inMemory: false })
    await fleet.start(numbered(SIZE))
    await fleet.pass(3000)
  })

  it('has a link between each voter and each other member, and no more', () => {
    expect(links().length / 2).to.equal(VOTERS + VOTERS * (SIZE - VOTERS))
  })

  it('restarts an observer with fewer dials than it has members', async () => {
    const observer = numbered(SIZE).find(machine => fleet.machine(machine).opened!.status.role === 'observing')!
    const before = fleet.dials
    await fleet.stop([observer])
    await fleet.pass(500)
    await fleet.start([observer])
    await fleet.pass(3000)
    expect(fleet.dials - before).to.be.below(SIZE - 1)
  })

  it('sends a changed list only from voter to voter, beside the log', async () => {
    const before = new Map(links().map(link => [link, link.view]))
    await fleet.start([SIZE + 1])
    await fleet.pass(3000)
    expect([...before].filter(([link, view]) => link.view !== view)).to.have.length(VOTERS * (VOTERS - 1))
  })
})
