/** A bus of `start()` with many subjects or subscribers, and beside instances that it cannot reach. On real time. */
import { expect } from 'chai'
import { start } from '../../../lib/index.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { figure } from '../../support/peers/metric-samples.ts'
import { upTo } from '../../support/peers/observations.ts'
import { until } from '../../support/until.ts'

const started = (env = {}) => start({ env: { VIVARIUM_LOG_LEVEL: 'error', ...env }, sessionTimeoutMs: 40_000 })

describe('a bus at full size', function () {
  this.timeout(180_000)

  it('has no gap in 100,000 subjects when they begin, or when an instance joins and publishes', async () => {
    await using zk = await started()
    await using bus = await Bus.open(zk, '/bus')
    await using earlier = await Bus.open(zk, '/bus')
    await earlier.publish('any', 0)
    const seen = { start: 0, message: 0, gap: 0 }
    for (const user of upTo(100_000)) bus.messages$(`user:${user}`).subscribe(({ type }) => seen[type]++)
    await until('all have started', () => seen.start === 100_000, 90_000)
    await using later = await Bus.open(zk, '/bus')
    for (const sender of [later, earlier]) await sender.publish('user:99999', 1)
    await until('the messages', () => seen.message + seen.gap >= 2, 90_000)
    expect(seen).to.include({ message: 2, gap: 0 })
  })

  it('lets 20,000 subscribers of one subject come and go in linear time', async () => {
    await using zk = await started()
    await using bus = await Bus.open(zk, '/bus')
    const before = process.cpuUsage()
    for (const subscription of upTo(20_000).map(() => bus.messages$('news').subscribe())) subscription.unsubscribe()
    const cpuMs = process.cpuUsage(before).user / 1000
    console.log(`      ${cpuMs.toFixed()} ms of CPU`)
    expect(cpuMs).to.be.below(2000)
  })

  it('shows an unreachable instance at a member and at a remote client', async () => {
    const [port] = await freePorts(1)
    await using member = await started({ VIVARIUM_CLIENT_PORT: `${port}` })
    await using remote = await started({ VIVARIUM_CONNECT: `127.0.0.1:${port}` })
    for (const zk of [member, remote]) await Bus.open(zk, '/bus', { listen: false })
    for (const zk of [member, remote]) {
      await until('the cause', () => zk.health().causes.some(({ code }) => code === 'bus-unreachable'), 30_000)
      expect(figure(await zk.metrics(), 'vivarium_bus_instances', { kind: 'unreachable' })).to.equal(1)
    }
  })
})
