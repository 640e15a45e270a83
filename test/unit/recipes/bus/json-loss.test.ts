import { expect } from 'chai'
import { BusBench } from '../../../integration/bus/bus-bench.ts'
import { refused } from '../../../support/refusal.ts'

describe('a value of a bus whose content JSON drops', () => {
  const bench = new BusBench()

  it('is refused as a message, a request and an answer', async () => {
    let calls = 0
    await bench.one.bus.serve('rooms', () => ({ later: Promise.resolve(calls++) }))
    const { bus } = bench.two
    const sends = [
      async () => bus.publish('news', { to: new Set([1]) }),
      async () => bus.request('rooms', 'a', { to: new Map([[1, 2]]) }),
      async () => bus.request('rooms', 'a', 1),
    ]
    const named: unknown[] = []
    for (const send of sends)
      named.push(/a Set|a Map|a promise/i.exec((await refused(send(), 'CODEC_ERROR')).message)?.[0].toLowerCase())
    expect([named, calls]).to.deep.equal([['a set', 'a map', 'a promise'], 1])
  })
})
