/** Writes of one znode: their results, their options and their refusals. */

import { expect } from 'chai'
import { type Client, op, text, ZooKeeperError } from '../../../../lib/index.ts'
import { record, upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

export const writesSuite = suite('Client, writes', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  it('create: gives a znode its value and its first Stat', async () => {
    expect(await zk.create('/grüße 木', 'ä')).to.equal('/grüße 木')
    const { value, stat } = await other.get('/grüße 木', { fresh: true })
    const { czxid, ctime } = stat
    expect(value).to.equal('ä')
    expect(czxid > 0n && ctime > Date.UTC(2020)).to.equal(true)
    expect(stat).to.include({ mzxid: czxid, pzxid: czxid, mtime: ctime, version: 0, cversion: 0, aversion: 0 })
    expect(stat).to.include({ ephemeralOwner: 0n, dataLength: 2, numChildren: 0 })
  })

  it('create: keeps no data and empty data apart', async () => {
    await zk.create('/none')
    await zk.create('/empty', '')
    expect([(await zk.get('/none')).value, (await zk.get('/empty')).value]).to.deep.equal([undefined, ''])
  })

  it('create: numbers sequential znodes, and makes missing parents', async () => {
    expect(await zk.create('/a/b/n-', 'x', { sequential: true, parents: true })).to.equal('/a/b/n-0000000000')
    expect(await other.create('/a/b/', 'x', { sequential: true, ephemeral: true })).to.equal('/a/b/0000000001')
    expect(await zk.create('/a', 'x', { ifMissing: true })).to.equal('/a')
    expect((await zk.get('/a')).value).to.equal(undefined)
  })

  it('create: refuses with code, path and outcome', async () => {
    await zk.create('/a', 'x', { ephemeral: true })
    expect(await refused(other.create('/a'), 'NODE_EXISTS', 'not-applied')).to.be.instanceOf(ZooKeeperError)
    expect((await refused(zk.create('/b/c'), 'NO_NODE', 'not-applied')).path).to.equal('/b/c')
    await refused(zk.create('/a/b'), 'NO_CHILDREN_FOR_EPHEMERALS', 'not-applied')
    await refused(zk.create('/b', 'x', { container: true, ephemeral: true }), 'BAD_ARGUMENTS')
  })

  it('create: makes containers and TTL znodes, which disappear when they are unused', async () => {
    await zk.create('/top/box', undefined, { container: true, parents: true })
    await zk.create('/top/box/a')
    await zk.create('/top/brief', 'x', { ttl: 100 })
    await zk.multi([op.create('/top/lasting-', 'x', { ttl: 3_600_000, sequential: true })])
    const { values } = record(zk.children$('/top'))
    await bench.until(() => values.at(-1)?.children.join() === 'box,lasting-0000000002')
    await zk.delete('/top/box/a')
    await bench.until(() => values.at(-1)?.children.join() === 'lasting-0000000002')
  })

  it('set: counts versions, and refuses a wrong one', async () => {
    await refused(zk.set('/a', '0'), 'NO_NODE', 'not-applied')
    const created = await zk.set('/a', '0', { upsert: true })
    expect(created).to.deep.equal(await zk.exists('/a'))
    const changed = await other.set('/a', '11', { version: 0 })
    expect(changed).to.include({ version: 1, dataLength: 2, czxid: created.czxid })
    expect(changed.mzxid > created.mzxid).to.equal(true)
    await refused(zk.set('/a', '2', { version: 0 }), 'BAD_VERSION', 'not-applied')
    expect(await zk.get('/a')).to.deep.include({ value: '11', stat: changed })
    expect((await zk.set('/a', undefined, { upsert: true })).version).to.equal(2)
  })

  it('set: creates the missing ancestors of an upsert, if asked', async () => {
    await refused(zk.set('/a/b/c', '0', { upsert: true }), 'NO_NODE', 'not-applied')
    await refused(zk.set('/a/b/c', '0', { parents: true }), 'BAD_ARGUMENTS')
    expect(await zk.exists('/a')).to.equal(undefined)
    const stats = await Promise.all([zk, other].map(each => each.set('/a/b/c', '1', { upsert: true, parents: true })))
    expect(stats.map(({ version }) => version)).to.have.members([0, 1])
    expect([(await zk.get('/a/b')).value, (await zk.get('/a/b/c')).value]).to.deep.equal([undefined, '1'])
    await zk.chroot('/new').at('/d/e').set('2', { upsert: true, parents: true })
    expect((await zk.get('/new/d/e')).value).to.equal('2')
  })

  it('set: takes a million bytes, and refuses more than the limit without losing the connection', async () => {
    const states = record(zk.state$)
    const large = '0123456789'.repeat(100_000)
    await zk.set('/a', large, { upsert: true })
    await refused(zk.set('/a', 'x'.repeat(2 ** 20)), 'DATA_TOO_LARGE', 'not-applied')
    expect((await zk.get('/a')).value === large).to.equal(true)
    expect(states.values).not.to.include('connecting')
  })

  it('update: loses no change of several clients, and passes on what its function throws', async () => {
    await zk.create('/n', '0')
    await other.sync()
    const updates = upTo(20).map(n => (n % 2 ? zk : other).update('/n', async value => `${Number(value) + 1}`))
    expect((await Promise.all(updates)).map(({ value }) => Number(value))).to.have.members(upTo(20))
    const failure = new Error('no')
    expect(await zk.update('/n', () => Promise.reject(failure)).catch(error => error)).to.equal(failure)
    await refused(zk.update('/missing', String), 'NO_NODE')
  })

  it('update: with upsert loses no first write of several clients', async () => {
    const count = (value = '0') => `${Number(value) + 1}`
    await refused(zk.update('/a/n', count, { upsert: true }), 'NO_NODE', 'not-applied')
    await refused(zk.update('/a/n', count, { upsert: false, parents: true }), 'BAD_ARGUMENTS')
    const updates = upTo(10).map(n => (n % 2 ? zk : other).at('/a/n').update(count, { upsert: true, parents: true }))
    expect((await Promise.all(updates)).map(({ value }) => Number(value))).to.have.members(upTo(10))
  })

  it('update: with upsert runs again if the znode is created or deleted meanwhile', async () => {
    const meanwhile = [() => other.create('/n', 'theirs'), () => other.delete('/n')]
    const seen: unknown[] = []
    const { stat } = await zk.update(
      '/n',
      async (value, stat) => {
        seen.push([value, stat?.version])
        await meanwhile.shift()?.()
        return 'ours'
      },
      { upsert: true },
    )
    const missing = [undefined, undefined]
    expect(seen).to.deep.equal([missing, ['theirs', 0], missing])
    expect(await zk.get('/n')).to.deep.include({ value: 'ours', stat })
  })

  it('delete: takes a znode or a subtree, and refuses invalid deletes', async () => {
    for (const path of ['/a/b/c', '/a/d', '/e']) await zk.create(path, 'x', { parents: true })
    await refused(zk.delete('/a'), 'NOT_EMPTY', 'not-applied')
    await refused(zk.delete('/e', { version: 1 }), 'BAD_VERSION', 'not-applied')
    await zk.delete('/e', { version: 0 })
    await refused(zk.delete('/e'), 'NO_NODE', 'not-applied')
    await zk.delete('/e', { ifExists: true })
    await zk.delete('/a', { recursive: true })
    expect(await zk.exists('/a')).to.equal(undefined)
  })
})
