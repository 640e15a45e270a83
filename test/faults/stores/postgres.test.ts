/** The SQL of the adapter, on a real server. postgres.ts has the slower tests. */
import { expect } from 'chai'
import { openStore, type Store } from '../../../lib/store/index.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { runChecks } from '../../support/run-checks.ts'
import { eventually } from '../../support/until.ts'
import { PostgresServer } from './postgres-server.ts'

const { signal } = new AbortController()

describe('the statements of a store in PostgreSQL', function () {
  this.timeout(60_000)
  const stores: Store[] = []
  let server: PostgresServer

  const open = async (url = server.url()) => stores[stores.push(await openStore(url)) - 1]!
  const put = (store: Store, expected?: string) => store.write('a', Buffer.of(1), expected, signal)
  const get = (store: Store) => store.read('a', signal)
  const failure = (call: Promise<unknown>) => call.then(() => 'no error', String)

  before(() => {
    server = new PostgresServer({ isQuick: true })
    return server.start()
  })
  afterEach(() => Promise.all(stores.splice(0).map(store => store.close?.())))
  after(() => server.stop())

  runChecks('comply:', storeChecks({ create: (url = server.url()) => ({ open: () => openStore(url) }) }))

  it('keep an update, a delete, an insert and their timeline over a crash of a server with synchronous_commit off', async () => {
    const store = await open()
    const first = await put(store)
    const { timeline } = (await get(store))!
    for (const write of [() => put(store, first), () => store.delete('a', signal), () => put(store)]) {
      // Each is the last commit, because a later one would flush it.
      const version = await write()
      await server.crash()
      await server.resume()
      const found = await eventually(() => get(store))
      expect([found?.version, found?.timeline]).to.eql([version, version && timeline])
    }
  })

  it('refuse a replica, and after its promotion each version from before', async () => {
    const fleet = 'replicated'
    const store = await open(server.url({ fleet }))
    await put(store)
    const before = (await get(store))!
    const failOver = await server.replicate()
    const onReplica = await open(server.url({ at: 'replica', fleet }))
    expect(await failure(get(onReplica))).to.include('must lead to the primary')
    expect(await failure(put(onReplica))).to.include('must lead to the primary')
    await failOver()
    const after = (await eventually(() => get(store)))!
    expect(after.timeline).to.not.equal(before.timeline)
    expect(await put(store, before.version)).to.equal(undefined)
    await server.sql('checkpoint')
    expect(await put(store, after.version)).to.be.a('string')
  })
})
