/** `adminHandler` over HTTP: where it can be mounted, which requests it answers, and what a change needs. */
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { expect } from 'chai'
import { fastify } from 'fastify'
import { type Client, digestOf, type Peer, start, text } from '../../../lib/index.ts'
import { type AdminOptions, adminHandler } from '../../../lib/monitoring/index.ts'
import {
  cleanUp,
  later,
  listen,
  openPeers,
  outcomeOf,
  Site,
  serve,
  serversOf,
  TOKEN,
} from '../../support/peers/admin-site.ts'

// express has no types of its own.
const express = createRequire(import.meta.url)('express')
const VIEWS = [
  ...['ensemble', 'activity', 'live', 'value', 'history', 'tree', 'branches', 'sessions', 'watches', 'elections'],
  ...['services', 'locks', 'schedules', 'queues', 'letters', 'items', 'limits', 'other'],
]
const CHANGES = ['set', 'create', 'delete', 'restore', 'put-back', 'put-back-all', 'discard', 'remove', 'trigger']

describe('adminHandler', function () {
  this.timeout(60_000)
  let peer: Peer
  let zk: Client<string>
  let site: Site
  const seen = async (at: Site, path: string) => {
    const { version, mzxid } = await at.view('value', { path })
    return { path, version: `${version}`, mzxid }
  }

  before(async () => {
    peer = (await openPeers(1))[0]!
    zk = await peer.client({ codec: text, sessionTimeoutMs: 40_000 })
    site = await serve(peer)
    await zk.create('/kept', 'as it was')
  })
  after(cleanUp)

  it('works under a prefix in node:http, express and fastify, beside their body parsers', async () => {
    const admin = adminHandler(peer, { token: TOKEN })
    const inExpress = express().use(express.json(), express.urlencoded()).use('/ops/zk', admin)
    const inFastify = fastify().all('/ops/zk', admin).all('/ops/zk/*', { bodyLimit: 2_000_000 }, admin)
    later(() => inFastify.close())
    later(() => admin.close())
    const origins = [
      await listen(admin),
      await listen(inExpress),
      await inFastify.listen({ host: '127.0.0.1', port: 0 }),
    ]
    for (const origin of origins) {
      const page = await fetch(`${origin}/ops/zk`)
      expect([page.url, (await page.text()).slice(0, 15)]).to.deep.equal([`${origin}/ops/zk/`, '<!doctype html>'])
      const mounted = new Site(page.url)
      expect((await mounted.ask('-/style.css')).headers['content-type']).to.match(/^text\/css/)
      const large = 'x'.repeat(1_000_000)
      expect(outcomeOf(await mounted.change('create', { path: '/large' }, large))).to.equal('200')
      expect((await zk.get('/large')).value === large).to.equal(true)
      expect(outcomeOf(await mounted.change('delete', await seen(mounted, '/large')))).to.equal('200')
    }
  })

  it('O3: gives no data and makes no change without the token', async () => {
    for (const authorization of [undefined, '', TOKEN, `Bearer ${TOKEN}x`, 'Bearer ']) {
      for (const name of VIEWS)
        expect(outcomeOf(await site.ask(`-/api/${name}?path=/&token=${TOKEN}`, { authorization }))).to.equal(
          '401 BAD_TOKEN',
        )
      for (const name of CHANGES)
        expect(outcomeOf(await site.change(name, { path: '/a' }, '', { authorization }))).to.equal('401 BAD_TOKEN')
    }
    const { text, headers } = await site.ask('', { authorization: undefined })
    expect(text).not.to.include(TOKEN)
    expect(headers['content-security-policy'])
      .to.match(/^default-src 'none'; /)
      .and.not.match(/unsafe|\*|data:/)
  })

  it('O3: takes a change only from its own origin, and none if it is read-only', async () => {
    const replaced = await seen(site, '/kept')
    const foreign = [undefined, 'null', 'http://other.example', 'http://127.0.0.1'].map(origin => ({ origin }))
    for (const headers of [...foreign, { 'sec-fetch-site': 'same-site' }])
      expect(outcomeOf(await site.change('set', replaced, 'new', headers))).to.equal('403 CROSS_ORIGIN')
    expect(outcomeOf(await site.ask(`-/api/delete?${new URLSearchParams(replaced)}`))).to.equal('404 NOT_FOUND')
    const readOnly = await serve(peer, { readOnly: true })
    for (const name of CHANGES)
      expect(outcomeOf(await readOnly.change(name, replaced, 'new'))).to.equal('403 READ_ONLY')
    expect((await zk.get('/kept')).value).to.equal('as it was')
  })

  it('answers only under known host names', async () => {
    const named = await serve(peer, { hosts: ['Admin.example'] })
    for (const host of ['localhost', 'localhost:9', '[::1]:80', 'admin.example:443'])
      expect(outcomeOf(await named.ask('', { host })), host).to.equal('200')
    for (const host of ['other.example', '127.0.0.1.other.example', 'localhost.other.example:80', 'a@localhost'])
      expect(outcomeOf(await named.ask('', { host })), host).to.equal('403 UNKNOWN_HOST')
  })

  it('refuses a change of a version that the operator has not seen', async () => {
    await zk.create('/raced', 'first')
    const replaced = await seen(site, '/raced')
    await zk.delete('/raced')
    expect(outcomeOf(await site.change('set', replaced, 'mine'))).to.equal('404 NO_NODE')
    await zk.create('/raced', 'second')
    for (const name of ['set', 'delete'])
      expect(outcomeOf(await site.change(name, replaced))).to.equal('409 BAD_VERSION')
    const current = await seen(site, '/raced')
    expect(outcomeOf(await site.change('set', { ...current, version: '7' }))).to.equal('409 BAD_VERSION')
    for (const unchecked of [{ path: '/raced' }, { ...current, version: '-1' }])
      expect(outcomeOf(await site.change('set', unchecked))).to.equal('400 BAD_ARGUMENTS')
    expect((await zk.get('/raced')).value).to.equal('second')
  })

  it('refuses bad input with a code', async () => {
    const reads = ['tree?path=a', 'tree?path=/a//b', 'tree?path=/&offset=x', `watches?filter=${'x'.repeat(1025)}`]
    reads.push('value?path=/&zxid=7', 'history?path=/&limit=10001', 'branches?open=[1]')
    for (const read of reads) expect(outcomeOf(await site.ask(`-/api/${read}`)), read).to.equal('400 BAD_ARGUMENTS')
    expect(outcomeOf(await site.ask('-/api/value?path=/zookeeper/vivarium-peer/backup/0'))).to.equal('404 NO_NODE')
    expect(outcomeOf(await site.ask('-/api/create?path=/a', {}, 'no base64!'))).to.equal('400 BAD_ARGUMENTS')
    const announced = { 'content-length': '6000000' }
    expect(outcomeOf(await site.ask('-/api/create?path=/a', announced, ''))).to.equal('413 TOO_LARGE')
    expect(await zk.exists('/a')).to.equal(undefined)
  })

  it('enforces ACLs with identities, and shows no password hash', async () => {
    const alice = { scheme: 'digest', id: digestOf('alice:secret') }
    await zk.create('/secret', 'hidden', { acl: [{ ...alice, perms: 31 }] })
    await zk.create('/secret/child', '', { ephemeral: true })
    const limited = await serve(peer, { identities: [{ scheme: 'digest', id: digestOf('bob:secret') }] })
    expect(outcomeOf(await limited.ask('-/api/value?path=/secret'))).to.equal('403 NO_AUTH')
    expect(outcomeOf(await limited.change('set', await seen(site, '/secret')))).to.equal('403 NO_AUTH')
    expect((await limited.view('ephemerals')).total).to.equal(0)
    expect((await site.view('ephemerals')).total).to.equal(1)
    expect((await site.view('tree', { path: '/secret' })).acl).to.deep.equal(['digest:alice:cdrwa'])
    expect((await site.view('sessions')).rows.flatMap(row => row.client?.identities)).to.deep.equal(['digest:bob'])
  })

  it('limits its streams, and ends them and its session when it is closed', async () => {
    const admin = adminHandler(peer)
    const own = new Site(`${await listen(admin)}/`, admin.token)
    const before = (await site.view('sessions')).total
    await own.view('tree', { path: '/' })
    const open = () => fetch(`${own.url}-/api/live`, { headers: { authorization: `Bearer ${admin.token}` } })
    const streams = await Promise.all(Array.from({ length: 32 }, open))
    expect(outcomeOf(await own.ask('-/api/live'))).to.equal('503 OVERLOADED')
    await admin.close()
    for (const stream of streams) expect(await stream.text()).to.match(/^event: ensemble\ndata: \{.*\}\n\n/m)
    expect((await site.view('sessions')).total).to.equal(before)
    expect((await own.ask('')).status).to.equal(503)
  })

  it('takes the client of start(), with a peer or without, and ends its streams when that stops', async () => {
    const server = serversOf(await openPeers(1, { clientPort: { port: 0 } }))
    for (const env of [{}, { VIVARIUM_CONNECT: server }]) {
      await using started = await start({ env: { ...env, VIVARIUM_LOG_LEVEL: 'error' }, wait: true })
      await started.create('/started')
      const own = new Site(`${await listen(adminHandler(started, { token: TOKEN }))}/`)
      await own.viewWhere('tree', () => true, { path: '/started' })
      if (started.peer === undefined) expect(() => adminHandler(started, { identities: [] })).to.throw('BAD_OPTIONS')
      const stream = await fetch(`${own.url}-/api/live`, { headers: { authorization: `Bearer ${TOKEN}` } })
      await started.close()
      expect(await stream.text()).to.include('event: ensemble')
      expect((await own.ask('')).status).to.equal(503)
    }
  })

  it('checks its options at once, and shows no token in the error', () => {
    const bad = { token: 'too-short', hosts: ['a:80'], readonly: true } as AdminOptions
    expect(() => createServer(adminHandler(peer, bad)))
      .to.throw(/BAD_OPTIONS: admin page: token must .*; hosts must .*; readonly is not an option/)
      .that.satisfies(({ message }: Error) => !message.includes('too-short'))
    expect(() => adminHandler(Promise.resolve(peer) as never)).to.throw('BAD_ARGUMENTS')
    expect(adminHandler(peer).token).to.have.length(32).and.not.equal(adminHandler(peer).token)
  })
})
