import { expect } from 'chai'
import { json } from '../../../lib/index.ts'
import { Queue, Schedule, untilShutdown } from '../../../lib/recipes/index.ts'
import type { StartedClient } from '../../../lib/start/started-client.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { startIn } from './virtual-start.ts'

describe('close() beside workers without a signal', () => {
  let ensemble: Ensemble
  let zk: StartedClient
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
    zk = await startIn(ensemble)
  })
  afterEach(() => ensemble.close())
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))

  async function closeMs(...works: (() => unknown)[]): Promise<number> {
    const running = works.map(work => untilShutdown(zk, work))
    await ensemble.advance(100)
    const began = ensemble.clock.now()
    const [ms] = await Promise.all([
      zk.close().then(() => ensemble.clock.now() - began),
      ensemble.advance(6000),
      ...running,
    ])
    return ms
  }

  it('does not wait for idle ones', async () => {
    const yearly = await Schedule.open(zk, '/yearly', '0 0 1 7 *')
    expect(
      await closeMs(
        () => new Queue(zk, '/queue').work(() => 0),
        () => yearly.run(() => 0),
      ),
    ).to.be.below(400)
  })

  it('lets a worker finish long items, and short ones that follow each other', async () => {
    const queue = new Queue<number>(zk, '/queue')
    await queue.put(1000)
    for (let delay = 1200; delay < 2500; delay += 100) await queue.put(0, { delay })
    expect(await closeMs(() => queue.work(({ value }) => sleep(value!)))).to.be.below(4000)
    expect(await new Queue(await ensemble.client(1, { codec: json }), '/queue').size()).to.equal(0)
  })

  it('waits for the retries that are due within its limit, and for no later one', async () => {
    const queue = new Queue<number>(zk, '/queue')
    await queue.put(0)
    let runs = 0
    // The retries are due after 1 s, 3 s and 7 s.
    expect(await closeMs(() => queue.work(() => Promise.reject(new Error(`failure ${++runs}`))))).to.be.below(3600)
    expect(runs).to.equal(3)
  })

  it("waits for a schedule's job", async () => {
    const schedule = await Schedule.open(zk, '/often', '* * * * * *')
    void untilShutdown(zk, () => schedule.run(() => sleep(4000)))
    await ensemble.advance(1500)
    expect(await closeMs()).to.be.above(2000)
  })

  it('waits for other work, which may still need the client', async () => {
    const work = () => new Queue(zk, '/queue').work(() => 0)
    const other = () => Promise.race([work(), sleep(2000)]).then(() => zk.create('/last'))
    expect(await closeMs(work, other)).to.be.within(1900, 2600)
  })
})
