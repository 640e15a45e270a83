import { DataPointType, MeterProvider, type MetricData, MetricReader } from '@opentelemetry/sdk-metrics'
import { expect } from 'chai'
import { catalog, type MetricName } from '../../../../lib/host/metrics/catalog.ts'
import { Peer } from '../../../../lib/index.ts'
import { bridgeMetrics } from '../../../../lib/monitoring/opentelemetry/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

/** The name after an exporter to Prometheus. */
function exportedName(metric: MetricData): string {
  const { name } = metric.descriptor
  const isCounter = metric.dataPointType === DataPointType.SUM && metric.isMonotonic
  return isCounter && !name.endsWith('_total') ? `${name}_total` : name
}

class Reader extends MetricReader {
  protected async onShutdown(): Promise<void> {}
  protected async onForceFlush(): Promise<void> {}

  async points() {
    const { resourceMetrics, errors } = await this.collect()
    expect(errors).to.deep.equal([])
    const metrics = resourceMetrics.scopeMetrics.flatMap(({ metrics }) => metrics)
    return new Map(metrics.map(metric => [exportedName(metric), metric.dataPoints]))
  }

  async values(...names: string[]) {
    const points = await this.points()
    return names.map(name => points.get(name)?.map(({ value }) => value))
  }
}

describe('bridgeMetrics', () => {
  let reader: Reader
  let meterProvider: MeterProvider
  let peer: Peer

  beforeEach(async () => {
    reader = new Reader()
    meterProvider = new MeterProvider({ readers: [reader] })
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
  })
  afterEach(() => Promise.all([meterProvider.shutdown(), peer.close()]))

  it('reports the series that Prometheus gets', async () => {
    bridgeMetrics(peer, { meterProvider })
    const zk = await peer.client()
    await zk.create('/a')
    const points = await reader.points()
    const lines = (await peer.metrics({ format: 'prometheus' })).trim().split('\n')
    const names = new Set(lines.filter(line => !line.startsWith('#')).map(line => /^\w+/.exec(line)![0]))
    // A loaded machine may give the figures of files too late for one of the two.
    const steady = (all: Iterable<string>) => [...all].filter(name => !/descriptor|disk_used/.test(name))
    const counters = [...names].filter(name => name.startsWith('zk_') && catalog[name as MetricName]?.[0] === 'counter')
    expect(counters).to.include('zk_packets_received')
    expect(steady(points.keys())).to.have.members(steady([...names, ...counters.map(name => `${name}_total`)]))
    const created = points.get('vivarium_request_duration_seconds_bucket')!
    const all = created.find(({ attributes: { operation, le } }) => operation === 'create' && le === '+Inf')
    expect(all?.value).to.equal(1)
  })

  it('keeps two peers apart by their labels, and stops collecting from one', async () => {
    let reads = 0
    const metrics = (options: object) => peer.metrics(options).finally(() => reads++)
    const stop = bridgeMetrics({ metrics } as never, { meterProvider, labels: { peer: 'a' } })
    bridgeMetrics(peer, { meterProvider, labels: { peer: 'b' } })
    const points = (await reader.points()).get('zk_znode_count')!
    expect(points.map(({ attributes: { peer } }) => peer)).to.have.members(['a', 'b'])
    stop()
    await reader.points()
    expect(reads).to.equal(1)
  })

  it('reports no followers of a former leader', async () => {
    await using ensemble = await openEnsemble(3)
    await ensemble.until(() => ensemble.leader() !== undefined)
    await ensemble.advance(5000)
    const leader = ensemble.peers.get(ensemble.leader()!)!
    bridgeMetrics(leader, { meterProvider })
    const values = () => ensemble.run(reader.values('zk_synced_followers', 'vivarium_member_lag_transactions'))
    expect(await values()).to.deep.equal([[2], [0, 0]])
    ensemble.partition([[leader.id], [1, 2, 3].filter(id => id !== leader.id)])
    await ensemble.until(() => leader.status.role !== 'leading')
    for (const _ of [1, 2]) expect(await values()).to.deep.equal([[Number.NaN], [Number.NaN, Number.NaN]])
  })

  it('ends the gauges of a closed peer and of a stopped bridge, and keeps the counters', async () => {
    const values = () => reader.values('zk_znode_count', 'vivarium_healthy', 'vivarium_info', 'zk_looking_count')
    const stop = bridgeMetrics(peer, { meterProvider })
    await peer.serving()
    const [, , , elections] = await values()
    await peer.close()
    expect(await values()).to.deep.equal([[Number.NaN], [0], [1], elections])
    stop()
    expect(await values()).to.deep.equal([[Number.NaN], [Number.NaN], [0], elections])
  })

  it('reports the values of a bridge that replaces a stopped one', async () => {
    await peer.serving()
    const stop = bridgeMetrics(peer, { meterProvider })
    await reader.points()
    stop()
    bridgeMetrics(peer, { meterProvider })
    for (const _ of [1, 2]) expect(await reader.values('vivarium_healthy')).to.deep.equal([[1]])
  })

  it('refuses bad input', () => {
    expect(() => bridgeMetrics(undefined as never)).to.throw('BAD_ARGUMENTS')
    for (const options of [null, { meterProvider: {} }, { meter: {} }, { labels: { le: '' } }])
      expect(() => bridgeMetrics(peer, options as never)).to.throw('BAD_OPTIONS')
  })
})
