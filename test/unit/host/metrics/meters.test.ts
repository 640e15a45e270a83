import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.ts'
import { Meters } from '../../../../lib/host/metrics/meters.ts'
import { entriesAfter } from '../../../../lib/host/metrics/peer-readings.ts'
import { Histogram, histogram, metricsOf } from '../../../../lib/host/metrics/readings.ts'
import { RuntimeMeter } from '../../../../lib/host/metrics/runtime-meter.ts'
import { REFILL_MS, STRIDE } from '../../../../lib/host/metrics/sampler.ts'
import { TimedRead } from '../../../../lib/host/metrics/timed-read.ts'
import type { ClientId } from '../../../../lib/model/ids.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { figure, times } from '../../../support/peers/metric-samples.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const CLIENT = 1 as ClientId
const COMMIT = { kind: 'message', message: { kind: 'commit' } } as Input
const request = (cxid: number, kind = 'setData') =>
  ({ kind: 'request', client: CLIENT, cxid, request: { kind } }) as Extract<Input, { kind: 'request' }>
const proposal = (kind: string, cxid = 1) => ({ cxid, txn: { kind } }) as Proposal

describe('the meters of a peer', () => {
  let clock: VirtualClock
  let meters: Meters
  let clockReads: number
  const read = () => metricsOf(meters.read(), {})
  const stageMs = (station: string) => 1000 * times(read(), 'vivarium_station_duration_seconds', { station })!.sum
  const write = (cxid: number, ms: number): void => {
    const input = request(cxid)
    meters.requests.offered(input, true)
    meters.requests.stepping(input)
    clock.stall(ms)
    meters.requests.stepping(COMMIT)
    meters.requests.answered(CLIENT, cxid, undefined)
  }

  beforeEach(() => {
    clock = new VirtualClock()
    clockReads = 0
    meters = new Meters({
      now() {
        clockReads++
        return clock.now()
      },
    })
  })

  it('split the time of a write into queue, quorum and apply', () => {
    const input = request(1)
    meters.requests.offered(input, true)
    clock.stall(2)
    meters.requests.stepping(input)
    clock.stall(30)
    meters.requests.stepping(COMMIT)
    clock.stall(400)
    meters.requests.answered(CLIENT, 1, undefined)
    expect(['queue', 'quorum', 'apply'].map(stageMs)).to.deep.equal([2, 30, 400])
    expect(times(read(), 'vivarium_request_duration_seconds', { operation: 'setData' })?.sum).to.equal(0.432)
    expect(times(read(), 'zk_updatelatency')).to.include({ count: 1, sum: 432 })
    expect(times(read(), 'zk_readlatency')).to.include({ count: 0 })
  })

  it('record only the stage queue for a read and for a refused write', () => {
    const [refused, behindWrite] = [request(1), request(2, 'getData')]
    for (const input of [refused, behindWrite]) meters.requests.offered(input, true)
    meters.requests.stepping(COMMIT)
    meters.requests.stepping(refused)
    meters.requests.answered(CLIENT, 1, 'STORAGE_LOW')
    meters.requests.stepping(behindWrite)
    meters.requests.stepping(COMMIT)
    meters.requests.answered(CLIENT, 2, undefined)
    meters.requests.offered(request(3), false)
    const { vivarium_station_duration_seconds: stages, vivarium_request_errors_total: errors } = read()
    expect(stages.samples.map(({ labels }) => labels.station)).to.deep.equal(['queue', 'queue'])
    expect(errors.samples.map(({ labels }) => labels.code)).to.deep.equal(['STORAGE_LOW', 'OVERLOADED'])
  })

  it('count every request under load, time a few, and weight those', () => {
    for (let cxid = 1; cxid <= 100_000; cxid++) write(cxid, cxid % 4 === 0 ? 20 : 1)
    expect(figure(read(), 'vivarium_requests_total')).to.equal(100_000)
    expect(clockReads).to.be.below(4000)
    const { count, buckets } = times(read(), 'vivarium_request_duration_seconds')!
    expect(count).to.be.within(100_000 - STRIDE, 100_000)
    expect(buckets.find(({ le }) => le === 0.001)!.count / count).to.be.closeTo(0.75, 0.01)
  })

  it('time every request at 100 a second', () => {
    for (let cxid = 1; cxid <= 1000; cxid++) {
      meters.timeIs(clock.now(), false)
      write(cxid, REFILL_MS / 10)
    }
    expect(times(read(), 'zk_updatelatency')).to.include({ count: 1000, sum: 10_000 })
  })

  it('drop the request of a client that has detached', () => {
    const input = request(1)
    meters.requests.offered(input, true)
    meters.requests.stepping(input)
    meters.timeIs(120_001, false)
    clockReads = 0
    meters.requests.stepping(COMMIT)
    expect(clockReads).to.equal(0)
  })

  it('time an entry until its own group is durable, and count sessions', () => {
    meters.log.appending(1, [proposal('createSession')])
    meters.log.writing()
    clock.stall(1)
    meters.log.appending(2, [proposal('closeSession', 0)])
    clock.stall(4)
    meters.log.logged(1)
    meters.log.writing()
    clock.stall(7)
    meters.log.logged(2)
    const logSeconds = (operation: string) => times(read(), 'vivarium_station_duration_seconds', { operation })?.sum
    expect(['createSession', 'closeSession'].map(logSeconds)).to.deep.equal([0.005, 0.011])
    expect(times(read(), 'zk_fsynctime')).to.include({ count: 2, sum: 12 })
    const ended = (reason: string) => figure(read(), 'vivarium_sessions_ended_total', { reason })
    expect(['closed', 'expired'].map(ended)).to.deep.equal([0, 1])
  })

  it('time the loss of a leader as one outage, across a failed election', () => {
    const phases = [
      'discovery',
      'broadcast',
      'election',
      'discovery',
      'election',
      'synchronization',
      'broadcast',
    ] as const
    for (const phase of phases) {
      clock.stall(1000)
      meters.roles.statusChanged({ phase, role: phase === 'election' ? 'looking' : 'following' })
      if (phase === 'synchronization') meters.roles.receiving('snapshot')
    }
    expect(figure(read(), 'vivarium_elections_total')).to.equal(3)
    expect(times(read(), 'vivarium_election_duration_seconds')).to.include({ count: 2, sum: 2 + 4 })
    expect(times(read(), 'zk_election_time')).to.include({ count: 3, sum: 3000 })
    expect(times(read(), 'vivarium_synchronization_duration_seconds')).to.include({ count: 2, sum: 2 })
    expect(read().vivarium_synchronizations_total.samples.map(({ value }) => value)).to.deep.equal([1, 0, 1])
  })

  it('count an election that ends in the step in which it began', () => {
    meters.roles.receiving('snapshot')
    for (const phase of ['discovery', 'broadcast', 'discovery', 'broadcast'] as const)
      meters.roles.statusChanged({ phase, role: 'following' })
    expect(figure(read(), 'vivarium_elections_total')).to.equal(2)
    expect(read().vivarium_synchronizations_total.samples.map(({ value }) => value)).to.deep.equal([1, 0, 1])
  })
})

