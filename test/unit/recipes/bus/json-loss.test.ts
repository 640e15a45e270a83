import { expect } from 'chai'
import { BusBench } from '../../../integration/bus/bus-bench.js'

describe('a value of a bus whose content JSON drops', () => {
  const bench = new BusBench()

  it('gets a warning as a message, a request and an answer', async () => {
    await bench.one.bus.serve('rooms', () => ({ later: Promise.resolve() }))
    for (const _ of [1, 2]) {
      await bench.two.bus.publish('news', { to: new Set([1]) })
      await bench.two.bus.request('rooms', 'a', { to: new Map([[1, 2]]) })
    }
    const named = bench.warnings.flatMap(each => /a Set|a Map|a promise/.exec(each)?.[0] ?? [])
    expect(named).to.deep.equal(['a Set', 'a Map', 'a promise'])
  })
})
