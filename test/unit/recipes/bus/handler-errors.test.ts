import { expect } from 'chai'
import { BusBench } from '../../../integration/bus/bus-bench.ts'

describe('the error of a bus handler', () => {
  const bench = new BusBench()

  it('gives the caller its code in `cause`, if that is a short text or a number', async () => {
    const thrown = [
      ...['ROOM_FULL', 0, undefined, 1n, 'x'.repeat(70_000)].map(code => Object.assign(new Error('why'), { code })),
      null,
    ]
    await bench.one.bus.serve('rooms', key => Promise.reject(thrown[Number(key)]))
    for (const { bus } of [bench.one, bench.two]) {
      const calls = thrown.map((_, at) =>
        bus.request('rooms', `${at}`, 0).catch(({ code, cause }) => [code, cause?.code]),
      )
      const codes = ['ROOM_FULL', 0, undefined, undefined, undefined, undefined]
      expect(await Promise.all(calls)).to.deep.equal(codes.map(code => ['HANDLER_FAILED', code]))
    }
  })
})
