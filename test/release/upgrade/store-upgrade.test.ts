/** A fleet with a store between this release and the real code of 0.4, which compares no stores and reads no changes. */
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { bufferCount, firstValueFrom } from 'rxjs'
import { connect, durable, type Peer, type PeerOptions } from '../../../lib/index.js'
import { IdAllocator, Topic } from '../../../lib/recipes/index.js'
import { vivarium } from '../../support/command-line.js'
import { rejectionOf } from '../../support/refusal.js'
import { backedUp } from '../../support/stores/backed-up.js'
import { testFolder } from '../../support/temporary-folders.js'
import { eventually } from '../../support/until.js'
import { buildRelease, hasCommit, present, RELEASE_0_4, type Release } from './releases.js'

const SECRET = 'the secret of both releases'

describe(`a store beside ${RELEASE_0_4}`, function () {
  this.timeout(120_000)
  const folder = testFolder()
  const peers: Peer[] = []
  let old: Release
  before(async function () {
    if (!hasCommit(RELEASE_0_4)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${RELEASE_0_4}`)
      this.skip()
    }
    old = await buildRelease(RELEASE_0_4, join(folder, RELEASE_0_4))
  })
  afterEach(() => Promise.all(peers.splice(0).map(peer => peer.close())))

  const urlOf = (name: string) => pathToFileURL(join(folder, name)).href

  /** Opens a member, which must see the writes of all before it, and adds one. */
  async function open(
    release: Release,
    store: string,
    dataDir = ':memory:',
    options: Partial<PeerOptions> = {},
  ): Promise<Peer> {
    const transport = release.tcp({ host: '127.0.0.1', port: 0, secret: SECRET })
    const peer = await release.Peer.open({ store, dataDir, transport, bootstrap: 'single', ...options })
    const count = peers.push(peer)
    const zk = await peer.client()
    await zk.create(`/${count}`)
    for (let each = 1; each < count; each++) await zk.get(`/${each}`)
    expect(peer.health().causes.map(({ code }) => code)).not.to.include('store-conflict')
    return peer
  }

  it('keeps every write in a rollout of two instances, and in one back', async () => {
    for (const release of [old, old, present, present, old, old]) {
      await open(release, urlOf('rollout'))
      await peers.at(-3)?.close()
    }
  })

  it('tells a client of the store that 0.4 cannot serve it, and serves it from the first later member', async () => {
    const store = urlOf('clients')
    const leader = await open(old, store)
    await eventually(async () => {
      const { message } = await rejectionOf(connect(store, { secret: SECRET, connectTimeoutMs: 300 }))
      expect(message).to.include('it runs release 0.4 or earlier')
    })
    await open(present, store)
    await using zk = await connect(store, { secret: SECRET })
    await zk.create('/lease', new Uint8Array(), { ephemeral: true })
    await (await leader.client()).get('/lease', { fresh: true })
  })

  const command = async (store: string, ...flags: string[]) =>
    (await vivarium(['store', store, ...flags], { env: { VIVARIUM_SECRET: SECRET } })).stdout

  async function openWithChanges(store: string, dataDir?: string): Promise<Peer> {
    const peer = await open(present, store, dataDir, { storeBackupMs: 100, sessionTimeoutMaxMs: 4000 })
    await backedUp(peer)
    await (await peer.client()).create('/change')
    await backedUp(peer)
    expect(await command(store)).to.match(/^latest .* a base and changes$/m)
    return peer
  }

  async function expectChange(peer: Peer): Promise<void> {
    await (await peer.client()).get('/change')
  }

  it('A19: goes back by a rollout, with only bases beside a member of 0.4', async () => {
    const store = urlOf('back')
    const first = await openWithChanges(store)
    const second = await open(old, store)
    await backedUp(first)
    expect(await command(store)).to.match(/^latest .* a base$/m)
    await first.close()
    await (await second.client()).create('/later')
    await second.close()
    const next = await open(old, store)
    await expectChange(next)
    await (await next.client()).get('/later')
  })

  it('A19: goes back after a graceful stop, and 0.4 leaves no part of a copy behind', async () => {
    const store = urlOf('stopped')
    await (await openWithChanges(store)).close()
    const parts = () => readdirSync(join(folder, 'stopped')).filter(name => name.startsWith('backup-'))
    const ofCopies = parts().sort().slice(0, -1)
    expect(await command(store)).to.include('hourly')
    const next = await open(old, store)
    await expectChange(next)
    await next.close()
    expect(parts().filter(name => ofCopies.includes(name))).to.eql([])
    expect(await command(store)).to.not.include('hourly')
    await expectChange(await open(present, store))
  })

  it('C23: has a history of znodes that 0.4 passes over in a snapshot and in the store, and reads on a disk', async () => {
    const [store, dataDir] = [urlOf('history'), join(folder, 'history-data')]
    const kept = { historyKept: {} }
    const changesAt = async (peer: Peer) => (await (await peer.client()).history('/1')).length
    await (await open(present, store, ':memory:', kept)).close()
    const restored = await open(present, store, dataDir, kept)
    expect(await changesAt(restored)).to.equal(1)
    await (await open(old, store, ':memory:', kept)).close()
    await restored.close()
    cpSync(join(folder, 'history'), join(folder, 'history-copy'), { recursive: true })
    await (await open(old, urlOf('history-copy'))).close()
    peers.pop()
    expect(await changesAt(await open(old, store, dataDir, kept))).to.equal(1)
  })

  it('A19: is refused by 0.4 after a crash, until one command has compacted it', async () => {
    const first = await openWithChanges(urlOf('running'))
    cpSync(join(folder, 'running'), join(folder, 'crashed'), { recursive: true })
    await first.close()
    const store = urlOf('crashed')
    expect(await rejectionOf(open(old, store))).to.include({ code: 'DATA_TOO_NEW' })
    await command(store, '--compact')
    await expectChange(await open(old, store))
  })

  it('is compacted by a member whose leader has returned from its disk with 0.4', async () => {
    const [store, dataDir] = [urlOf('returned'), join(folder, 'returned-data')]
    const first = await openWithChanges(store, dataDir)
    cpSync(join(folder, 'returned'), join(folder, 'at-crash'), { recursive: true })
    await first.close()
    const transport = old.tcp({ host: '127.0.0.1', port: 0, secret: SECRET })
    await using leader = await old.Peer.open({ store: urlOf('at-crash'), dataDir, transport, bootstrap: 'single' })
    const causes = () => leader.health().causes.map(({ code }) => code)
    await eventually(() => expect(causes()).to.include('store-conflict'))
    await using _ = await open(present, urlOf('at-crash'))
    await eventually(() => expect(causes()).to.not.include('store-conflict'))
  })

  it('confirms a write under a leader of 0.4, and refuses to at a server of 0.4 in memory', async () => {
    const transport = old.tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of both releases' })
    const [store, clientPort] = [urlOf('durable'), { host: '127.0.0.1', port: 0 }]
    const leader = await old.Peer.open({ store, dataDir: ':memory:', transport, bootstrap: 'single', clientPort })
    peers.push(leader)
    await using remote = await connect(`127.0.0.1:${leader.clientPort!.port}`)
    await remote.create('/1')
    expect(await durable(remote).catch(({ code }) => code)).to.equal('UNIMPLEMENTED')
    expect(await new IdAllocator(remote, '/ids').next()).to.equal(1)
    const zk = await (await open(present, store)).client()
    await zk.create('/durable')
    await durable(zk)
    expect(leader.status.role).to.equal('leading')
  })

  it('A21: gives no id twice, and a topic its gap, although each restore by 0.4 drops the list of losses @long', async () => {
    const ids = new Set<number>()
    const options = { storeBackupMs: 1000, sessionTimeoutMaxMs: 4000 }
    let since: string | undefined
    for (const round of [0, 1, 2]) {
      await open(old, urlOf(`ids-${round}`), ':memory:', options)
      const zk = await (await open(present, urlOf(`ids-${round}`), ':memory:', options)).client()
      const topic = new Topic(zk, '/news')
      const records = firstValueFrom(topic.messages$({ since }).pipe(bufferCount(round === 0 ? 2 : 3)))
      await durable(zk, () => Promise.all([topic.publish(Uint8Array.of(round)), zk.delete('/1'), zk.delete('/2')]))
      expect((await records).map(({ type }) => type).join()).to.equal(
        round === 0 ? 'start,message' : 'start,gap,message',
      )
      since = (await records).at(-1)!.token
      ids.add(await new IdAllocator(zk, '/ids').next())
      cpSync(join(folder, `ids-${round}`), join(folder, `ids-${round + 1}`), { recursive: true })
      await Promise.all(peers.splice(0).map(peer => peer.close()))
    }
    expect(ids.size).to.equal(3)
  })

  it('lists the service of a member under a leader of 0.4, which keeps it through its own changes', async () => {
    const store = urlOf('service')
    const leader = await open(old, store)
    const named = await open(present, store, ':memory:', { service: 'orders' })
    await eventually(() => expect(named.memberList.members[named.id]).to.include({ service: 'orders' }))
    await open(old, store)
    await (await named.client()).sync('/')
    expect(named.memberList.members[named.id]).to.include({ service: 'orders' })
    expect(leader.status.diverged).to.equal(false)
  })

  it('lets the command use the default client port of a member of 0.4, with VIVARIUM_STORE set', async () => {
    const store = urlOf('command')
    const peer = await open(old, store, ':memory:', { clientPort: { host: '127.0.0.1', port: 0 } })
    const env = { VIVARIUM_SERVER: '', VIVARIUM_STORE: store, VIVARIUM_SECRET: SECRET }
    const ended = await vivarium(['set', '/1', 'a'], { env, defaultServer: `127.0.0.1:${peer.clientPort!.port}` })
    expect(ended).to.include({ code: 0, stderr: '' })
  })

  it('opens a directory that remembers the URL of its store', async () => {
    const [store, dataDir] = [urlOf('disk'), join(folder, 'data')]
    for (const release of [old, present, old, present]) await (await open(release, store, dataDir)).close()
    const file = readdirSync(dataDir).find(name => /join/i.test(name))!
    expect(readFileSync(join(dataDir, file), 'utf8')).to.include(`"storeUrl":"${store}"`)
  })
})
