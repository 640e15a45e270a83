/** The causes that health() names and the lines that the log gets, on virtual time and with the default timeouts. */
import { expect } from 'chai'
import { type Machine, World } from '../../support/peers/movable-peers.ts'

for (const probeTimeoutMs of [300, 0])
  describe(`the causes of health(), with probeTimeoutMs ${probeTimeoutMs}`, () => causes(probeTimeoutMs))

function causes(probeTimeoutMs: number): void {
  let world: World
  let all: Machine[]
  let leader: Machine
  let one: Machine
  let two: Machine
  const options = { tickMs: 2000, watchesWarnAbove: 3, probeTimeoutMs }

  const causesOf = ({ peer }: Machine) =>
    peer.health().causes.map(({ code, member }) => (member === undefined ? code : `${code} ${member}`))
  /** The member of each line with this field. */
  const logged = (field: 'health' | 'resolved', code: string) =>
    all.flatMap(({ id, warnings, infos }) =>
      [...warnings, ...infos].filter(line => line.includes(`"${field}":"${code}"`)).map(() => id),
    )
  const cutOff = (victim: Machine) => {
    for (const { id } of all.filter(each => each !== victim)) {
      world.network.block(victim.id, id)
      world.network.block(id, victim.id)
    }
  }

  beforeEach(async () => {
    world = new World()
    all = await world.three(0, options)
    leader = all.find(({ peer }) => peer.status.role === 'leading')!
    ;[one, two] = all.filter(each => each !== leader) as [Machine, Machine]
  })

  it('are none in an idle ensemble, although followers send each other nothing', async () => {
    await world.pass(120_000)
    expect(all.flatMap(causesOf)).to.deep.equal([])
    expect(all.flatMap(({ warnings }) => warnings)).to.deep.equal([])
  })

  it('name a member that is down on all others, and only the leader logs it and its return', async () => {
    one.crash()
    await world.pass(30_000)
    for (const each of [leader, two]) expect(causesOf(each)).to.deep.equal([`member-down ${one.id}`])
    expect(logged('health', 'member-down')).to.deep.equal([leader.id])
    await one.start(options)
    await world.pass(5000)
    expect(all.flatMap(causesOf)).to.deep.equal([])
    expect(logged('resolved', 'member-down')).to.deep.equal([leader.id])
  })

  it('do not call a leader cut off that wakes up after its timeout', async () => {
    const seen: string[] = []
    leader.process.pause()
    await world.pass(15_000)
    leader.onChange(() => seen.push(...causesOf(leader)))
    leader.process.resume()
    await world.pass(5000)
    expect(seen).to.include('no-quorum').and.not.include('cut-off')
    expect(logged('health', 'cut-off')).to.deep.equal([])
  })

  it('name a frozen leader before its timeout, in one line, and the frozen peer blames no other', async () => {
    // The next leader reports it. Until there is one, the first follower does.
    const reporter = probeTimeoutMs > 0 ? two : one
    leader.process.pause()
    await world.pass(5500)
    for (const each of [one, two]) expect(causesOf(each)).to.deep.equal([`member-silent ${leader.id}`])
    expect(logged('health', 'member-silent')).to.deep.equal([reporter.id])
    leader.process.resume()
    expect(causesOf(leader)).to.deep.equal([])
    await world.pass(3000)
    expect([leader, one, two].map(causesOf)).to.deep.equal([['process-frozen'], [], []])
    expect(logged('health', 'member-silent')).to.deep.equal([reporter.id])
  })

  it('never call a follower cut off whose leader is frozen', async () => {
    await world.pass(30_000)
    leader.process.pause()
    for (let count = 0; count < 300; count++) {
      await world.pass(100)
      expect([one, two].flatMap(causesOf)).not.to.include('cut-off')
    }
    expect([one, two].map(({ peer }) => peer.health().ok)).to.deep.equal([true, true])
  })

  it('never call a follower cut off that has lost only the link to its leader', async () => {
    await world.pass(30_000)
    world.network.block(leader.id, one.id)
    for (let count = 0; count < 300; count++) {
      await world.pass(100)
      expect(causesOf(one)).not.to.include('cut-off')
    }
    expect(causesOf(one)).to.include(`member-silent ${leader.id}`)
  })

  it('leave the link between two followers idle again when their leader is back', async () => {
    const lastRepeats = () => all.flatMap(machine => machine.repeatedAt)
    await world.pass(30_000)
    const before = lastRepeats()
    leader.process.pause()
    await world.pass(6000)
    leader.process.resume()
    await world.pass(3000)
    const after = lastRepeats()
    expect(after).not.to.deep.equal(before)
    await world.pass(60_000)
    expect(lastRepeats()).to.deep.equal(after)
  })

  for (const [who, withinMs] of [
    ['leader', 5500],
    ['follower', 7500],
  ] as const)
    it(`report to a ${who} within ${withinMs} ms that it is cut off, and only once`, async () => {
      const victim = who === 'leader' ? leader : one
      cutOff(victim)
      await world.pass(withinMs)
      expect(causesOf(victim)).to.include('cut-off')
      for (let count = 0; count < 120; count++) {
        await world.pass(500)
        expect(causesOf(victim)).to.include('cut-off')
      }
      expect(causesOf(victim)).to.include.members(['no-quorum', 'cut-off'])
      expect([logged('health', 'cut-off'), logged('health', 'no-quorum')]).to.deep.equal([[victim.id], [victim.id]])
      if (who === 'leader') expect(logged('health', 'member-silent')).not.to.include(victim.id)
      world.network.heal()
      await world.meshed(...all)
      await world.pass(2000)
      expect(all.flatMap(causesOf)).to.deep.equal([])
      expect(logged('resolved', 'cut-off')).to.deep.equal([victim.id])
    })

  it('say no-quorum, with the missing members, when the others are down', async () => {
    for (const each of [one, two]) each.crash()
    await world.pass(10_000)
    expect(causesOf(leader)).to.deep.equal(['no-quorum', `member-down ${one.id}`, `member-down ${two.id}`])
    expect(logged('health', 'no-quorum')).to.deep.equal([leader.id])
    expect(leader.warnings.at(-1)).to.include(`"missing":"${one.id},${two.id}"`)
  })

  it('are in the error of a serving() that times out', async () => {
    cutOff(leader)
    await world.pass(30_000)
    const error = await world.of(leader.peer.serving({ timeout: 100 }).catch(error => error))
    expect(error.code).to.equal('OPERATION_TIMEOUT')
    expect(error.message).to.include('does not serve after 100 ms').and.include(leader.peer.health().reasons[0])
  })

  it('end with one line when the peer closes', async () => {
    await world.of(one.peer.close())
    expect(one.infos.filter(line => line.startsWith('closing: '))).to.have.length(1)
    expect([causesOf(one)[0], one.process.timers]).to.deep.equal(['not-running', 0])
  })

  it('name a step of the clock for a minute, and neither a leap second nor a sleep', async () => {
    one.process.stepWall(1000)
    two.process.sleep()
    await world.pass(3000)
    two.process.resume()
    await world.pass(1000)
    expect([one, two].flatMap(causesOf)).not.to.include('clock-set')
    one.process.stepWall(-3_600_000)
    await world.pass(59_000)
    expect(one.peer.health().reasons.join()).to.include('was set back by 3600 s')
    await world.pass(2000)
    expect([causesOf(one), logged('health', 'clock-set')]).to.deep.equal([['time-ahead'], [one.id]])
  })

  it("name a time of the ensemble that is ahead of the machine's clock, until the clock reaches it", async () => {
    const zk = await world.of(one.peer.client())
    for (const { process } of all) process.stepWall(100_000)
    // Each member doubts its own step until it has heard the other clocks.
    await world.pass(1000)
    await world.of(zk.create('/written-ahead'))
    await world.pass(1000)
    expect(causesOf(one)).not.to.include('time-ahead')
    for (const { process } of all) process.stepWall(-100_000)
    await world.pass(69_000)
    expect([one.peer.health().ok, causesOf(one)]).to.deep.equal([true, ['time-ahead']])
    expect(one.peer.health().reasons[0]).to.include("the ensemble's time is 30 s ahead")
    await world.pass(30_000)
    expect(causesOf(one)).to.deep.equal([])
    for (const field of ['health', 'resolved'] as const) expect(logged(field, 'time-ahead')).to.include(one.id)
  })

  it('name more watches than watchesWarnAbove, until they are gone', async () => {
    const zk = await world.of(one.peer.client())
    for (const name of 'abc') zk.data$(`/${name}`).subscribe()
    await world.pass(1000)
    expect(causesOf(one)).to.deep.equal([])
    zk.data$('/d').subscribe()
    await world.pass(1000)
    expect(causesOf(one)).to.deep.equal(['too-many-watches'])
    await world.of(zk.close())
    await world.pass(2000)
    expect(causesOf(one)).to.deep.equal([])
    for (const field of ['health', 'resolved'] as const)
      expect(logged(field, 'too-many-watches')).to.deep.equal([one.id])
  })
}
