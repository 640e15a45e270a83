/** How the admin page finds recipes, in large trees and within an ACL, and what it changes in a queue. */
import { expect } from 'chai'
import { type Client, digestOf, json, op, type Peer, READ_ACL_UNSAFE } from '../../../lib/index.ts'
import { Group, Queue, RateLimiter } from '../../../lib/recipes/index.ts'
import { cleanUp, openPeers, outcomeOf, type Site, serve } from '../../support/peers/admin-site.ts'
import { openShop } from './shop.ts'

const [alice, bob] = ['alice', 'bob'].map(name => ({ scheme: 'digest', id: digestOf(`${name}:secret`) }))
const onlyAlice = [{ ...alice!, perms: 31 }]

describe('the recipes on the admin page', function () {
  this.timeout(60_000)
  let peer: Peer
  let zk: Client<unknown>
  let site: Site
  /** Bob lacks permissions on the root, so his page walks the tree. */
  let walking: Site

  async function pathsOn(at: Site): Promise<string[]> {
    const views = (['services', 'locks', 'schedules', 'queues', 'limits'] as const).map(name => at.view(name))
    return (await Promise.all(views)).map(({ rows }) => rows.map(({ path }) => path).join(' '))
  }
  const ofShop = [
    '/services/api /services/search',
    '/jobs/import /locks/exports /locks/invoices /schedules/prices/leader /schedules/report/leader',
    '/schedules/prices /schedules/report',
    '/queues/mails /queues/thumbnails',
    '/limits/logins',
  ]

  before(async () => {
    peer = (await openPeers(1))[0]!
    zk = (await openShop(peer)).zk
    await zk.setAcl('/', [...READ_ACL_UNSAFE, ...onlyAlice])
    site = await serve(peer)
    walking = await serve(peer, { identities: [bob!] })
  })
  after(cleanUp)

  it('are found by the peer and by a walk, and nothing that only looks like one', async () => {
    await zk.create('/broker/state', { leader: 1 }, { parents: true })
    await zk.create('/diary/entries', undefined, { parents: true })
    await zk.create('/wallet/tokens', { count: 3 }, { parents: true })
    await zk.create('/wallet/owner', 'ada', { ephemeral: true })
    for (const each of [site, walking]) expect(await pathsOn(each)).to.deep.equal(ofShop)
    expect(await site.view('queues', { filter: '/diary' })).to.deep.equal({ rows: [], total: 0, partial: false })
  })

  it('O3: are neither shown nor changed beyond the ACL of the page', async () => {
    const queue = new Queue(zk, '/secret/queue', { acl: onlyAlice })
    await queue.put('hidden')
    await (await queue.take()).fail('hidden')
    await using _ = await new Group(zk, '/secret/group', { acl: onlyAlice }).join()
    const { id } = (await queue.dead())[0]!
    expect(`${await pathsOn(site)}`).to.match(/\/secret\/group.*\/secret\/queue/)
    const refusesBob = async (at: Site): Promise<void> => {
      expect(await pathsOn(at)).to.deep.equal(ofShop)
      expect((await at.view('queues', { filter: '/secret/queue' })).total).to.equal(0)
      expect((await at.view('letters', { path: '/secret/queue' })).total).to.equal(0)
      expect((await at.view('branches', { open: '[["/secret",0]]' }))[0]!.total).to.equal(0)
      expect(outcomeOf(await at.change('discard', { path: '/secret/queue', id }))).to.equal('403 NO_AUTH')
    }
    await refusesBob(walking)
    await zk.setAcl('/', [...READ_ACL_UNSAFE, ...onlyAlice, { ...bob!, perms: 31 }])
    await refusesBob(await serve(peer, { identities: [bob!] }))
    await zk.setAcl('/', [...READ_ACL_UNSAFE, ...onlyAlice])
    await zk.delete('/secret/queue', { recursive: true })
  })

  it('put a dead letter back once, with its value and its ACL, and make no queue of another path', async () => {
    const path = '/queues/strict'
    await zk.create(path)
    const queue = new Queue(zk, path, { acl: onlyAlice })
    await queue.put({ job: 7 })
    await (await queue.take()).fail('broken')
    const { id } = (await site.view('letters', { path })).rows[0]!
    expect(outcomeOf(await site.change('put-back', { path, id }))).to.equal('200')
    for (const again of [path, '/config'])
      expect(outcomeOf(await site.change('put-back', { path: again, id }))).to.equal('404 NO_NODE')
    expect(outcomeOf(await site.change('put-back', { path, id: '..' }))).to.equal('400 BAD_ARGUMENTS')
    expect(await zk.getChildren('/config')).to.have.members(['checkout', 'search'])
    const [entry] = await zk.getChildren(`${path}/entries`)
    expect((await zk.getAcl(`${path}/entries/${entry}`)).acl).to.deep.equal(onlyAlice)
    expect((await queue.take()).value).to.deep.equal({ job: 7 })
  })

  it('show the key of a rate limiter that is at its limit, among many others', async () => {
    const limiter = new RateLimiter(zk, '/limits/many', { limit: 5, windowMs: 600_000, timeout: 20_000 })
    await Promise.all(
      Array.from({ length: 302 }, (_, index) => limiter.take(`${index}`, { cost: index === 77 ? 5 : 1 })),
    )
    const many = (await site.view('limits')).rows.find(({ path }) => path === '/limits/many')!
    expect(many).to.include({ keys: 302, keysRead: 302 })
    expect(many.busiest[0]).to.include({ key: '77', used: 5 })
  })

  it('are found beside 10,000 children with a bounded number of reads, and always by their path', async () => {
    const writer = await peer.client({ codec: json, sessionTimeoutMs: 40_000 })
    await writer.create('/accounts')
    for (let at = 0; at < 10_000; at += 1000)
      await writer.multi(Array.from({ length: 1000 }, (_, index) => op.create(`/accounts/${at + index}`)))
    await new Queue(writer, '/accounts/9999/queue').put(1)
    const reads = async () => (await peer.metrics()).vivarium_requests_total.samples.find(isExists)!.value
    const isExists = ({ labels: { operation } }: { labels: Record<string, string> }) => operation === 'exists'
    const search = async (at: Site, filter = '') => {
      const before = await reads()
      const { rows, partial } = await at.view('queues', { filter })
      return { paths: rows.map(({ path }) => path), partial, reads: (await reads()) - before }
    }
    const [byPeer, byWalk] = [await search(site), await search(walking)]
    expect(byPeer.paths).to.include('/accounts/9999/queue')
    expect([byPeer.partial, byPeer.reads < 100]).to.deep.equal([false, true])
    expect(byWalk.paths).to.include('/queues/mails')
    expect([byWalk.partial, byWalk.reads < 3100]).to.deep.equal([true, true])
    expect((await search(walking, '/accounts/9999/queue')).paths).to.deep.equal(['/accounts/9999/queue'])
  })

  it('are searched in the data of at most 10,000 znodes, and a filter narrows the search', async () => {
    for (let at = 0; at < 10_000; at += 1000)
      await zk.multi(Array.from({ length: 1000 }, (_, index) => op.create(`/accounts/${at + index}/state`)))
    expect((await site.view('schedules')).partial).to.equal(true)
    expect(await site.view('schedules', { filter: 'sched' })).to.include({ total: 2, partial: false })
  })
})
