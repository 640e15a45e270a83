/** The znode history, as the clients of a peer see it: in memory, on disk, after a restart and after a snapshot. */
import { expect } from 'chai'
import { type Client, Peer, type PeerOptions, Permission, text } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { codeOf } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('the history of znodes', () => {
  let dataDir: string
  let peer: Peer
  let zk: Client<string>

  const open = async (options: Partial<PeerOptions> = { historyKept: {} }) => {
    peer = await Peer.open({ id: 1, dataDir, ...options })
    zk = await peer.client({ codec: text })
  }
  beforeEach(() => {
    dataDir = testFolder()
  })
  afterEach(async () => {
    await peer.close()
  })

  for (const store of ['on disk', 'in memory'])
    it(`C23: keeps each version ${store} while later ones reuse the peer's buffers`, async () => {
      await open({ historyKept: {}, checkpointLogBytes: 1024, ...(store === 'on disk' ? {} : { dataDir: ':memory:' }) })
      const values = Array.from({ length: 40 }, (_, n) => `${n}`.repeat(600))
      for (const value of values) await zk.set('/config', value, { upsert: true })
      expect((await zk.history('/config')).map(({ after }) => after?.value).reverse()).to.deep.equal(values)
    })

  it('C23: has every version of a znode, before and after checkpoints and a restart', async () => {
    await open({ historyKept: {}, checkpointLogBytes: 2048 })
    const made = await zk.create('/config', 'v0').then(() => zk.exists('/config'))
    const zxids = [made!.czxid]
    for (let n = 1; n <= 60; n++) zxids.push((await zk.set('/config', `v${n}`)).mzxid)
    await zk.delete('/config')
    const check = async () => {
      for (const [n, zxid] of zxids.entries()) {
        const past = await zk.getAt('/config', zxid)
        expect([past?.value, past?.stat.version]).to.deep.equal([`v${n}`, n])
      }
      expect(await zk.getAt('/config', made!.czxid - 1n)).to.equal(undefined)
      const all = await zk.history('/config')
      expect(all.map(({ kind }) => kind)).to.deep.equal(['deleted', ...Array(60).fill('changed'), 'created'])
      expect(all.map(({ before }) => before?.value)).to.deep.equal([
        ...Array.from({ length: 61 }, (_, n) => `v${60 - n}`),
        undefined,
      ])
      expect(await zk.history('/config', { limit: 2 })).to.deep.equal(all.slice(0, 2))
      return all
    }
    const all = await check()
    expect(all[0]!.session).to.equal(zk.session!.id)
    await peer.close()
    await open()
    await check()
  })

  it('reports what differs in a subtree, and restores it', async () => {
    await open()
    await zk.multi([
      { kind: 'create', path: '/a', value: 'a', options: {} },
      { kind: 'create', path: '/a/b', value: 'b', options: {} },
      { kind: 'create', path: '/a/b/c', value: 'c', options: {} },
      { kind: 'create', path: '/a-b', value: 'other', options: {} },
    ])
    const { mzxid: before } = await zk.set('/a/b', 'b1')
    await zk.delete('/a/b', { recursive: true })
    await zk.create('/a/new', 'new')
    await zk.create('/a/new/below', 'new')
    await zk.set('/a', 'a1')
    const { mzxid: after } = await zk.set('/a-b', 'other1')
    const found = await zk.diff(before, after, '/a')
    expect(found.map(({ kind, path, before, after }) => [kind, path, before?.value, after?.value])).to.deep.equal([
      ['changed', '/a', 'a', 'a1'],
      ['deleted', '/a/b', 'b1', undefined],
      ['deleted', '/a/b/c', 'c', undefined],
      ['created', '/a/new', undefined, 'new'],
      ['created', '/a/new/below', undefined, 'new'],
    ])
    expect(await zk.restoreAt('/a', before)).to.deep.equal(['/a'])
    const inner = zk.chroot('/a')
    expect(await inner.restoreAt('/', before, { recursive: true })).to.deep.equal(['/new/below', '/new', '/b', '/b/c'])
    expect((await zk.get('/a/b/c')).value).to.equal('c')
    expect(await zk.exists('/a/new')).to.equal(undefined)
    expect((await zk.get('/a-b')).value).to.equal('other1')
    expect(await zk.restoreAt('/a', before, { recursive: true })).to.deep.equal([])
  })

  it('restores the missing ancestors of a znode as they were, and none of their other children', async () => {
    await open()
    const acl = [{ perms: Permission.READ | Permission.CREATE, scheme: 'world', id: 'anyone' }]
    await zk.create('/top/a/b/other', 'other', { parents: true })
    await zk.create('/top/a/b/c', 'c')
    await zk.setAcl('/top/a', acl)
    const { mzxid: before } = await zk.set('/top/a', 'a')
    await zk.delete('/top/a', { recursive: true })
    await zk.set('/top', 'later')
    expect(await zk.restoreAt('/top/a/b/c', before)).to.deep.equal(['/top/a', '/top/a/b', '/top/a/b/c'])
    expect([(await zk.get('/top')).value, (await zk.get('/top/a')).value]).to.deep.equal(['later', 'a'])
    expect((await zk.getAcl('/top/a')).acl).to.deep.equal(acl)
    expect(await zk.getChildren('/top/a/b')).to.deep.equal(['c'])

    await zk.delete('/top/a', { recursive: true })
    expect(await zk.chroot('/top/a').restoreAt('/b/c', before)).to.deep.equal(['/', '/b', '/b/c'])
  })

  it('restores nothing above a chroot, and says so', async () => {
    await open()
    await zk.create('/a/b/c', 'c', { parents: true })
    const before = await zk.sync()
    await zk.delete('/a', { recursive: true })
    const refusal = await zk
      .chroot('/a/b')
      .restoreAt('/c', before)
      .catch(error => error)
    expect(refusal.message).to.match(/^NO_NODE: restoreAt \/c: the parent of the chroot is missing. .*without/)
    expect(await zk.exists('/a')).to.equal(undefined)
  })

  it('says which children keep it from deleting a znode that did not exist', async () => {
    await open()
    const before = await zk.sync()
    await zk.create('/a/b/held', '', { parents: true, ephemeral: true })
    const alone = await zk.restoreAt('/a', before).catch(error => error)
    expect(alone.message).to.match(/^NOT_EMPTY: restoreAt: \/a did not exist at 0x\w+, .*recursive: true/)
    const whole = await zk.restoreAt('/a', before, { recursive: true }).catch(error => error)
    expect(whole.message).to.match(/^NOT_EMPTY: restoreAt: \/a\/b did not exist .*ephemeral/)
    expect(whole).to.include({ path: '/a/b', outcome: 'not-applied' })
  })

  it('refuses a zxid that is too old, and names the earliest zxid', async () => {
    await open({ historyKept: { changes: 10 }, checkpointLogBytes: 1024 })
    const first = await zk.create('/a', '0').then(() => zk.exists('/a'))
    let last = first!.mzxid
    for (let n = 1; n <= 100; n++) last = (await zk.set('/a', `${n}`)).mzxid
    const refusal = await zk.getAt('/a', first!.mzxid).catch(error => error)
    expect(refusal.code).to.equal('HISTORY_PURGED')
    const earliest = BigInt(/begins at (0x[0-9a-f]+)/.exec(refusal.message)![1]!)
    expect((await zk.getAt('/a', earliest))!.value).to.equal(`${earliest - first!.mzxid}`)
    expect(await codeOf(zk.getAt('/a', earliest - 1n))).to.equal('HISTORY_PURGED')
    expect(await codeOf(zk.diff(earliest - 1n, last, '/'))).to.equal('HISTORY_PURGED')
    expect(await codeOf(zk.getAt('/a', last + 1000n))).to.equal('BAD_ARGUMENTS')
    expect(await codeOf(zk.getAt('/a', 5 as never))).to.equal('BAD_ARGUMENTS')
    expect(await codeOf(zk.getAt('a', last))).to.equal('BAD_ARGUMENTS')
    expect(await codeOf(zk.diff(last, earliest, '/'))).to.equal('BAD_ARGUMENTS')
    expect(await codeOf(zk.history('/a', { limit: 0 }))).to.equal('BAD_ARGUMENTS')
  })

  it('is not kept by default', async () => {
    await open({})
    expect(await codeOf(zk.history('/'))).to.equal('UNIMPLEMENTED')
    for (const historyKept of [true, { changes: 0 }, { bites: 7 }])
      expect(await codeOf(Peer.open({ id: 1, dataDir: ':memory:', historyKept } as never))).to.equal('BAD_OPTIONS')
  })

  it('shows only what both the past and the current ACL permit', async () => {
    await open()
    const everybody = [{ perms: Permission.ALL, scheme: 'world', id: 'anyone' }]
    const one = [{ perms: Permission.ALL, scheme: 'digest', id: 'ada:x' }]
    const { czxid: opened } = (await zk.create('/a', 'open').then(() => zk.exists('/a')))!
    await zk.setAcl('/a', one)
    const { mzxid: secret } = await zk.set('/a', 'secret')
    const unprivileged = await peer.client({ codec: text, identities: [] })
    for (const zxid of [opened, secret]) expect(await codeOf(unprivileged.getAt('/a', zxid))).to.equal('NO_AUTH')
    expect(await codeOf(unprivileged.history('/a'))).to.equal('NO_AUTH')
    expect(await unprivileged.diff(opened, secret, '/')).to.deep.equal([])
    await zk.setAcl('/a', everybody)
    const { mzxid: last } = await zk.set('/a', 'open again')
    expect((await unprivileged.getAt('/a', opened))!.value).to.equal('open')
    expect(await codeOf(unprivileged.getAt('/a', secret))).to.equal('NO_AUTH')
    expect((await unprivileged.history('/a')).map(({ after }) => after?.value)).to.deep.equal(['open again', 'open'])
    expect(
      (await unprivileged.diff(opened, last, '/')).map(({ before, after }) => [before?.value, after?.value]),
    ).to.deep.equal([['open', 'open again']])
  })
})

describe('the history of znodes in an ensemble', () => {
  it('C23: travels with a snapshot', async () => {
    const kept = { historyKept: {}, checkpointLogBytes: 1024, logBytesKept: 0 }
    await using ensemble = await openEnsemble(3, { peer: kept })
    const zk = await ensemble.client(1, { codec: text })
    await zk.create('/a', '0')
    const { mzxid: early } = await zk.set('/a', '1')
    ensemble.kill(2)
    let late = early
    for (let n = 2; n < 200; n++) late = (await zk.set('/a', `${n}`)).mzxid
    expect((await zk.getAt('/a', early))!.value).to.equal('1')
    await ensemble.restart(2)
    const other = await ensemble.client(2, { codec: text })
    await other.sync('/')
    expect(await other.history('/a', { limit: 1000 })).to.deep.equal(await zk.history('/a', { limit: 1000 }))
    expect((await other.getAt('/a', early))!.value).to.equal('1')
    const { mzxid: last } = await other.set('/a', 'last')
    expect((await other.getAt('/a', late))!.value).to.equal('199')
    expect((await other.getAt('/a', last))!.value).to.equal('last')
  })
})
