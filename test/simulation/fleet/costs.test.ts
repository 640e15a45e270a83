/** What one member costs a fleet, counted on virtual time. The benchmark `fleet` has larger ones. */
import { expect } from 'chai'
import { numbered } from '../../../benchmarks/questions/fleet/rollouts.ts'
import { VirtualFleet } from '../../../benchmarks/questions/fleet/virtual-fleet.ts'
import { Heartbeat } from '../../../lib/core/zab/heartbeat.ts'

import { isAtMost } from '../../../lib/model/zxid.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import { replaceMethod } from '../mutants/mutant.ts'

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

describe('a rolling restart', function () {
  this.timeout(60_000)

  it('moves each vote at most twice, also if it takes the members from the oldest to the newest', async () => {
    const fleet = new VirtualFleet({ machines: SIZE, inMemory: false })
    async function restartAll(): Promise<number> {
      let stoppedVoters = 0
      await fleet.pass(30_000)
      for (const machine of numbered(SIZE)) {
        if (fleet.machine(machine).opened!.status.role !== 'observing') stoppedVoters++
        await fleet.stop([machine])
        await fleet.start([machine])
        await fleet.pass(5000)
      }
      return stoppedVoters
    }
    await fleet.start(numbered(SIZE))
    // The first restart makes the order of the machines that of their ages.
    await restartAll()
    expect(await restartAll()).to.be.at.most(2 * VOTERS)
  })
})

describe('a large fleet without a leader', () => {
  const LARGE = 24
  let fleet: VirtualFleet
  const withRole = (role: string) =>
    numbered(LARGE).filter(machine => fleet.machine(machine).opened!.status.role === role)
  const majority = () => [...withRole('leading'), withRole('following')[0]!]
  const dialsTo = (machines: number[], since: number) => {
    const addresses = machines.map(machine => addressOf(fleet.machine(machine).addressNumber))
    return fleet.dialled.slice(since).filter(address => addresses.includes(address)).length
  }
  const kill = (machines: number[]) => {
    for (const machine of machines) fleet.machine(machine).crash(false)
  }

  before(async () => {
    fleet = new VirtualFleet({ machines: LARGE, inMemory: false })
    await fleet.start(numbered(LARGE))
    await fleet.pass(3000)
  })

  it('surveys no copies when the quorum is lost twice, each time briefly', async () => {
    const [observers, before] = [withRole('observing'), fleet.dials]
    const began = fleet.now()
    // An observer reports a loss after 12 s. The second loss includes that moment.
    for (const at of [0, 11_800]) {
      await fleet.pass(began + at - fleet.now())
      const voters = majority()
      kill(voters)
      await fleet.pass(400)
      await fleet.start(voters)
    }
    // Each of the four restarts asks up to eight members whether its id is still its own.
    expect(dialsTo(observers, before)).to.be.at.most(4 * 8)
  })

  it('dials no absent observer in its first second', async () => {
    const [absent, before] = [withRole('observing').slice(0, 5), fleet.dials]
    kill([...absent, ...majority()])
    await fleet.pass(1000)
    expect(dialsTo(absent, before)).to.equal(0)
    await fleet.pass(2000)
    expect(dialsTo(absent, before)).to.be.above(0)
  })
})

describe('a peer that joins a large fleet', () => {
  const LARGE = 30
  const CHANGES = 17
  let fleet: VirtualFleet
  const statusOf = (machine: number) => fleet.machine(machine).opened!.status

  before(async () => {
    // A joining peer asks further members while one answer is late, so random delays would decide the counts.
    fleet = new VirtualFleet({ machines: LARGE + 2, inMemory: false }, () => 1)
    await fleet.start(numbered(LARGE))
    await fleet.pass(3000)
  })

  it('waits for an election without asking every member, and joins soon after it', async () => {
    const observers = numbered(LARGE).filter(machine => statusOf(machine).role === 'observing')
    const addresses = observers.map(machine => addressOf(fleet.machine(machine).addressNumber))
    const [leader, follower] = ['leading', 'following'].map(role =>
      fleet.machine(numbered(LARGE).find(machine => statusOf(machine).role === role)!),
    )
    for (const voter of [leader!, follower!]) voter.crash(false)
    const before = fleet.dials
    const joining = fleet.machine(LARGE + 1).start()
    await fleet.pass(200)
    expect(new Set(fleet.dialled.slice(before).filter(address => addresses.includes(address))).size).to.be.below(5)
    for (const voter of [leader!, follower!]) void voter.start()
    await fleet.pass(1000)
    expect(statusOf(LARGE + 1).serving).to.equal(true)
    await joining
  })

  it('gets a snapshot in place of many earlier lists', async () => {
    const peer = fleet.machine(1).opened!
    for (let change = 0; change < CHANGES; change++) await Promise.all([peer.reconfigure({ join: {} }), fleet.pass(50)])
    await fleet.start([LARGE + 2])
    const { log, status } = fleet.machine(LARGE + 2).host!.core
    expect(isAtMost(status.appliedList.version, log.base)).to.equal(true)
  })
})

describe('a member that joins after a thousand writes', () => {
  it('gets a snapshot in place of them', async () => {
    const fleet = new VirtualFleet({ machines: 4, inMemory: true })
    await fleet.start(numbered(VOTERS))
    const [zk] = await Promise.all([fleet.machine(1).opened!.client(), fleet.pass(3000)])
    await Promise.all([...numbered(1001).map(() => zk.set('/', undefined)), fleet.pass(1000)])
    const earlier = fleet.machine(1).host!.core.status.appliedList.version
    await fleet.start([4])
    expect(isAtMost(earlier, fleet.machine(4).host!.core.log.base)).to.equal(true)
  })
})

describe('a rollout of a large fleet', () => {
  const LARGE = 30
  let fleet: VirtualFleet
  const withRole = (role: string) =>
    numbered(LARGE).filter(machine => fleet.machine(machine).opened!.status.role === role)

  before(async () => {
    fleet = new VirtualFleet({ machines: LARGE, inMemory: false })
    await fleet.start(numbered(LARGE))
    await fleet.pass(3000)
  })

  it('makes the leader ping all members at most about five times a second', async () => {
    const began = fleet.now()
    let rounds = 0
    const restore = replaceMethod(
      Heartbeat.prototype,
      'ping',
      ping =>
        function (this: Heartbeat, now) {
          rounds++
          return ping.call(this, now)
        },
    )
    try {
      for (const machine of withRole('observing').slice(0, 10)) {
        await fleet.stop([machine])
        await fleet.start([machine])
        await fleet.pass(100)
      }
    } finally {
      restore()
    }
    expect((1000 * rounds) / (fleet.now() - began)).to.be.below(6)
  })
})
