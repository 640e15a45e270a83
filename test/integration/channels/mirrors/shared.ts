/** Shared values and maps beside other processes. */
import { expect } from 'chai'
import { op, sharedMap, sharedValue } from '../../../../lib/index.ts'
import { Lock, Semaphore } from '../../../../lib/recipes/index.ts'
import { record, upTo } from '../../../support/peers/observations.ts'
import { rejectionOf } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

export const sharedSuite = suite('shared values and maps', ({ bench, it, simulated }) => {
  const clients = () => Promise.all([1, 2, 3].map(id => bench.client(id)))

  it('C29: updates are atomic, share writes, and are current for their caller', async () => {
    const zks = await clients()
    const counts = await Promise.all(zks.map(zk => sharedValue(zk, '/deep/count', { initial: 0 })))
    expect(await zks[0]!.exists('/deep'), 'opening writes nothing').to.equal(undefined)
    const add = async (n: number) => {
      const result = await counts[n % 3]!.update(count => count + 1)
      expect(counts[n % 3]!.value).to.be.at.least(result)
      return result
    }
    expect(await Promise.all(upTo(90).map(add))).to.have.members(upTo(90))
    expect((await zks[0]!.exists('/deep/count', { fresh: true }))?.version).to.equal(2)
  })

  it('C29: calls on a key keep their order, also through two objects', async () => {
    const zk = await bench.client(2)
    const [one, two] = [await sharedMap<number>(zk, '/a/m'), await sharedMap<number>(zk.chroot('/a'), '/m')]
    const calls = [one.set('a', 1), two.delete('a'), one.delete('a'), two.set('a', 5), one.update('a', n => n! * 2)]
    expect(await Promise.all(calls)).to.deep.equal([undefined, true, false, undefined, 10])
    expect([...one, ...two].join()).to.equal('a,10,a,10')
  })

  for (const kind of ['lock', 'semaphore'])
    it(`C30: are current inside a ${kind}`, async () => {
      const add = async (id: number) => {
        const zk = await bench.client(id)
        const map = await sharedMap<number>(zk, '/m')
        const lock = kind === 'lock' ? new Lock(zk, '/lock') : new Semaphore(zk, '/lock', { permits: 1 })
        const sizes: number[] = []
        for (const n of upTo(8))
          await lock.run(async () => {
            sizes.push(map.size + 1)
            // The release follows this write at once.
            void zk.create(`/m/${id}-${n}`, Buffer.from('1'))
          })
        return sizes
      }
      await (await bench.client(1)).create('/m')
      expect((await bench.run(Promise.all([1, 2, 3].map(add)))).flat()).to.have.members(upTo(24))
    })

  simulated('C30: are current inside a lock that was free, and after a delete of a missing key', async () => {
    const zk = await bench.client(2)
    const map = await sharedMap<number>(zk, '/m')
    await map.set('a', 0)
    const other = await bench.client(2)
    for (const n of upTo(20)) {
      const written = other.set('/m/a', Buffer.from(`${n}`))
      const [fence, read] = await new Lock(zk, `/lock-${n}`).run(async ({ fence }) => [fence, map.get('a')] as const)
      if ((await written).mzxid < fence) expect(read).to.equal(n)
      void other.delete('/m/a', { ifExists: true })
      await bench.advance(n / 10)
      await map.delete('a')
      expect(map.has('a')).to.equal(false)
      await other.set('/m/a', Buffer.from('0'), { upsert: true })
    }
  })

  it('work in a transaction, also for first keys, and emit it whole', async () => {
    const book = async (id: number) => {
      const zk = await bench.client(id)
      const stock = await sharedValue(zk, '/depot/stock', { initial: 2 })
      const orders = await sharedMap<number>(zk, '/shop/orders')
      const changes = record(orders.changes$)
      const item = await zk.transact(async view => {
        if ((await stock.in(view).get()) === 0) return 'none'
        const left = await stock.in(view).update(left => left - 1)
        orders.in(view).set(`${id}`, left)
        orders.in(view).set(`copy/${id}`, left)
        return orders.in(view).get(`${id}`)
      })
      await bench.until(() => orders.size === 4)
      expect(changes.values.filter(({ size }) => size % 2 === 1)).to.deep.equal([])
      return item
    }
    expect(await Promise.all([1, 2, 3].map(book))).to.have.members([1, 0, 'none'])
  })

  it('a closing client sends the calls that wait, and takes no more', async () => {
    const [zk, other] = await clients()
    const map = await sharedMap<number>(zk!, '/m')
    const calls = Promise.all(upTo(6).map(n => map.update(`${n % 2}`, (sum = 0) => sum + n)))
    const closed = zk!.close()
    expect((await rejectionOf(map.set('late', 1))).code).to.equal('CLOSED')
    await Promise.all([closed, calls])
    await other!.sync()
    expect((await sharedMap(other!, '/m')).toJSON()).to.deep.equal({ 0: 12, 1: 9 })
  })

  it('C31: expired entries are missing, and their znodes are deleted', async () => {
    const zk = await bench.client(2)
    // So many entries are swept within seconds.
    const entries = upTo(500).map(n => op.create(`/a/m/${n}`, Buffer.from('1')))
    await zk.multi([op.create('/a'), op.create('/a/m'), ...entries])
    const all = await sharedMap(zk, '/a/m')
    const map = await sharedMap(zk.chroot('/a'), '/m', { ttl: 1 })
    await bench.until(() => map.size === 0)
    expect(await map.delete('1')).to.equal(false)
    await bench.until(() => all.size === 0)
  })

  simulated('C31: a job of four seconds deletes the expired entries of earlier ones', async () => {
    const zk = await bench.client(2)
    await zk.multi([op.create('/m'), ...upTo(600).map(n => op.create(`/m/${n}`, Buffer.from('1')))])
    await bench.advance(2000)
    const map = await sharedMap(zk, '/m', { ttl: 1000 })
    await bench.advance(4000)
    await map.close()
    expect(await zk.getChildren('/m')).to.have.length(0)
  })

  simulated('C31: an expiry is reported once, also in an outage', async () => {
    const zk = await bench.client(2, { onExpiry: 'renew', sessionTimeoutMs: 30_000 })
    const map = await sharedMap<number>(zk, '/m', { ttl: 5000 })
    await map.set('a', 1)
    const [ofKey, ofAll] = [record(map.value$('a')), record(map.changes$)]
    const seen = () => [map.size, ofKey.values, ofAll.values.map(Object.fromEntries)]
    const expected = [0, [1, undefined], [{ a: 1 }, { a: undefined }]]
    bench.cut(2)
    await bench.advance(6000)
    expect(seen()).to.deep.equal(expected)
    bench.heal()
    await bench.advance(60_000)
    expect([seen(), await zk.getChildren('/m')]).to.deep.equal([expected, []])
  })

  simulated('read in an outage, and end each write at its own limit', async () => {
    const zk = await bench.client(2, { onExpiry: 'renew', sessionTimeoutMs: 30_000 })
    const price = await sharedValue(zk, '/price', { initial: 0 })
    await price.set(7)
    bench.cut(2)
    await bench.until(() => price.state === 'stale')
    const began = bench.clock.now()
    const waiting = rejectionOf(price.set(9, { timeout: 600_000 }))
    const late = await rejectionOf(price.set(8, { timeout: 500 }))
    expect([late.code, late.outcome, price.value]).to.deep.equal(['CONNECTION_LOSS', 'not-applied', 7])
    expect(bench.clock.now() - began).to.be.closeTo(500, 5)
    const behind = rejectionOf(price.set(10, { timeout: 600_000 }))
    await bench.advance(60_000)
    bench.heal()
    expect([(await waiting).code, (await behind).code]).to.deep.equal(['SESSION_EXPIRED', 'SESSION_EXPIRED'])
    expect(await price.update(n => n + 1)).to.equal(8)
  })
})