describe('parts of the metrics', () => {
  it('a bucket includes its bound, and all below it', () => {
    const durations = new Histogram()
    for (const ms of [0, 0.1, 0.11, 1e6]) durations.observe(ms)
    const [sample] = metricsOf([histogram('vivarium_gc_duration_seconds', durations)], {}).vivarium_gc_duration_seconds
      .samples
    expect([sample!.buckets[0], sample!.buckets.at(-1), sample!.count]).to.deep.equal([
      { le: 0.0001, count: 2 },
      { le: 60, count: 3 },
      4,
    ])
  })

  it('the lag of a follower is counted across epochs', () => {
    const ranges = [
      { epoch: 1, first: 5, last: 10 },
      { epoch: 3, first: 1, last: 4 },
    ]
    const acked = [zxid(0, 0), zxid(1, 8), zxid(2, 99), zxid(3, 4), zxid(3, 9)]
    expect(acked.map(each => entriesAfter(each, { ranges }))).to.deep.equal([10, 6, 4, 0, 0])
  })

  it('a source that hangs is read once, and each caller times out', async () => {
    const clock = new VirtualClock()
    const asked: ((answer: string) => void)[] = []
    const source = new TimedRead(clock, 500, () => new Promise<string>(resolve => asked.push(resolve)))
    const early = [source.read(), source.read()]
    await clock.advance(500)
    expect(await Promise.all(early)).to.deep.equal([undefined, undefined])
    const late = source.read()
    asked[0]!('at last')
    expect([await late, asked.length, clock.pending]).to.deep.equal(['at last', 1, 0])
  })

  it('the delay of the event loop is measured from the first reading until the stop', async () => {
    const clock = new VirtualClock()
    const meter = new RuntimeMeter(clock, 'application')
    const delays = () => times(metricsOf(meter.read(), {}), 'vivarium_event_loop_delay_seconds')
    expect(clock.pending).to.equal(0)
    delays()
    clock.stall(1050)
    await clock.advance(100)
    expect(delays()).to.include({ count: 3, sum: 1 })
    meter.stop()
    expect([delays(), clock.pending]).to.deep.equal([undefined, 0])
  })
})
