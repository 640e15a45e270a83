import { expect } from 'chai'
import { deepFreeze, isSameValue } from '../../../../lib/client/values/frozen.ts'

describe('deepFreeze', () => {
  it('protects everything that data consist of, also below what was frozen before', () => {
    const inner = { list: [{ a: 1 }], map: new Map([['k', { b: 1 }]]), set: new Set([1]), at: new Date(0) }
    const value = deepFreeze(Object.freeze({ inner }))
    const changes: (() => unknown)[] = [
      () => inner.list.push({ a: 2 }),
      () => (inner.list[0]!.a = 2),
      () => inner.map.set('k', { b: 2 }),
      () => (inner.map.get('k')!.b = 2),
      () => inner.map.delete('k'),
      () => inner.set.add(2),
      () => inner.at.setTime(1),
      () => inner.at.setUTCFullYear(2000),
    ]
    for (const change of changes) expect(change, String(change)).to.throw(TypeError)
    expect(value).to.deep.equal({ inner: { list: [{ a: 1 }], map: inner.map, set: inner.set, at: new Date(0) } })
    expect(() => deepFreeze(value)).not.to.throw()
  })

  it('leaves instances of classes and bytes as they are', () => {
    class Pool {
      size = 1
    }
    const value = deepFreeze({ pool: new Pool(), bytes: new Uint8Array(2), url: new URL('http://127.0.0.1/') })
    value.pool.size = 2
    value.bytes[0] = 1
    value.url.port = '81'
    expect(value.pool.size).to.equal(2)
  })

  it('takes any depth, and cycles', () => {
    const depth = 200_000
    const value = JSON.parse('['.repeat(depth) + ']'.repeat(depth)) as unknown[]
    expect(Object.isFrozen(deepFreeze(value)[0])).to.equal(true)
    const circle: { self?: unknown } = {}
    circle.self = circle
    expect(deepFreeze(circle).self).to.equal(circle)
  })
})

describe('isSameValue', () => {
  const cycle = () => {
    const list: unknown[] = []
    list.push(list)
    return list
  }
  const view = (byte: number) => new DataView(Uint8Array.of(byte).buffer)
  for (const [name, a, b] of [
    ['a list and a set of its items', [1], new Set([1])],
    ['a list and a longer one', [1], [1, 2]],
    ['two cycles, which it cannot compare', cycle(), cycle()],
    ['two views that cannot be iterated', view(1), view(2)],
  ] as const)
    it(`is false for ${name}`, () => expect([isSameValue(a, b), isSameValue(b, a)]).to.deep.equal([false, false]))
})
