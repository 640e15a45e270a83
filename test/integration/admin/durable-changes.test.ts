/** The admin page and the command say whether the store has their change, and name it if it does not answer. */
import { expect } from 'chai'
import { durable, Peer } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, later, openPeers, serve, serversOf } from '../../support/peers/admin-site.ts'
import { eventually } from '../../support/until.ts'

describe("an operator's change", function () {
  this.timeout(60_000)
  after(cleanUp)

  it('has no warning in memory without a store, where durable() rejects', async () => {
    const peer = (await openPeers(1))[0]!
    expect(await durable(await peer.client()).catch(({ code }) => code)).to.equal('UNIMPLEMENTED')
    expect(JSON.parse((await (await serve(peer)).change('create', { path: '/a' })).text)).to.deep.equal({ path: '/a' })
  })

  let isDown = false

  async function openWithStore(): Promise<Peer> {
    isDown = false
    const real = new MemoryStore().open()
    const store: Store = {
      ...real,
      write: (...given) => (isDown ? Promise.reject(new Error('down')) : real.write(...given)),
    }
    const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this test' })
    const clientPort = { host: '127.0.0.1', port: 0 }
    const peer = await Peer.open({ store, transport, clientPort, dataDir: ':memory:', bootstrap: 'single' })
    // A stop during the outage says that the store lacks the last writes.
    later(() => peer.close().catch(({ code }) => expect(code).to.equal('STORAGE_FAILED')))
    later(() => (isDown = false))
    return peer
  }

  it('has no warning if the store has it, and otherwise names the store', async () => {
    const peer = await openWithStore()
    const site = await serve(peer)
    const create = (path: string) =>
      Promise.all([
        site.change('create', { path: `${path}-by-page` }),
        vivarium(['create', `${path}-by-command`, '--server', serversOf([peer])]),
      ])
    const [stored, ended] = await create('/stored')
    expect([stored.text, ended.code, ended.stderr]).to.deep.equal(['{"path":"/stored-by-page"}', 0, ''])
    isDown = true
    const [page, command] = await create('/late')
    expect([page.status, command.code]).to.deep.equal([200, 76])
    for (const message of [page.text, command.stderr]) expect(message).to.include('the store has not confirmed')
  })

  it('ends a command with 76 if its pause is made, and its session ends before the store has that', async () => {
    const peer = await openWithStore()
    const queue = new Queue(await peer.client(), '/jobs')
    await queue.put(Buffer.of(1))
    isDown = true
    const pausing = vivarium(['queue', 'pause', '/jobs', '--timeout', '5000', '--server', serversOf([peer])])
    await eventually(async () => expect(await queue.isPaused()).to.equal(true))
    await Promise.allSettled([peer.close(), pausing])
    expect((await pausing).code).to.equal(76)
  })
})
