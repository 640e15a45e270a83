/** States and events, while the ensemble works. sessions.ts has them under faults. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type Client, iterate, op, text } from '../../../../lib/index.ts'
import { record, upTo } from '../../../support/peers/observations.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

export const streamsSuite = suite('Client, streams', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  it('data$, exists$: follow a znode from before its creation until after its deletion', async () => {
    const [data, exists] = [record(zk.data$('/a')), record(zk.exists$('/a'))]
    const steps = [
      () => other.sync(),
      () => other.create('/a', '0'),
      () => other.set('/a', '1'),
      () => other.delete('/a'),
    ]
    for (const [index, step] of steps.entries()) {
      await step()
      await bench.until(() => data.values.length > index && exists.values.length > index)
    }
    expect(data.values.map(({ value }) => value)).to.deep.equal([undefined, '0', '1', undefined])
    expect(exists.values.map(({ exists, stat }) => exists && stat.version)).to.deep.equal([false, 0, 1, false])
    expect(data.values.some(({ stale }) => stale)).to.equal(false)
  })

  it('data$: is monotonic, and ends a burst with its last state', async () => {
    await zk.create('/a', '0')
    const { values } = record(zk.data$('/a'))
    await Promise.all(upTo(100).map(n => other.set('/a', `${n}`)))
    await bench.until(() => values.at(-1)?.value === '100')
    const seen = values.map(({ value }) => Number(value))
    expect(seen).to.deep.equal([...new Set(seen)].sort((a, b) => a - b))
  })

  it('data$: gives a later subscriber nothing older than the last write of its client', async () => {
    record(zk.data$('/a'))
    for (const n of upTo(10)) {
      await zk.set('/a', `${n}`, { upsert: true })
      expect((await bench.run(firstValueFrom(zk.data$('/a')))).value).to.equal(`${n}`)
    }
  })

  it('children$: follows the sorted names, also when the parent is replaced', async () => {
    const { values } = record(zk.children$('/t'))
    await bench.until(() => values[0]?.exists === false)
    await other.multi([op.create('/t'), op.create('/t/b'), op.create('/t/a')])
    await bench.until(() => values.at(-1)!.children.join() === 'a,b')
    await other.delete('/t', { recursive: true })
    await other.create('/t/c', 'x', { parents: true })
    await bench.until(() => values.at(-1)!.children.join() === 'c')
  })

  it('subtree$: follows every level, and no neighbour', async () => {
    await zk.create('/t/a/b', '1', { parents: true })
    const { values } = record(zk.subtree$('/t'))
    const shown = () => [...(values.at(-1)?.znodes ?? [])].map(([path, { value = '' }]) => `${path}=${value}`).sort()
    await bench.until(() => shown().join() === '/t/a/b=1,/t/a=,/t=')
    await other.multi([op.create('/tt'), op.delete('/t/a/b'), op.set('/t/a', '2'), op.create('/t/c', '3')])
    await bench.until(() => shown().join() === '/t/a=2,/t/c=3,/t=')
    await other.delete('/t', { recursive: true })
    await bench.until(() => shown().length === 0)
  })

  it('events$: has each event of a znode, or of a subtree', async () => {
    const [own, all] = [record(zk.events$('/t')), record(zk.events$('/t', { recursive: true }))]
    await bench.settle()
    await other.create('/t/a', 'x', { parents: true })
    const { mzxid } = await other.set('/t', 'x')
    await other.delete('/t', { recursive: true })
    await bench.settle()
    const types = own.values.map(({ type }) => type)
    expect(types).to.deep.equal(['created', 'childrenChanged', 'dataChanged', 'childrenChanged', 'deleted'])
    const events = all.values.map(({ type, path }) => `${type} ${path}`)
    expect(events).to.deep.equal(['created /t', 'created /t/a', 'dataChanged /t', 'deleted /t/a', 'deleted /t'])
    expect(all.values[2]!.zxid).to.equal(expected('eventZxid', bench) ? mzxid : undefined)
  })

  for (const leaving of ['children', 'subtree'] as const)
    it(`children$, subtree$: share a path, and one continues when ${leaving}$ ends`, async () => {
      await zk.create('/t')
      const streams = { children: record(zk.children$('/t')), subtree: record(zk.subtree$('/t')) }
      const sizes = () => [streams.children.values.at(-1)?.children.length, streams.subtree.values.at(-1)?.znodes.size]
      await bench.settle()
      await other.create('/t/a/b', 'x', { parents: true })
      await bench.settle()
      expect(sizes()).to.deep.equal([1, 3])
      streams[leaving].stop()
      await bench.settle()
      await other.create('/t/c/d', 'x', { parents: true })
      await bench.settle()
      expect(sizes()).to.deep.equal(leaving === 'children' ? [1, 5] : [2, 3])
    })

  it('can be read with for await', async () => {
    await zk.create('/a', '')
    const grow = async () => {
      for await (const { value } of iterate(zk.data$('/a'))) {
        if (value === 'xxx') break
        await other.set('/a', `${value}x`)
      }
    }
    await bench.run(grow())
    expect((await zk.exists('/a'))?.version).to.equal(3)
  })
})
