/** Links that are silent, broken or missing, on virtual time. */
import { expect } from 'chai'
import { figure } from '../../support/peers/metric-samples.ts'
import { BusBench } from './bus-bench.ts'

describe('Bus: links', () => {
  const bench = new BusBench()

  it('cause a gap every 5 s while they are silent, and none while they are idle', async () => {
    const { ensemble, one, two } = bench
    await two.bus.close()
    const cutOff = await bench.open(2, {}, { sessionTimeoutMs: 40_000 })
    const heard = await bench.listen(one)
    await ensemble.advance(20_000)
    expect(heard).to.deep.equal([])
    ensemble.pause(2)
    await ensemble.advance(12_000)
    expect(heard).to.deep.equal(['gap', 'gap'])
    ensemble.resume(2)
    await ensemble.advance(5000)
    heard.length = 0
    await cutOff.bus.publish('news', 'back')
    await ensemble.advance(10_000)
    expect(heard).to.deep.equal(['back'])
  })

  it('are a warning in health() while they are missing, and have metrics', async () => {
    const { ensemble, one, three } = bench
    const peer = ensemble.peers.get(1)!
    await bench.listen(await bench.open(1, { listen: false }))
    const other = await bench.open(2, { listen: false })
    await one.bus.serve('rooms', () => one.bus.publish('news', 1))
    await three.bus.request('rooms', 'a', 0)
    await ensemble.advance(6000)
    expect([peer.health().ok, ...peer.health().causes.map(({ code }) => code)]).to.deep.equal([true, 'bus-unreachable'])
    const metrics = await ensemble.run(peer.metrics())
    expect(metrics.vivarium_bus_instances.samples.map(({ value }) => value)).to.deep.equal([7, 1])
    for (const name of ['published', 'gaps', 'requests'] as const)
      expect(figure(metrics, `vivarium_bus_${name}_total`), name).to.equal(1)
    await other.bus.close()
    await ensemble.advance(100)
    expect(peer.health().causes).to.deep.equal([])
  })

  it('cause one gap for a crashed instance whose session ends within 2 s', async () => {
    const { ensemble, one, two } = bench
    await two.bus.publish('news', 0)
    const heard = await bench.listen(one)
    const name = (await one.zk.getChildren('/bus/instances')).find(each => each.endsWith('@2'))
    ensemble.kill(2)
    await ensemble.advance(500)
    await one.zk.delete(`/bus/instances/${name}`)
    await ensemble.advance(20_000)
    expect(heard).to.deep.equal(['gap'])
  })
})
