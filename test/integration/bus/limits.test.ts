/** A bus at its limits, on virtual time. */
import { expect } from 'chai'
import type { ZooKeeperError } from '../../../lib/index.ts'
import { upTo } from '../../support/peers/observations.ts'
import { BusBench } from './bus-bench.ts'

describe('a bus at its limits', () => {
  const bench = new BusBench()
  const settle = () => bench.ensemble.advance(100)
  const failure = (call: Promise<unknown>) => call.catch(({ code, outcome }: ZooKeeperError) => `${code} ${outcome}`)

  it('tells a new instance of more subjects than fit into a queue', async () => {
    const subject = (index: number) => `${index}`.padEnd(1000, '.')
    for (const index of upTo(9000)) {
      bench.one.bus.messages$(subject(index)).subscribe()
      if (index % 1000 === 0) await settle()
    }
    const { bus } = await bench.open(2)
    expect(upTo(9000).filter(index => bus.subscribers(subject(index)) !== 1)).to.deep.equal([])
  })

  it('causes no gap if a new instance stalls while it waits for its links', async () => {
    const { ensemble, one, two, three } = bench
    await Promise.all([one, two, three].map(({ bus }) => bus.close()))
    const [first, second] = [1, 2, 3].filter(id => id !== ensemble.leader()) as [number, number]
    const heard = await bench.listen(await bench.open(first))
    ensemble.pause(first)
    const published = bench.open(second).then(({ bus }) => bus.publish('news', 1))
    await ensemble.advance(200)
    ensemble.pause(second)
    await ensemble.advance(1200)
    for (const id of [second, first]) ensemble.resume(id)
    await published
    await settle()
    expect(heard).to.deep.equal([1])
  })

  it('keeps 64 MiB of a burst, counts the rest, and sends all before it closes', async () => {
    const heard = await bench.listen(bench.two)
    const large = 'x'.repeat(2 ** 20 - 2000)
    for (const index of upTo(70)) for (const value of [index, large]) void bench.one.bus.publish('news', value)
    await bench.one.bus.close()
    await settle()
    expect(heard.filter(value => value !== large)).to.deep.equal([...upTo(65), 'gap of 11'])
  })

  it('holds a loop back for a subscriber that pauses, but not the publishers of other subjects', async () => {
    const { ensemble, one, two } = bench
    const heard = await bench.listen(two)
    ensemble.pause(2)
    const loop = async () => {
      for (const _ of upTo(20)) await one.bus.publish('news', 'x'.repeat(500_000))
    }
    const done = loop()
    await settle()
    const began = ensemble.clock.now()
    await one.bus.publish('other', 1)
    expect(ensemble.clock.now() - began).to.be.below(1)
    await ensemble.advance(800)
    ensemble.resume(2)
    await done
    await settle()
    expect(heard.map(value => `${value}`.length)).to.deep.equal(Array(20).fill(500_000))
  })

  it('lets requests wait for room in the queue, and refuses them past 64 MiB or 10,000', async () => {
    const { one, two } = bench
    await two.bus.serve('rooms', () => 'ok')
    for (const [count, request] of [
      [64, 'x'.repeat(2 ** 20 - 100)],
      [10_000, ''],
    ] as const) {
      const results = await Promise.all(upTo(count + 1).map(() => failure(one.bus.request('rooms', 'a', request))))
      expect([results.lastIndexOf('ok'), ...new Set(results)]).to.deep.equal([
        count - 1,
        'ok',
        'OVERLOADED not-applied',
      ])
    }
  })
})
