/** `health().safeToStop` and `settling` on every member, on virtual time. */
import { expect } from 'chai'
import { at, listOf } from '../../support/peers/movable-peers.ts'
import { fixed, joining, Pods } from '../../support/peers/pods.ts'

describe('safeToStop', function () {
  this.timeout(120_000)
  let pods: Pods
  beforeEach(() => {
    pods = new Pods()
  })
  afterEach(() => pods.end())

  const safe = (...numbers: number[]) => numbers.map(number => pods.health(number).safeToStop)
  const three = async (): Promise<[leader: number, number, number]> => {
    await pods.run([1, 2, 3], fixed())
    return [...pods.inRole('leading'), ...pods.inRole('following')] as [number, number, number]
  }

  it('is false at the others as soon as a voter is down, and true again when it is back', async () => {
    const [leader, one, two] = await three()
    expect(safe(1, 2, 3)).to.deep.equal([true, true, true])
    pods.kill(one)
    await pods.pass(20)
    expect(safe(leader, two)).to.deep.equal([false, false])
    expect(pods.health(two)).to.include({
      ok: true,
      whyNotSafeToStop: `the quorum needs this voter while it lacks voter ${one}`,
    })
    pods.start(one)
    await pods.pass(5000)
    expect(safe(1, 2, 3)).to.deep.equal([true, true, true])
  })

  it('is false at a follower while the other follower is frozen, which only the leader sees', async () => {
    const [leader, one, two] = await three()
    pods.pod(one).process!.pause()
    await pods.pass(3500)
    expect(safe(leader, two)).to.deep.equal([false, false])
  })

  it('is true only at the voter whose disk does not keep up', async () => {
    const [leader, one, two] = await three()
    const zk = await pods.of(pods.pod(leader).opened!.client())
    pods.pod(one).disk.stall(60_000)
    await pods.of(zk.create('/late'))
    await pods.pass(6000)
    expect(safe(leader, one, two)).to.deep.equal([false, true, false])
  })

  it('does not count a voter with a new disk before it has the history', async () => {
    const [leader, one, two] = await three()
    pods.cut([one], [leader])
    pods.wipe(one)
    await pods.pass(5000)
    expect(safe(leader, two)).to.deep.equal([false, false])
  })

  it('is false at a voter without a leader, and true at an observer', async () => {
    await pods.run([1, 2, 3, 4], fixed({ ...listOf(1, 2, 3), 4: { address: at(4), role: 'observer' } }))
    pods.kill(2, 3)
    await pods.pass(15_000)
    expect(safe(1, 4)).to.deep.equal([false, true])
  })

  const weighted = (...weights: number[]) => weights.map(weight => ({ weight }))
  const grouped = (...groups: number[]) => groups.map(group => ({ group }))
  for (const [what, entries, down, expected] of [
    ['five voters, one down', weighted(1, 1, 1, 1, 1), [5], [true, true, true, true]],
    ['five voters, two down', weighted(1, 1, 1, 1, 1), [4, 5], [false, false, false]],
    ['a voter that outweighs the others', weighted(3, 1, 1), [3], [false, true]],
    ['a participant without weight', weighted(1, 1, 0), [], [false, false, true]],
    ['three groups, one down', grouped(1, 1, 1, 2, 3), [5], [true, true, true, false]],
  ] as const)
    it(`follows the quorum of ${what}`, async () => {
      const numbers = entries.map((_, index) => index + 1)
      const members = Object.fromEntries(numbers.map(id => [id, { address: at(id), ...entries[id - 1] }]))
      await pods.run(numbers, fixed(members))
      pods.kill(...down)
      await pods.pass(5000)
      expect(safe(...numbers.slice(0, expected.length))).to.deep.equal(expected)
    })

  for (const [what, autopilot, expected] of [
    ['true with autopilot, which hands the vote over', { promoteAfterMs: 600_000 }, true],
    ['false without autopilot', false, false],
  ] as const)
    it(`is ${what}, while a voter is down and a standby keeps up`, async () => {
      await pods.run([1, 2, 3], joining({ autopilot }))
      await pods.run([4], joining({ autopilot }))
      pods.kill(3)
      await pods.pass(5000)
      expect(safe(1, 2, 4)).to.deep.equal([expected, expected, true])
      await pods.of(pods.pod(1).close())
      await pods.pass(5000)
      expect(pods.health(2).ok).to.equal(expected)
    })

  it('is true at each of many members, and none misses a link that it does not need', async () => {
    await pods.run([1, 2, 3], joining())
    await pods.run([4, 5], joining())
    for (const number of [1, 4, 5])
      expect(pods.health(number)).to.deep.equal({ ok: true, reasons: [], causes: [], safeToStop: true })
    const { verdict, members } = pods.adminView(4)
    expect([verdict, members.find(({ id }) => id === pods.pod(4).opened!.id)!.safeToStop]).to.deep.equal([
      'healthy',
      true,
    ])
    expect(members.filter(({ role }) => role === 'observer')).to.have.length(2)
    expect(members.flatMap(({ links }) => links).filter(({ connected }) => !connected)).to.deep.equal([])
  })

  describe('settling', () => {
    const settling = (number: number) => pods.health(number).settling

    it('ends after syncLimitTicks at a voter that has started while another is down', async () => {
      await three()
      await pods.pass(10_000)
      pods.kill(1, 2)
      pods.start(2)
      await pods.serving(2, 3)
      await pods.pass(2000)
      expect([settling(2), settling(3)]).to.deep.equal([
        'the quorum survives no further stop while it lacks voter 1',
        undefined,
      ])
      await pods.pass(10_000)
      expect(settling(2)).to.equal(undefined)
    })

    it('is absent where no start could make a stop safe', async () => {
      await pods.run([1], joining({ join: at(1), bootstrap: 'single' }))
      await pods.run([2], joining({ join: at(1) }))
      expect([settling(1), settling(2)]).to.deep.equal([undefined, undefined])
    })

    it('lasts at a standby until it has the vote of a dead voter', async () => {
      const options = joining({ autopilot: { replaceAfterMs: 15_000 } })
      await pods.run([1, 2, 3], options)
      pods.kill(3)
      await pods.run([4], options)
      for (let count = 0; count < 200 && settling(4) !== undefined; count++) await pods.pass(100)
      expect(pods.pod(4).opened!.status.role).to.equal('following')
      await pods.pass(100)
      expect(safe(1, 2, 4)).to.deep.equal([true, true, true])
    })
  })
})
