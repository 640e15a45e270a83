/** The one path of the admin page's changes, at its API: the check, conflicts, and repeated attempts. */
import { expect } from 'chai'
import { type Client, digestOf, op, type Peer, settings, text } from '../../../lib/index.ts'
import { adminHandler } from '../../../lib/monitoring/index.ts'
import { cleanUp, openPeers, outcomeOf, type Site, serve } from '../../support/peers/admin-site.ts'

describe('a change by the admin page', function () {
  this.timeout(60_000)
  let peer: Peer
  let zk: Client<string>
  let site: Site

  async function seen(path: string) {
    const { version, mzxid } = await site.view('value', { path })
    return { path, version: `${version}`, mzxid }
  }

  before(async () => {
    peer = (await openPeers(1, { historyKept: {} }))[0]!
    zk = await peer.client({ codec: text, sessionTimeoutMs: 40_000 })
    site = await serve(peer)
  })
  after(cleanUp)

  it('is checked by the instances, whichever control makes it', async () => {
    const path = '/config'
    await zk.create(path, '{"retries":"many"}')
    const { mzxid: zxid } = await seen(path)
    await zk.set(path, '{"retries":1}')
    const validate = (value: unknown) =>
      (value as { retries?: number }).retries === undefined ? { issues: [{ message: 'is required' }] } : { value }
    await settings(zk, path, { defaults: { retries: 3 } })
    await settings(zk, '/first', { defaults: { retries: 3 } })
    await zk.create('/required', '{"retries":1}')
    await settings(zk, '/required', { schema: { '~standard': { version: 1, vendor: 'test', validate } } })
    const refused = [
      await site.change('create', { path: '/first' }, '{"retries":"many"}'),
      await site.change('create', { path: '/config/retries' }, '"many"'),
      await site.change('set', await seen(path), '{"retries":"many"}'),
      await site.change('restore', { ...(await seen(path)), zxid }),
      await site.change('delete', await seen('/required')),
    ]
    expect(refused.map(outcomeOf)).to.deep.equal(Array(5).fill('409 NOT_ACCEPTED'))
    expect(await zk.get(path)).to.nested.include({ value: '{"retries":1}', 'stat.numChildren': 0 })
    expect([await zk.exists('/first'), (await zk.get('/required')).value]).to.deep.equal([undefined, '{"retries":1}'])
    expect(outcomeOf(await site.change('create', { path: '/first' }, '{"retries":4}'))).to.equal('200')
    expect(outcomeOf(await site.change('delete', await seen('/first')))).to.equal('200')
  })

  it('unmarks a default of 0.12 that it changes, in the check too', async () => {
    const marked = (retries: string) => `{\t \t"retries":${retries},\t \t"pool":1}`
    await zk.create('/marked', marked('2'))
    const config = await settings(zk, '/marked', { defaults: { retries: 3, pool: 5 } })
    expect(JSON.stringify(await site.change('check', { path: '/marked' }, marked('"many"')))).to.include('refuses')
    expect(outcomeOf(await site.change('set', await seen('/marked'), marked('9')))).to.equal('200')
    await zk.sync()
    expect(config.value).to.deep.equal({ retries: 9, pool: 5 })
  })

  it('never overwrites a znode that is deleted and created again while it is in flight', async () => {
    const path = '/raced'
    await zk.create(path, 'first')
    const { mzxid: zxid } = await seen(path)
    const recreate = (value: string) => zk.multi([op.delete(path), op.create(path, value)])
    // The other client writes after each of the page's requests to the peer in turn.
    for (const name of ['set', 'delete', 'restore'])
      for (let steps = 0, isInTime = true; isInTime; steps++) {
        await zk.set(path, '', { upsert: true })
        await recreate('seen')
        const parameters = { ...(await seen(path)), zxid, checked: 'true' }
        let isAnswered = false
        const answer = site.change(name, parameters, 'mine').finally(() => (isAnswered = true))
        for (let step = 0; step < steps; step++) await new Promise(setImmediate)
        isInTime = !isAnswered
        const isRecreated = await recreate('theirs').catch(() => false)
        await answer
        if (isRecreated) expect((await zk.get(path)).value, `${name} after ${steps}`).to.equal('theirs')
      }
  })

  it('takes effect once if its attempt is repeated, also at another server', async () => {
    const create = { path: '/once', attempt: 'a' }
    const twice = await Promise.all([site.change('create', create, 'one'), site.change('create', create, 'one')])
    const set = { ...(await seen('/once')), attempt: 'b' }
    const other = await serve(peer)
    for (const each of [site, site, other]) twice.push(await each.change('set', set, 'two'))
    expect(twice.map(outcomeOf)).to.deep.equal(Array(5).fill('200'))
    expect(await zk.get('/once')).to.nested.include({ value: 'two', 'stat.version': 1 })
    expect(outcomeOf(await site.change('set', { ...set, attempt: 'c' }, 'three'))).to.equal('409 BAD_VERSION')
  })

  it('creates once if an attempt without an answer is repeated at another server, and only then', async () => {
    const other = await serve(peer)
    const create = { path: '/created', attempt: 'd' }
    const answers = [
      await site.change('create', create, 'one'),
      await other.change('create', create, 'one'),
      await other.change('create', { ...create, again: 'true' }, 'two'),
      await other.change('create', { ...create, again: 'true' }, 'one'),
    ]
    const restore = { path: '/created', zxid: (await seen('/created')).mzxid, attempt: 'e' }
    await zk.delete('/created')
    answers.push(await site.change('restore', restore), await other.change('restore', restore))
    answers.push(await other.change('restore', { ...restore, again: 'true' }))
    const [exists, overtaken] = ['409 NODE_EXISTS', '409 BAD_VERSION']
    expect(answers.map(outcomeOf)).to.deep.equal(['200', exists, exists, '200', '200', overtaken, '200'])
  })

  it('gives a new znode the ACL of its parent, and no name with a space at its end', async () => {
    const acl = [{ scheme: 'digest', id: digestOf('ada:secret'), perms: 31 }]
    await zk.create('/secrets', '', { acl })
    await site.change('create', { path: '/secrets/mail/password', parents: 'true' }, 'hunter2')
    for (const path of ['/secrets/mail', '/secrets/mail/password'])
      expect((await zk.getAcl(path)).acl).to.deep.equal(acl)
    for (const path of ['/ ', '/name '])
      expect(outcomeOf(await site.change('create', { path }))).to.equal('400 BAD_ARGUMENTS')
  })

  it('is not open to a token that others can guess', () => {
    for (const token of ['$(ADMIN_TOKEN_OF_SHOP)', '/run/secrets/admin-token', 'a'.repeat(16)])
      expect(() => adminHandler(peer, { token }), token).to.throw('so others can guess it')
  })

  it('fails with a sentence, which names no call of the client', async () => {
    await zk.create('/parent/child', '', { parents: true })
    const answers = [
      await site.ask('-/api/tree?path=/missing'),
      await site.change('set', { path: '/missing', version: '0', mzxid: '0x1' }),
      await site.change('delete', await seen('/parent')),
      await site.change('create', { path: '/missing/child' }),
    ]
    expect(answers.map(({ text }) => JSON.parse(text).message)).to.deep.equal([
      'There is no znode /missing.',
      'Another client has deleted /missing.',
      '/parent has children. Delete them first.',
      'The parent /missing does not exist.',
    ])
  })
})
