/** The client hides the differences between server versions. test/integration/channels covers the rest. */
import { expect } from 'chai'
import { filter, firstValueFrom, type Observable } from 'rxjs'
import {
  type Client,
  type ConnectOptions,
  CREATOR_ALL_ACL,
  json,
  op,
  raw,
  type TransactionView,
} from '../../../../lib/index.ts'
import { openConnection } from '../../../../lib/zookeeper/client/open-connection.ts'
import { codeOf } from '../../../support/refusal.ts'
import { TappedWire } from '../../../unit/zookeeper/client/tapped-wire.ts'
import { type AgedServer, agedServers } from './servers-of-all-ages.ts'

const until = <V>(stream: Observable<V>, fits: (value: V) => boolean) => firstValueFrom(stream.pipe(filter(fits)))
const times = <R>(length: number, make: (at: number) => R): R[] => Array.from({ length }, (_, at) => make(at))

for (const { name, absence, unknown, start } of agedServers)
  describe(`a client over the wire to ${name}`, function () {
    if (absence !== undefined) return void it.skip(absence)
    this.timeout(120_000)
    let server: Awaited<ReturnType<AgedServer['start']>>
    let wire: TappedWire
    let zk: Client<unknown>
    let other: Client<unknown>
    let tests = 0
    const open = (options: ConnectOptions<unknown> = {}, { dial } = new TappedWire(unknown)) =>
      openConnection(`${server.address}/${tests}`, { codec: json, sessionTimeoutMs: 40_000, ...options }, { dial })

    before(async () => {
      server = await start()
    })
    after(() => server.stop())
    beforeEach(async () => {
      tests++
      wire = new TappedWire(unknown)
      zk = await open({}, wire)
      other = await open()
      await zk.create('/')
    })
    afterEach(() => Promise.all([zk.close(), other.close()]))

    it('authenticates by SASL and by digest, on each connection', async () => {
      for (const [at, options] of [
        { sasl: { username: 'bob', password: 'secret' } },
        { auth: [{ scheme: 'digest', credentials: 'bob:secret' }] },
      ].entries()) {
        const bob = await open(options, wire)
        await bob.create(`/${at}`, 1, { acl: CREATOR_ALL_ACL })
        wire.cut()
        await until(bob.state$, state => state === 'connecting')
        expect([await codeOf(bob.get(`/${at}`)), await codeOf(zk.get(`/${at}`))]).to.deep.equal(['OK', 'NO_AUTH'])
        await bob.close()
      }
      expect(await codeOf(open({ sasl: { username: 'bob', password: 'wrong' } }))).to.equal(
        name.includes('3.4.') ? 'CONNECTION_LOSS' : 'AUTH_FAILED',
      )
      expect(await codeOf(open({ auth: [{ scheme: 'unknown', credentials: 'x' }] }))).to.equal('AUTH_FAILED')
    })

    it('settles calls in order, also those that it refuses, and keeps its connection', async () => {
      const settled: number[] = []
      const long = `/${'x'.repeat(2000)}`
      const calls = [
        zk.create('/a'),
        zk.addAuth('digest', 'a:b'),
        zk.withCodec(raw).create(long, new Uint8Array(1_048_000)),
        zk.whoAmI(),
        zk.multiRead([]),
        zk.multi([]),
        zk.countDescendants('/'),
        zk.withCodec(raw).set('/a', new Uint8Array(1_048_486)),
      ]
      const codes = await Promise.all(calls.map((call, at) => codeOf(call).finally(() => settled.push(at))))
      expect(codes.splice(3, 1)[0]).to.be.oneOf(['OK', 'UNIMPLEMENTED'])
      expect(codes).to.deep.equal(['OK', 'OK', 'DATA_TOO_LARGE', 'OK', 'OK', 'OK', 'OK'])
      expect(settled).to.deep.equal([...calls.keys()])
    })

    it('knows the Stat of what a multi creates and of what a multiRead lists', async () => {
      const [, { stat }] = await zk.multi([op.create('/a'), op.create('/a/b', 1, { ephemeral: true })])
      expect({ ...stat, ctime: 0, mtime: 0 }).to.deep.equal({ ...(await zk.exists('/a/b')), ctime: 0, mtime: 0 })
      const [missing, listed, found] = await zk.multiRead([op.getChildren('/c'), op.getChildren('/a'), op.get('/a/b')])
      expect(missing).to.include({ code: 'NO_NODE' })
      expect(listed).to.deep.equal({ children: ['b'], stat: await zk.exists('/a') })
      expect(found).to.include({ value: 1 })
      expect(await zk.countDescendants('/')).to.equal(2)
    })

    for (const order of [
      [false, true],
      [true, false],
    ])
      it(`has both kinds of watch on one path, the ${order[0] ? 'recursive' : 'plain'} one first`, async () => {
        const seen: string[] = []
        const [first] = order.map(recursive => zk.events$('/', { recursive }).subscribe(({ type }) => seen.push(type)))
        const eventsOf = async (path: string) => zk.create(path).then(() => seen.splice(0))
        expect(await eventsOf('/a')).to.have.members(['created', 'childrenChanged'])
        wire.cut()
        await until(zk.state$, state => state === 'connecting')
        expect(await eventsOf('/b')).to.have.members(['gap', 'gap', 'created', 'childrenChanged'])
        first!.unsubscribe()
        expect(await eventsOf('/c')).to.deep.equal([order[1] ? 'created' : 'childrenChanged'])
      })

    it('reports new children in the order of their creation', async () => {
      const seen: string[] = []
      const paths = times(20, at => `/${20 - at}`)
      zk.events$('/', { recursive: true }).subscribe(({ path }) => seen.push(path))
      await Promise.all(paths.map(path => zk.create(path)))
      expect(seen).to.deep.equal(paths)
    })

    it('restores more watches than fit into one request', async () => {
      const paths = times(600, at => `/${String(at).padEnd(1000, '€')}`)
      const ends = [paths[0]!, paths.at(-1)!]
      for (const path of paths) zk.events$(path).subscribe()
      const created = ends.map(path => until(zk.events$(path), ({ type }) => type === 'created'))
      await zk.sync()
      wire.cut()
      await until(zk.state$, state => state === 'connecting')
      await Promise.all([...ends.map(path => zk.create(path)), ...created])
    })

    it('follows a subtree whose znodes come and go', async () => {
      const mirror = await zk.mirror('/a')
      const ends = [
        until(zk.subtree$('/a'), ({ znodes }) => znodes.get('/a/b/c')?.value === 'last'),
        until(zk.data$('/a/b/c'), ({ value }) => value === 'last'),
        until(mirror.value$('b/c'), value => value === 'last'),
      ]
      const paths = ['/a', '/a/b', '/a/b/c']
      for (let round = 0; round < 50; round++) {
        if (round === 25) wire.cut()
        await Promise.all([
          ...paths.map(path => other.create(path)),
          ...[...paths].reverse().map(path => other.delete(path)),
        ])
      }
      await other.create('/a/b/c', 0, { parents: true })
      await other.set('/a/b/c', 'last')
      await Promise.all(ends)
    })

    it('W14: shows no half transaction in a live mirror, and its own writes at their answers', async () => {
      const names = ['a', 'b', 'c']
      await zk.multi([...names, 'own'].map(name => op.create(`/${name}`, 0)))
      const mirror = await zk.mirror('/')
      const torn: unknown[] = []
      mirror.snapshot$.subscribe(state => {
        const values = [...names.map(name => state.get(name)), [...state].length - 4]
        if (mirror.state === 'live' && new Set(values).size > 1) torn.push(values)
      })
      let last = 0
      const write = async () => {
        while (++last <= 300) await other.multi([op.create(`/${last}`), ...names.map(name => op.set(`/${name}`, last))])
      }
      const writers = Promise.all(times(3, write))
      for (let own = 1; own <= 30; own++) {
        await zk.set('/own', own)
        expect(mirror.get('own')).to.equal(own)
      }
      await writers
      await zk.sync()
      expect([torn, mirror.get('c'), mirror.state]).to.deep.equal([[], 300, 'live'])
    })

    it('says in changes$ that it has states and no transactions', async () => {
      const { token } = await firstValueFrom(zk.changes$('/'))
      await other.create('/a', 1)
      const records: unknown[] = []
      zk.changes$('/', { since: token }).subscribe(record => records.push('changed' in record && record.changed))
      await zk.sync()
      await zk.create('/b')
      expect(records).to.deep.equal([['/a'], ['/b']])
    })

    const races: [string, (view: TransactionView<unknown>) => Promise<unknown>, () => Promise<unknown>][] = [
      ['new data', view => view.get('/a/b'), () => other.set('/a/b', 2)],
      ['a deleted znode', view => view.exists('/a/b'), () => other.delete('/a/b')],
      ['a new znode', view => view.get('/c'), () => other.create('/c', 1)],
      ['a new branch', view => view.get('/c/d/e'), () => other.create('/c/d/e', 1, { parents: true })],
      ['a new child', view => view.exists('/a/x').then(() => view.getChildren('/a')), () => other.create('/a/c')],
      ['a deleted child', view => view.getChildren('/a'), () => other.delete('/a/b')],
      ['the same create', async view => (await view.exists('/c')) || view.create('/c'), () => other.create('/c')],
    ]
    for (const [race, read, act] of races)
      it(`runs a transaction again after ${race} right before its commit`, async () => {
        await zk.multi([op.create('/a'), op.create('/a/b', 1), op.create('/a/gone'), op.delete('/a/gone')])
        const seen: unknown[] = []
        wire.before = { text: 'decided', act }
        await zk.transact(async view => {
          seen.push(await read(view))
          view.create('/decided')
        })
        expect(seen).to.have.length(2)
        expect(seen[0]).to.not.deep.equal(seen[1])
        expect(['b', 'c']).to.include.members(await zk.getChildren('/a'))
      })

    it('runs a transaction again if a znode was replaced by one of the same version', async () => {
      await zk.create('/a', 1)
      await zk.transact(async view => {
        const value = await view.get('/a')
        if (value === 1) await other.multi([op.delete('/a'), op.create('/a', 2)])
        view.create('/copy', value)
      })
      expect((await zk.get('/copy')).value).to.equal(2)
    })
  })
