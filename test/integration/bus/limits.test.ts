/** A bus at its limits, on virtual time. */
import { expect } from 'chai'
import type { ZooKeeperError } from '../../../lib/index.js'
import { upTo } from '../../support/peers/observations.js'
import { BusBench } from './bus-bench.js'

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
