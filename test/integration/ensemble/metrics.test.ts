/** `peer.metrics()` on real peers. Counts are lower bounds where a loaded machine may add an election. */
import { expect } from 'chai'
import { type Metric, type Metrics, Peer, text } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { causesIn, figure, metricsWhen, times } from '../../support/peers/metric-samples.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { TappedStorage } from '../../support/peers/tapped-storage.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { TestEnsemble } from '../../support/test-ensemble.ts'
import { word } from '../../support/zookeeper/wire-client.ts'

const stagesOf = (metrics: Metrics, operation: string) =>
  metrics.vivarium_station_duration_seconds.samples
    .filter(({ labels, count }) => labels.operation === operation && count > 0)
    .map(({ labels }) => labels.station)

for (const thread of [false, true])
  describe(`the metrics of a lone peer${thread ? ' in a thread' : ''}`, function () {
    this.timeout(120_000)
    let dataDir: string
    let peer: Peer

    before(async () => {
      dataDir = testFolder()
      const clientPort = { port: 0, fourLetterWords: ['mntr'] }
      peer = await Peer.open({ id: 1, dataDir, thread, clientPort, checkpointLogBytes: 1024 })
    })
    after(async () => {
      await peer.close()
    })

    it('count requests, errors, watches and sessions, and agree with mntr', async () => {
      await using zk = await peer.client({ codec: text })
      await zk.create('/a', 'x', { ephemeral: true })
      await zk.create('/a').catch(() => {})
      const seen = new Promise<void>(resolve => zk.data$('/a').subscribe({ next: () => resolve(), error() {} }))
      await seen
      await zk.set('/a', 'x'.repeat(2000))
      const metrics = await metricsWhen(peer, all => times(all, 'zk_snapshottime')!.count > 0)
      expect(figure(metrics, 'vivarium_requests_total', { operation: 'create' })).to.equal(2)
      expect(figure(metrics, 'vivarium_request_errors_total', { code: 'NODE_EXISTS' })).to.equal(1)
      expect(figure(metrics, 'vivarium_watch_events_total')).to.equal(1)
      expect(figure(metrics, 'vivarium_sessions_opened_total')).to.equal(1)
      expect(stagesOf(metrics, 'create')).to.have.members(['queue', 'log', 'quorum', 'apply'])
      expect(JSON.parse(JSON.stringify(metrics))).to.deep.equal(metrics)
      const labels = Object.values<Metric>(metrics).flatMap(({ samples }) =>
        samples.flatMap(each => Object.keys(each.labels)),
      )
      for (const name of new Set(labels)) {
        const { message } = await refused(() => peer.metrics({ labels: { [name]: 'x' } }), 'BAD_OPTIONS')
        expect(message).to.include("is one of vivarium's own")
      }

      const mntr = await word(peer.clientPort!.port, 'mntr', 60_000)
      for (const name of [
        'zk_znode_count',
        'zk_ephemerals_count',
        'zk_approximate_data_size',
        'zk_global_sessions',
      ] as const)
        expect(mntr).to.include(`${name}\t${figure(metrics, name)}\n`)
    })

    it('count a synchronous look-up', async () => {
      await using zk = await peer.client()
      const reads = async () =>
        figure(await peer.metrics(), 'vivarium_requests_total', { operation: 'getChildren' }) ?? 0
      const before = await reads()
      for (let read = 0; read < 30; read++) await zk.getChildren('/')
      expect((await reads()) - before).to.equal(30)
    })

    it('count a lost lease, and none that was released', async () => {
      await using zk = await peer.client()
      await (await new Lock(zk, '/lock').acquire()).release()
      const lease = await new Lock(zk, '/lock').acquire()
      await zk.delete(lease.path)
      await lease.lost
      const lost = (await peer.metrics()).vivarium_leases_lost_total.samples.filter(({ value }) => value > 0)
      expect(lost).to.deep.equal([{ labels: { reason: 'deleted' }, value: 1 }])
    })

    it('show the disk, and the event loop and garbage collection of each thread', async () => {
      const threads = thread ? ['application', 'peer'] : ['application']
      const metrics = await metricsWhen(peer, all => {
        Array.from({ length: 100_000 }, () => ({}))
        const delays = threads.map(name => times(all, 'vivarium_event_loop_delay_seconds', { thread: name })?.count)
        const pauses = times(all, 'vivarium_gc_duration_seconds', { kind: 'minor' })?.count
        return [...delays, pauses, figure(all, 'vivarium_disk_used_bytes', { part: 'log' })].every(Boolean)
      })
      expect(metrics.vivarium_heap_used_bytes.samples.map(({ labels }) => labels.thread)).to.deep.equal(threads)
      expect(figure(metrics, 'vivarium_disk_free_bytes')).to.be.above(0)
    })

    it('contain only status and health after closing', async () => {
      const during = peer.metrics()
      await peer.close()
      await during
      const metrics = await peer.metrics()
      expect(causesIn(metrics)).to.include('not-running')
      expect([metrics.zk_znode_count.samples, metrics.vivarium_heap_used_bytes.samples]).to.deep.equal([[], []])
    })
  })

