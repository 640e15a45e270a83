/** The unit examples/deploy/shop.service, with the commands of docs/operating/without-a-store.md. */
import { expect } from 'chai'
import type { StatusReport } from '../../../../lib/index.ts'
import { eventually } from '../../../support/until.ts'
import { disagreement } from '../verdict.ts'
import { type Host, hosts } from './host.ts'

const WITHIN_MS = 90_000
/** Half of the minute for which the unit waits for readiness. */
const RESTART_MS = 30_000

const ask = (host: Host, path: string, method = 'GET') =>
  host.run('curl', '--silent', '--fail-with-body', '--request', method, `http://127.0.0.1:8080${path}`)
const statusOf = async (host: Host): Promise<StatusReport> => JSON.parse(await ask(host, '/status'))

describe('shop.service under systemd', () => {
  const boot = hosts()

  it('keeps all orders through a first start, a restart host by host, a crash and SIGUSR2', async () => {
    const all = await boot('shop-1', 'shop-2', 'shop-3')
    const orders: string[] = []
    /** Each host takes an order, and then lists all. */
    const takeOrders = async (running: readonly Host[]) => {
      for (const host of running) {
        await ask(host, `/orders/o${orders.length}`, 'PUT')
        orders.push(`o${orders.length}`)
        expect(JSON.parse(await ask(host, '/orders'))).to.have.members(orders)
      }
    }
    /** Resolves with the leader. */
    const settled = () =>
      eventually(async () => {
        const states = await Promise.all(all.map(statusOf))
        expect(disagreement(states, all.length)).to.equal(undefined)
        return all[states.findIndex(({ role }) => role === 'leading')]!
      }, WITHIN_MS)

    await Promise.all(all.map(host => host.systemctl('start', 'shop')))
    await settled()
    await takeOrders(all)

    for (const host of all) {
      await host.systemctl('restart', 'shop')
      await ask(host, '/readyz')
      await takeOrders([host])
    }

    const leader = await settled()
    await leader.kill('SIGKILL')
    await eventually(async () => expect(await leader.show('NRestarts')).to.equal('1'), RESTART_MS)
    const retired = await settled()
    await takeOrders(all)

    await retired.kill('SIGUSR2')
    await eventually(async () => expect(await retired.show('ActiveState')).to.equal('inactive'), WITHIN_MS)
    expect(await retired.show('Result')).to.equal('success')
    const others = all.filter(host => host !== retired)
    for (const host of others)
      await eventually(async () => expect((await statusOf(host)).members).to.have.length(others.length), WITHIN_MS)
    await takeOrders(others)
  })

  it('restarts a service at once that crashes before it is ready', async () => {
    const [host] = (await boot('shop-1')) as [Host]
    await host.systemctl('start', '--no-block', 'shop')
    // Without the other hosts, it never gets ready.
    await eventually(async () => expect(await host.show('SubState')).to.equal('start-post'))
    await host.kill('SIGKILL')
    await eventually(async () => expect(await host.show('NRestarts')).to.equal('1'), RESTART_MS)
  })

  it('keeps a service running that has no majority after a minute', async () => {
    const [host] = (await boot('shop-1')) as [Host]
    await host.systemctl('start', 'shop')
    expect([await host.show('SubState'), await host.show('NRestarts')]).to.deep.equal(['running', '0'])
  })
})
