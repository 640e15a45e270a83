/** The admin page and `vivarium holders` show the application's own locks, services and problems before a bus. */
import { hostname } from 'node:os'
import { expect } from 'chai'
import { type Client, connect, digestOf, json, op, READ_ACL_UNSAFE } from '../../../lib/index.ts'
import { Bus, Group, Lock, Queue } from '../../../lib/recipes/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, later, openPeers, type Site, serve, serversOf } from '../../support/peers/admin-site.ts'

const [alice, bob] = ['alice', 'bob'].map(name => ({ scheme: 'digest', id: digestOf(`${name}:secret`) }))
const onlyAlice = [{ ...alice!, perms: 31 }]
const SERVICES = ['a', 'b', 'c', 'd'].map(name => `/bus/services/${name}`)

describe('the own things of an application', function () {
  this.timeout(60_000)
  let zk: Client<unknown>
  let server: string
  let site: Site
  /** Bob lacks permissions on the root, so his page walks the tree. */
  let walking: Site
  const holders = (...words: string[]) =>
    vivarium(['holders', ...words], { env: { VIVARIUM_SERVER: server, VIVARIUM_AUTH: 'digest:alice:secret' } })

  before(async () => {
    const peers = await openPeers(2, { clientPort: 0 })
    server = serversOf(peers.slice(1))
    zk = await peers[0]!.client({ codec: json, service: 'shop', sessionTimeoutMs: 40_000 })
    const bus = await Bus.open(zk, '/bus')
    later(() => bus.close())
    for (const path of SERVICES) await bus.serve(path.at(-1)!, () => 1)
    site = await serve(peers[0]!, { identities: [alice!] })
    walking = await serve(peers[0]!, { identities: [bob!] })
    await site.viewWhere('ephemerals', ({ total }) => total > 260)
    const worker = await connect(server, { service: 'mail/worker', sessionTimeoutMs: 40_000 })
    later(() => worker.close())
    await new Lock(worker, '/locks/report').acquire()
    await new Lock(worker, '/own/services/a/shares/1').acquire()
    await new Group(worker, '/services/api').join()
    await zk.setAcl('/', [...READ_ACL_UNSAFE, ...onlyAlice])
  })
  after(cleanUp)

  it('come first in holders, where a service of a bus has one row for each process', async () => {
    const { lines, stderr } = await holders()
    const name = `${hostname()}:${process.pid}`
    expect(lines.slice(1).map(line => line.split(/ +/, 3).join(' '))).to.deep.equal([
      `/locks/report holds mail/worker/${name}`,
      `/own/services/a/shares/1 holds mail/worker/${name}`,
      ...SERVICES.map(path => `${path} serves shop/${name}`),
    ])
    expect(stderr).to.equal('')
    const shares = await holders('/bus/services/a/shares')
    expect(shares.lines.filter(line => line.includes(`holds  shop/${name}`))).to.have.length(64)
  })

  it('come first in holders --json, which has a row for each share', async () => {
    const rows = (await holders('--json')).lines.map(line => JSON.parse(line))
    expect(rows).to.have.length(102)
    expect(rows[0].lock).to.equal('/locks/report')
    expect(rows[2]).to.include({ lock: '/bus/services/a/shares/0', state: 'holds' })
    expect(rows[2]).to.have.keys('lock', 'state', 'path', 'name', 'since', 'session')
    expect(rows[2].name).to.include('-member-')
  })

  it('come first in the lists of the page', async () => {
    for (const each of [site, walking]) {
      const { rows, total } = await each.view('locks')
      expect([...rows.map(({ path }) => path), total]).to.deep.equal([
        '/locks/report',
        '/own/services/a/shares/1',
        ...SERVICES,
        6,
      ])
      const groups = (await each.view('services')).rows.map(({ path, isBus }) => `${path} ${isBus}`)
      expect(groups).to.deep.equal(['/services/api undefined', '/bus/instances true'])
    }
    const { rows, total, buses } = await site.view('ephemerals')
    expect(rows.findIndex(({ bus }) => bus === '/bus')).to.equal(3)
    expect(buses).to.deep.equal([{ path: '/bus', count: total - 3 }])
    expect((await site.view('watches')).rows.filter(({ path, bus }) => path.startsWith('/bus') && !bus)).to.deep.equal(
      [],
    )
  })

  it('include the service of a client at another member', async () => {
    const { rows } = await site.view('serviceNames')
    expect(rows.map(({ service, hosts }) => `${service} ${hosts.rows}`)).to.deep.equal([
      `mail/worker ${hostname()}`,
      `shop ${hostname()}`,
    ])
    const sessions = await site.view('sessions', { filter: 'mail/' })
    expect(sessions.rows.map(({ author }) => author)).to.deep.equal([`mail/worker/${hostname()}`])
    expect((await walking.view('serviceNames')).rows).to.deep.equal([])
  })

  it('O3: include the problems of queues and schedules, within the ACL of the page', async () => {
    const acls = { '/alice': onlyAlice, '/bob': [{ ...bob!, perms: 31 }] }
    for (const [path, acl] of Object.entries(acls)) {
      const queue = new Queue(zk, path, { acl })
      await queue.put(1)
      await (await queue.take()).fail('no')
    }
    const parts = ['', '/taken', '/entries', '/entries/entry-100-0000000000-000000000001000-a']
    await zk.multi(parts.map(part => op.create(`/old${part}`)))
    const state = { since: 1, cron: '@daily', last: { due: 1, outcome: 'failed' }, next: { since: 1, due: 2 } }
    await zk.create('/report/state', state, { parents: true })
    const problemsOn = async (at: Site) =>
      (await at.view('work')).problems.rows.map(({ path, kind }) => `${path} ${kind}`)
    const common = ['/old backlog', '/report failing', '/report no-process']
    expect(await problemsOn(site)).to.deep.equal(['/alice dead-letters', ...common])
    expect(await problemsOn(walking)).to.deep.equal(['/bob dead-letters', ...common])
    await zk.create('/report/leader/process', 1, { parents: true })
    for (const each of [site, walking]) expect((await problemsOn(each)).at(-1)).to.equal('/report overdue')
  })
})