describe('the metrics of a peer', function () {
  this.timeout(120_000)

  it('O1: name the cause when it has failed', async () => {
    let isFull = false
    const storage = new TappedStorage(memoryStorage(), () => {
      if (isFull) throw new Error('ENOSPC: no space left on device')
    })
    await using peer = await Peer.open({ id: 1, storage })
    const zk = await peer.client()
    isFull = true
    await zk.create('/a').catch(() => {})
    const metrics = await peer.metrics()
    expect([causesIn(metrics)[0], figure(metrics, 'vivarium_healthy')]).to.deep.equal(['disk-full', 0])
  })

  it('are returned while the disk hangs', async () => {
    const store = memoryStorage()
    await using peer = await Peer.open({
      id: 1,
      storage: Object.assign(store, { sizes: () => new Promise<never>(() => {}) }),
    })
    const metrics = await peer.metrics()
    expect([metrics.vivarium_disk_used_bytes.samples, figure(metrics, 'zk_quorum_size')]).to.deep.equal([[], 1])
  })

  it('are only gauges with metrics: false', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:', metrics: false })
    await (await peer.client()).create('/a')
    const metrics = await peer.metrics()
    expect([metrics.vivarium_requests_total.samples, figure(metrics, 'zk_global_sessions')]).to.deep.equal([[], 1])
    expect(await peer.metrics({ format: 'xml' } as never).catch(({ code }) => code)).to.equal('BAD_OPTIONS')
  })

  it('count a snapshot at the leader that sends it, and at the member that receives it', async () => {
    const ensemble = await TestEnsemble.make('memory', 3)
    const options = { tickMs: 1000, syncLimitTicks: 60, slowLeaderMs: 0, dataDir: ':memory:' }
    const kept = { ...options, checkpointLogBytes: 1024, logBytesKept: 0, logEntriesKept: 0 }
    try {
      await ensemble.openAll(kept)
      const [leader, late] = [ensemble.peers.get(ensemble.leader)!, ensemble.followers[0]!]
      await ensemble.close(late)
      const zk = await leader.client()
      while (times(await leader.metrics(), 'zk_snapshottime')!.count < 3) await zk.set('/', new Uint8Array(2000))
      const taker = await ensemble.open(late, kept)
      await metricsWhen(taker, all => figure(all, 'vivarium_synchronizations_total', { method: 'snapshot' })! > 0)
      expect(figure(await leader.metrics(), 'zk_snap_count')).to.be.above(0)
    } finally {
      await ensemble.end()
    }
  })

  it('show the stages on every member, a failover and an expired session', async () => {
    const ensemble = await TestEnsemble.make('memory', 3)
    const options = { tickMs: 1000, syncLimitTicks: 60, slowLeaderMs: 0, sessionTimeoutMinMs: 100 }
    try {
      await ensemble.openAll(options)
      const [leader, [asked, other]] = [ensemble.leader, ensemble.followers]
      const peer = (id = 0) => ensemble.peers.get(id)!
      await (await peer(asked).client()).create('/a')
      await metricsWhen(peer(asked), all => stagesOf(all, 'create').length === 4)
      const elsewhere = await metricsWhen(peer(other), all => stagesOf(all, 'create').length > 0)
      expect([stagesOf(elsewhere, 'create'), elsewhere.zk_learners.samples]).to.deep.equal([['log'], []])
      const led = await metricsWhen(peer(leader), all => figure(all, 'vivarium_member_lag_transactions') === 0)
      expect(figure(led, 'zk_synced_followers')).to.equal(2)
      expect(figure(led, 'zk_diff_count')! + figure(led, 'zk_snap_count')!).to.be.at.least(2)

      await peer(leader).client({ sessionTimeoutMs: 1500 })
      await ensemble.cut(leader)
      const isExpired = (all: Metrics) => figure(all, 'vivarium_sessions_ended_total', { reason: 'expired' })! > 0
      await metricsWhen(peer(asked), isExpired)
      const after = await metricsWhen(peer(asked), all => times(all, 'vivarium_election_duration_seconds')!.count > 1)
      expect(figure(after, 'vivarium_elections_total')).to.be.above(1)
      expect(figure(after, 'vivarium_member_connected', { member: String(leader) })).to.equal(0)
    } finally {
      await ensemble.end()
    }
  })
})
