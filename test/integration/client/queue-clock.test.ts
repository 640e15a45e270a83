import { expect } from 'chai'
import { type Client, text } from '../../../lib/index.ts'
import { Queue, Schedule } from '../../../lib/recipes/index.ts'
import { type Machine, World } from '../../support/peers/movable-peers.ts'

const DELAY_MS = 600_000
const AHEAD_MS = 3_000_000

describe('a queue whose leader has its clock set forward', () => {
  it('K5: delivers an item soon that is due by that clock', async () => {
    const world = new World()
    const all = await world.three()
    const queue = new Queue(await world.of(all[0]!.peer.client({ codec: text })), '/queue')
    await world.of(queue.put('delayed', { delay: DELAY_MS }))
    const taken: unknown[] = []
    void queue.take().then(({ value }) => taken.push(value))
    await world.pass(30_000)
    expect(taken).to.deep.equal([])
    for (const { process } of all) process.stepWall(DELAY_MS)
    await world.pass(11_000)
    expect(taken).to.deep.equal(['delayed'])
  })
})

describe('recipes after the clocks were ahead', () => {
  let world: World
  let all: Machine[]
  let zk: Client<string>
  const step = (ms: number) => {
    for (const { process } of all) process.stepWall(ms)
  }

  beforeEach(async () => {
    world = new World()
    all = await world.three(0, { tickMs: 2000 })
    zk = await world.of(all[0]!.peer.client({ codec: text }))
    step(AHEAD_MS)
    // Each member doubts its own step until it has heard the other clocks.
    await world.pass(2000)
  })

  it('K5: end each delay after its length, whenever it was written', async () => {
    const put = (value: string, delay: number) => world.of(new Queue(zk, '/queue').put(value, { delay }))
    await put('before', 30_000)
    await put('before, long', DELAY_MS)
    step(-AHEAD_MS)
    await put('after', 20_000)
    await put('after, long', AHEAD_MS + 5000)
    const start = world.time.now()
    const taken: string[] = []
    const work = new Queue(zk, '/queue').work(({ value }) => {
      taken.push(`${value} ${Math.round((world.time.now() - start) / 1000)}`)
    })
    work.catch(() => undefined)
    await world.pass(60_000)
    expect(taken).to.deep.equal(['after 20', 'before 30'])
  })

  describe('K5: end a delay after its length, if it was written by a process whose clock is still ahead', () => {
    let ahead: Queue<string>
    let delayedAt: number

    beforeEach(async () => {
      await world.of(zk.create('/stamped', ''))
      const follower = all.find(({ peer }) => peer.status.role === 'following')!
      for (const { process } of all) if (process !== follower.process) process.stepWall(-AHEAD_MS)
      await world.pass(100_000)
      const client = await world.of(follower.peer.client({ codec: text }))
      follower.useOwnClock(client)
      ahead = new Queue(client, '/queue')
      zk = await world.of(all.find(machine => machine !== follower)!.peer.client({ codec: text }))
      delayedAt = world.time.now()
    })

    async function expectDeliveryAfter(seconds: number): Promise<void> {
      await world.of(zk.sync())
      const [name] = await world.of(zk.getChildren('/queue/delayed'))
      expect(name).to.match(/^\d{15}\+entry-/)
      // The format of 0.4, which every later release reads.
      expect((await world.of(zk.get(`/queue/delayed/${name}`))).value).to.equal(`${seconds}000`)
      const taken: string[] = []
      void new Queue(zk, '/queue').take().then(({ value }) => {
        taken.push(`${value} ${Math.round((world.time.now() - delayedAt) / 1000)}`)
      })
      await world.pass(60_000)
      expect(taken).to.deep.equal([`item ${seconds}`])
    }

    it('in a put', async () => {
      await world.of(ahead.put('item', { delay: 20_000 }))
      await expectDeliveryAfter(20)
    })

    it('in a retry', async () => {
      await world.of(ahead.put('item'))
      const item = await world.of(ahead.take())
      await world.of(item.retry({ delay: 30_000 }))
      await expectDeliveryAfter(30)
    })
  })

  async function runsOf(cron: string): Promise<number[]> {
    const runs: number[] = []
    const schedule = await Schedule.open(zk, '/schedule', cron)
    schedule.run(({ due }) => runs.push(due.getTime())).catch(() => undefined)
    return runs
  }

  it('K5: continue a schedule from the present', async () => {
    const runs = await runsOf('*/2 * * * * *')
    await world.pass(5000)
    step(-AHEAD_MS)
    await world.pass(15_000)
    runs.length = 0
    await world.pass(20_000)
    expect(runs).to.have.length(10)
    expect(all[0]!.process.clock.wall() - runs.at(-1)!).to.be.within(0, 2100)
  })

  it('K10: do not repeat the last run, which began early', async () => {
    step(120_000 - AHEAD_MS)
    const due = new Date(all[0]!.process.clock.wall() + 5000)
    const runs = await runsOf(`${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`)
    await world.pass(6000)
    step(-120_000)
    await world.pass(DELAY_MS + 10_000)
    expect(runs).to.have.length(1)
  })
})
