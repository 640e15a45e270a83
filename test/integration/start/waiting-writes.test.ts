/** A20 with real processes, files and sockets. simulation/fleet/store/stories/waiting-writes.ts has the whole table. */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import type * as Vivarium from '../../../lib/index.ts'
import { builtFile } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { refusal, startBucket } from '../../support/stores/bucket.ts'
import { expectNoLoss } from '../../support/stores/killed-writers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { WireClient } from '../../support/zookeeper/wire-client.ts'

const ENV = { VIVARIUM_SECRET: 'the secret of this fleet', VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_LOG_LEVEL: 'error' }
const [CONNECTION_LOSS, OPERATION_TIMEOUT] = [-4, -7]
const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]

const load = (): Promise<typeof Vivarium> => import(builtFile('lib', 'index.js'))

/** A file in the place of the folder makes every call to the store fail. */
function outage(folder: string): Disposable {
  renameSync(folder, `${folder}-away`)
  writeFileSync(folder, '')
  return {
    [Symbol.dispose]() {
      rmSync(folder)
      renameSync(`${folder}-away`, folder)
    },
  }
}

describe('writes that wait for the store', function () {
  this.timeout(120_000)

  it('A20: are all there after kill -9 of all instances, and no id repeats', () =>
    expectNoLoss({ VIVARIUM_STORE: pathToFileURL(join(testFolder(), 'store')).href }))

  it('A20: cost a ZooKeeper client no connection in an outage, and give it codes that every client knows', async () => {
    const [folder, [port]] = [join(testFolder(), 'store'), await freePorts(1)]
    const { start, connect } = await load()
    const env = { ...ENV, VIVARIUM_STORE: pathToFileURL(folder).href, VIVARIUM_CLIENT_PORT: `${port}` }
    await using zk = await start({ env: { ...env, VIVARIUM_DURABLE: '0' }, wait: true })
    await using fast = await connect(`127.0.0.1:${port}`, { durable: false })
    const client = await WireClient.connect(port!, { timeOut: 4000 })
    const create = (path: string, flags = 0) => client.call('create', { path, data: null, acl: OPEN, flags })
    expect((await create('/before')).err).to.equal(0)
    {
      using _ = outage(folder)
      const [held] = await Promise.all([create('/held'), client.ping()])
      const codes = [held, await create('/refused'), await create('/ephemeral', 1)].map(({ err }) => err)
      expect(codes).to.eql([CONNECTION_LOSS, OPERATION_TIMEOUT, 0])
      await Promise.all([zk.create('/by-variable'), fast.create('/by-option')])
      const names = await zk.getChildren('/')
      expect(names).to.eql(['before', 'by-option', 'by-variable', 'ephemeral', 'held', 'zookeeper'])
    }
    await eventually(async () => expect((await create('/after')).err).to.equal(0))
    await client.close()
  })

  it('A20: are named by their error and by health() while a bucket asks for a pause of 32 s', async () => {
    let isLimited = false
    const slowDown = refusal(429, 'TooManyRequests', { 'retry-after': '32' })
    using _ = await startBucket({ onPut: write => (isLimited ? slowDown : write()) })
    const { start } = await load()
    const env = { ...ENV, VIVARIUM_STORE: 's3://bucket/shop', VIVARIUM_PEER_PORT: `${(await freePorts(1))[0]}` }
    const zk = await start({ env, wait: true, peer: { closeTimeoutMs: 500 } })
    await zk.create('/before')
    isLimited = true
    const error = await rejectionOf(zk.create('/during', 1, { timeout: 1500 }))
    expect(error).to.include({ code: 'CONNECTION_LOSS', outcome: 'unknown' })
    expect(error.message).to.match(/wait for the store.*may have happened/)
    await eventually(() => expect(zk.health().causes.map(({ code }) => code)).to.include('store-unavailable'), 5000)
    // The last upload fails too.
    await zk.close().catch(() => undefined)
  })
})
