import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics'
import { expect } from 'chai'
import { Peer } from '../../../../lib/index.js'
import { bridgeMetrics } from '../../../../lib/monitoring/opentelemetry/index.js'

class Reader extends MetricReader {
  protected async onShutdown(): Promise<void> {}
  protected async onForceFlush(): Promise<void> {}

  async points() {
    const { resourceMetrics, errors } = await this.collect()
    expect(errors).to.deep.equal([])
    const metrics = resourceMetrics.scopeMetrics.flatMap(({ metrics }) => metrics)
    return new Map(metrics.map(({ descriptor, dataPoints }) => [descriptor.name, dataPoints]))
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
    expect(steady(points.keys())).to.have.members(steady(names))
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

  it('refuses bad input', () => {
    expect(() => bridgeMetrics(undefined as never)).to.throw('BAD_ARGUMENTS')
    for (const options of [null, { meterProvider: {} }, { meter: {} }, { labels: { le: '' } }])
      expect(() => bridgeMetrics(peer, options as never)).to.throw('BAD_OPTIONS')
  })
})
