/** The admin page's views of an ensemble: in the process, with a peer in a thread, and by `vivarium admin`. */
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type AuditEvent, connect, digestOf, type Peer, READ_ACL_UNSAFE, text } from '../../../lib/index.ts'
import { Lock, ReadWriteLock, Semaphore } from '../../../lib/recipes/index.ts'
import { root } from '../../support/built.ts'
import { RunningCommand, vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import {
  cleanUp,
  later,
  openPeers,
  outcomeOf,
  Site,
  serve,
  serversOf,
  TOKEN,
  type View,
} from '../../support/peers/admin-site.ts'

const clientPort = { port: 0 }
const long = { sessionTimeoutMs: 40_000 }
const rolesOf = ({ members }: View<'ensemble'>) => `${members.map(({ role }) => role).sort()}`
const idOf = ({ session }: { session: { id: bigint } }) => session.id.toString(16).padStart(16, '0')

async function command(peers: readonly Peer[], ...flags: string[]): Promise<Site> {
  const running = new RunningCommand(['admin', '--port', '0', '--server', serversOf(peers), ...flags])
  later(async () => expect((await running.end()).code).to.equal(0))
  const [, url, token] = /(http:\S+)#token=(\S+)/.exec(await running.line(/http:/))!
  return new Site(url!, token)
}

describe('the views of the admin page', function () {
  this.timeout(60_000)
  afterEach(cleanUp)

  it("show the beginning of each child's value within the reader's rights, and read a large one once", async () => {
    const [peer] = await openPeers(1)
    const site = await serve(peer!, { identities: [{ scheme: 'digest', id: digestOf('bob:secret') }] })
    const zk = await peer!.client({ ...long, codec: text })
    const shown = async () => (await site.view('tree', { path: '/map' })).children!.rows.map(row => row.preview)
    for (const name of 'abcd') await zk.create(`/map/${name}`, 'x'.repeat(1e6), { parents: true })
    await zk.create('/map/e', 'small')
    const cut = `${'x'.repeat(300)}…`
    expect(await shown()).to.deep.equal([cut, cut, cut, '…', 'small'])
    await zk.set('/map/e', 'changed')
    expect(await shown()).to.deep.equal([cut, cut, cut, cut, 'changed'])
    await zk.setAcl('/map/e', [{ scheme: 'digest', id: digestOf('alice:secret'), perms: 31 }])
    expect(await shown()).to.deep.equal([cut, cut, cut, cut, undefined])
  })

  it('show holders and queues of locks, read-write locks and semaphores', async () => {
    const [peer] = await openPeers(1)
    const [site, zk] = [await serve(peer!), await peer!.client(long)]
    const waiting = new AbortController()
    later(() => waiting.abort())
    const placesOf = ({ holders, waiters }: View<'locks'>['rows'][number]) =>
      [holders, waiters].map(({ rows }) => rows.map(({ name }) => name).join(' ')).join(' < ')
    type Grant = { acquire(options: { signal: AbortSignal }): Promise<unknown> }
    const enter = async (grant: Grant, filter: string, places: string) => {
      grant.acquire({ signal: waiting.signal }).catch(() => undefined)
      await site.viewWhere('locks', ({ rows }) => `${rows.map(placesOf)}` === places, { filter })
    }
    await enter(new Lock(zk, '/lock', { name: 'a' }), '/lock', 'a < ')
    await enter(new Lock(zk, '/lock', { name: 'b' }), '/lock', 'a < b')
    await enter(new Lock(zk, '/lock', { name: 'c' }), '/lock', 'a < b c')
    await enter(new ReadWriteLock(zk, '/rw', { name: 'a' }).read, '/rw', 'a < ')
    await enter(new ReadWriteLock(zk, '/rw', { name: 'b' }).read, '/rw', 'a b < ')
    await enter(new ReadWriteLock(zk, '/rw', { name: 'c' }).write, '/rw', 'a b < c')
    await enter(new ReadWriteLock(zk, '/rw', { name: 'd' }).read, '/rw', 'a b < c d')
    await enter(new Semaphore(zk, '/sem', { permits: 2, name: 'a' }), '/sem', 'a < ')
    await enter(new Semaphore(zk, '/sem', { permits: 2, name: 'b' }), '/sem', 'a b < ')
    await enter(new Semaphore(zk, '/sem', { permits: 2, name: 'c' }), '/sem', 'a b < c')
    const { rows, total } = await site.view('locks')
    expect([total, ...rows.map(({ kind }) => kind)]).to.deep.equal([
      3,
      'Lock or election',
      'Read-write lock',
      'Semaphore',
    ])
    expect((await site.view('tree', { path: '/lock' })).lock?.holders.rows[0]?.session).to.equal(idOf(zk))
  })

  it('come from a peer in a thread, and report when it has closed', async () => {
    const [peer] = await openPeers(1, { thread: true })
    const [site, zk] = [await serve(peer!), await peer!.client(long)]
    await zk.create('/mine', undefined, { ephemeral: true })
    const { owner } = await site.viewWhere('tree', () => true, { path: '/mine' })
    expect(owner).to.deep.include({ session: idOf(zk), ephemerals: 1 })
    await site.viewWhere('ensemble', view => rolesOf(view) === 'leader')
    await peer!.close()
    const { members } = await site.viewWhere('ensemble', view => rolesOf(view) === 'closed')
    expect(members[0]!.problems.map(({ code }) => code)).to.deep.equal(['not-running'])
    expect((await site.ask('-/api/live')).text).to.include('"verdict":"down"')
  })

  it('have the same facts about each member, from whichever member serves the page', async () => {
    const peers = await openPeers(3)
    for (const peer of peers)
      for (let index = 0; index < peer.id; index++) await (await peer.client(long)).set('/', undefined)
    const factsOf = ({ quorum, members }: View<'ensemble'>) =>
      JSON.stringify([
        quorum,
        members.map(({ clients, lag, safeToStop, links }) => [clients, lag, safeToStop, links.length]),
      ])
    const quorum = { voters: [1, 2, 3], caughtUp: [1, 2, 3], needed: [] }
    const expected = JSON.stringify([quorum, [1, 2, 3].map(clients => [clients, 0, true, 2])])
    const sites = await Promise.all(peers.map(peer => serve(peer)))
    await Promise.all(sites.map(site => site.viewWhere('ensemble', view => factsOf(view) === expected)))
    await sites[0]!.viewWhere('activity', ({ steps }) =>
      steps.some(step => step.writesPerSecond > 0 && step.meanMs! > 0),
    )
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const { members } = await sites[0]!.view('ensemble')
    expect(
      members.map(({ host, release }) => [host, release]),
      'see lib/model/release.ts',
    ).to.deep.equal(peers.map(() => [hostname(), version]))
    await peers[2]!.close()
    const after = await sites[0]!.viewWhere(
      'ensemble',
      view => `${view.quorum?.needed} ${view.members[2]!.clients}` === '1,2 undefined',
    )
    expect(after.members[2]!.host).to.equal(hostname())
  })

  it('have the history of a znode within its ACL, and restore nothing over an unseen value', async () => {
    const [peer] = await openPeers(1, { historyKept: {} })
    const [site, zk] = [await serve(peer!), await peer!.client({ ...long, codec: text })]
    await zk.create('/a', '0', { acl: [{ scheme: 'digest', id: digestOf('ops:secret'), perms: 31 }] })
    for (const value of ['1', '2', '3']) await zk.set('/a', value)
    const { rows, hasMore } = await site.view('history', { path: '/a', limit: '2' })
    expect([hasMore, ...rows.map(({ state }) => state?.preview)]).to.deep.equal([true, '3', '2', '1'])
    const past = { path: '/a', zxid: rows[2]!.zxid }
    expect((await site.view('value', past)).version).to.equal(1)
    expect(outcomeOf(await site.change('restore', past))).to.equal('409 BAD_VERSION')
    const limited = await serve(peer!, { identities: [] })
    for (const name of ['history', 'value'])
      expect(outcomeOf(await limited.ask(`-/api/${name}?${new URLSearchParams(past)}`))).to.equal('403 NO_AUTH')
    expect((await site.view('history', { path: '/zookeeper/config' })).rows).to.deep.equal([])
  })

  it('name the user of a change in the history', async () => {
    const [peer] = await openPeers(1, { historyKept: {} })
    const site = await serve(peer!, { user: () => 'alice\n' })
    await site.change('create', { path: '/a' })
    expect((await site.view('history', { path: '/a' })).rows[0]!.author).to.equal('alice? (admin page)')
  })

  it('of vivarium admin merge the reports of all members, including the time before it started', async () => {
    const peers = await openPeers(3, { clientPort })
    const leader = peers.find(({ status }) => status.role === 'leading')!
    const [follower] = peers.filter(peer => peer !== leader) as [Peer]
    const auth = [{ scheme: 'digest', credentials: 'alice:secret' }]
    const zk = await connect(serversOf([follower]), { auth, ...long })
    later(() => zk.close())
    await zk.create('/worker', undefined, { ephemeral: true })
    const watching = zk.events$('/', { recursive: true }).subscribe({ error() {} })
    later(() => watching.unsubscribe())
    await firstValueFrom(zk.children$('/worker'))
    const began = Date.now()

    const site = await command(peers)
    const isWhole = (view: View<'ensemble'>) =>
      view.members.every(({ asked, lag, links }) => asked && lag === 0 && links.length === 2)
    await site.viewWhere('ensemble', view => rolesOf(view) === 'follower,follower,leader' && isWhole(view))
    const { owner } = await site.viewWhere('tree', view => view.owner?.client !== undefined, { path: '/worker' })
    expect(owner!.client).to.deep.include({ member: follower.id, identities: ['ip:127.0.0.1', 'digest:alice'] })
    const { rows } = await site.viewWhere('watches', ({ total }) => total > 0, { filter: `0x${idOf(zk)}` })
    expect(rows).to.deep.include({ path: '/', kind: 'recursive', session: idOf(zk), member: follower.id })
    expect((await site.view('elections')).elections.at(-1)!.at).to.be.at.most(began)

    const servers = peers.map(({ clientPort }) => ({ clientPort }) as Peer)
    await leader.close()
    // The second has never learnt that member's id.
    for (const each of [site, await command(servers)]) {
      const { members } = await each.viewWhere('ensemble', view => rolesOf(view) === 'follower,leader,unreachable')
      expect(members.find(({ id }) => id === leader.id)!.problems.map(({ code }) => code)).to.include('member-down')
    }
    await site.viewWhere('elections', ({ elections }) => elections[0]!.leader !== `Member ${leader.id}`)
  })

  it('with servers find the other members in the member list, and count each watch once', async () => {
    const peers = await openPeers(3, {}, await freePorts(3))
    const site = await serve(peers[0]!, { servers: serversOf(peers.slice(0, 1)) })
    await site.viewWhere('ensemble', ({ members }) => members.length === 3 && members.every(({ server }) => server))
    for (const peer of peers) {
      const watching = (await peer.client(long)).events$('/').subscribe({ error() {} })
      later(() => watching.unsubscribe())
    }
    const membersOf = ({ rows }: View<'watches'>) => rows.flatMap(row => (row.path === '/' ? [row.member] : []))
    const watches = await site.viewWhere('watches', view => new Set(membersOf(view)).size === 3)
    expect([membersOf(watches).sort(), watches.total]).to.deep.equal([[1, 2, 3], watches.rows.length])
  })

  it('of vivarium admin need every permission on the root, and a refusal is audited', async () => {
    const events: AuditEvent[] = []
    const peers = await openPeers(1, { clientPort, audit: event => void events.push(event) })
    const zk = await peers[0]!.client(long)
    await zk.setAcl('/', [...READ_ACL_UNSAFE, { scheme: 'digest', id: digestOf('ops:secret'), perms: 31 }])
    const anonymous = await command(peers, '--read-only')
    await anonymous.viewWhere('ensemble', ({ members }) => /NO_AUTH/.test(`${members[0]?.problems[0]?.message}`))
    let sessions = await anonymous.ask('-/api/sessions')
    // On a busy machine the member may miss a round of queries.
    while (sessions.status > 500) sessions = await anonymous.ask('-/api/sessions')
    expect(outcomeOf(sessions)).to.equal('403 NO_AUTH')
    expect(outcomeOf(await anonymous.change('create', { path: '/a' }))).to.equal('403 READ_ONLY')
    expect(events.map(({ operation, result }) => `${operation} ${result}`)).to.include('inspect NO_AUTH')
    await (await command(peers, '--auth', 'digest:ops:secret')).viewWhere('sessions', ({ total }) => total >= 2)
  })

  it('of vivarium admin stay on loopback, and a given token is not printed', async () => {
    const server = serversOf(await openPeers(1, { clientPort }))
    const words = ['admin', '--port', '0', '--server']
    const refusals = [
      [await vivarium([...words, server, '--host', '0.0.0.0']), '--insecure'],
      [await vivarium([...words, `${server}/app`]), 'leave out /app'],
      [await vivarium([...words, server], { env: { VIVARIUM_ADMIN_TOKEN: 'short' } }), 'token must be'],
    ] as const
    for (const [{ code, stderr }, why] of refusals)
      expect([code > 0, stderr.includes(why)], stderr).to.deep.equal([true, true])
    const running = new RunningCommand([...words, server, '--json'], { env: { VIVARIUM_ADMIN_TOKEN: TOKEN } })
    later(() => running.end())
    const { url } = JSON.parse(await running.line(/url/))
    expect(url).to.match(/^http:\/\/127\.0\.0\.1:\d+\/$/)
    await new Site(url).viewWhere('ensemble', view => rolesOf(view) === 'leader')
  })
})
