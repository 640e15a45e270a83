/** Reads, and how new their answers are. */

import { expect } from 'chai'
import { type Client, op, text, ZooKeeperError } from '../../../../lib/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

export const readsSuite = suite('Client, reads', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })
  beforeEach(async () => {
    for (const path of ['/t', '/t/b', '/t/a', '/t/a/z', '/t/Z']) await zk.create(path, path)
  })

  it('get, exists: agree on the Stat, and differ on a missing znode', async () => {
    const { value, stat, zxid } = await zk.get('/t')
    expect([value, stat.numChildren, stat.cversion, zxid >= stat.pzxid]).to.deep.equal(['/t', 3, 3, true])
    expect(await zk.exists('/t')).to.deep.equal(stat)
    expect(await zk.exists('/missing')).to.equal(undefined)
    expect((await refused(zk.get('/missing'), 'NO_NODE')).path).to.equal('/missing')
  })

  it('getChildren, countDescendants: list sorted names, and count all levels', async () => {
    expect(await zk.getChildren('/t')).to.deep.equal(['Z', 'a', 'b'])
    expect([await zk.countDescendants('/t'), await zk.countDescendants('/t/b')]).to.deep.equal([4, 0])
    await refused(zk.getChildren('/missing'), 'NO_NODE')
    await refused(zk.countDescendants('/missing'), 'NO_NODE')
  })

  it('walk: yields parents before children, and siblings by name', async () => {
    const walked: unknown[] = []
    for await (const { path, value } of zk.walk('/t')) walked.push(path === value && path)
    expect(walked).to.deep.equal(['/t', '/t/Z', '/t/a', '/t/a/z', '/t/b'])
    await refused(zk.walk('/missing').next(), 'NO_NODE')
  })

  it('getEphemerals: lists those of its own session, at and below a path', async () => {
    for (const path of ['/t/ab', '/t/a/e']) await zk.create(path, 'x', { ephemeral: true })
    await other.create('/t/a/theirs', 'x', { ephemeral: true })
    expect(await zk.getEphemerals()).to.deep.equal(['/t/a/e', '/t/ab'])
    expect(await zk.getEphemerals('/t/a')).to.deep.equal(['/t/a/e'])
  })

  it('multiRead: has a result or an error for each step', async () => {
    const [data, missing, children] = await zk.multiRead([op.get('/t/a'), op.get('/missing'), op.getChildren('/t')])
    expect(data).to.deep.equal({ value: '/t/a', stat: await zk.exists('/t/a') })
    expect(missing).to.include({ code: 'NO_NODE', path: '/missing' })
    expect(children).to.deep.equal({ children: ['Z', 'a', 'b'], stat: await zk.exists('/t') })
    expect(await zk.multiRead([])).to.deep.equal([])
  })

  it('multiRead: sees no part of a transaction', async () => {
    for (const n of upTo(30)) {
      const writing = other.multi([op.set('/t/a', `${n}`), op.set('/t/b', `${n}`)])
      await zk.sync()
      const found = await zk.multiRead([op.get('/t/a'), op.get('/t/b')])
      const [a, b] = found.map(each => (each instanceof ZooKeeperError ? Number.NaN : each.stat.version))
      expect(a).to.equal(b)
      await writing
    }
  })

  it('sync, get: see the write of another process after a sync, with fresh, and with atLeast', async () => {
    for (const n of upTo(30)) {
      const { mzxid } = await other.set('/t', `${n}`)
      if (n % 3 === 0) expect((await zk.sync()) >= mzxid).to.equal(true)
      const options = [{}, { fresh: true }, { atLeast: mzxid }][n % 3]
      expect((await zk.get('/t', options)).value).to.equal(`${n}`)
    }
  })

  it('position, reach: C33: reads and mirrors have the write of another process', async () => {
    await using mirror = await zk.mirror('/t')
    for (const n of upTo(30)) {
      await other.set('/t/a', `${n}`)
      await zk.reach(other.position())
      expect([mirror.get('a'), (await zk.get('/t/a')).value]).to.deep.equal([`${n}`, `${n}`])
    }
    await zk.reach('0xffffffffffffffff')
    expect(zk.position()).to.not.equal('0xffffffffffffffff')
    for (const text of ['', '12', '0x', `0x${'1'.repeat(17)}`, 7n, undefined])
      await refused(zk.reach(text as string), 'BAD_ARGUMENTS')
  })
})
