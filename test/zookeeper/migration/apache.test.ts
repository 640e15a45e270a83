/** The migration and the rollback of docs/zookeeper/migrating.md, with real servers of Apache ZooKeeper. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom, skip } from 'rxjs'
import { differingPaths } from '../../../lib/cli/migration/tree-copy.ts'
import { readDataDir, readLoneSnapshot } from '../../../lib/cli/migration/zookeeper/data-dir.ts'
import { type Client, type Peer, text } from '../../../lib/index.ts'
import { fenceOf } from '../../../lib/model/fence.ts'
import { ttlSentinel } from '../../../lib/model/tree/znode.ts'
import { zxidFromBigint } from '../../../lib/model/zxid.ts'
import { Lock, Topic } from '../../../lib/recipes/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { type ApacheEnsemble, apacheAbsence } from '../../support/zookeeper/apache-ensemble.ts'
import { connectAsOwner, contentOf, exits, OWNER, openPeer, type Tree, treeOf } from './trees.ts'
import { DAY_MS } from './workload.ts'
import { filesOf, fuzzySnapshots, loadAndKill, startApache } from './written-by-apache.ts'

describe('a move from and to Apache ZooKeeper', function () {
  this.timeout(300_000)
  const folder = testFolder()
  let apache: ApacheEnsemble
  let expected: Tree
  const opened: (Peer | Client)[] = []
  let places = 0
  const newPlace = () => join(folder, String(places++))
  const logDir = () => join(folder, 'logs')

  before(async function () {
    if (apacheAbsence() !== undefined) {
      console.log(`    skipped: ${apacheAbsence()}`)
      this.skip()
    }
    apache = await startApache(logDir())
    expected = await loadAndKill(apache, logDir(), join(folder, 'live'))
    for (const id of [1, 2, 3]) cpSync(apache.server(id).dataDir, join(folder, `server-${id}`), { recursive: true })
    cpSync(logDir(), join(folder, 'logs-2'), { recursive: true })
  })
  afterEach(() => Promise.all(opened.splice(0).map(each => each.close())))
  after(() => apache?.stop())

  function copyOfServer(id = 1): string {
    const place = newPlace()
    cpSync(join(folder, `server-${id}`), place, { recursive: true })
    return place
  }

  async function peerWith(options?: Parameters<typeof openPeer>[0]) {
    const open = await openPeer({ containerCheckIntervalMs: 3_600_000, ...options })
    opened.push(open.peer)
    return open
  }

  async function imported(...source: string[]) {
    const dataDir = newPlace()
    return { dataDir, ...(await exits(0, ['import', ...source, '--data-dir', dataDir, '--yes'])) }
  }

  async function refusal(code: number, ...source: string[]): Promise<string> {
    const dataDir = newPlace()
    const { stderr } = await exits(code, ['import', ...source, '--data-dir', dataDir, '--yes'])
    expect(existsSync(dataDir)).to.equal(false)
    return stderr
  }

  /** A copy that needs all its logs. */
  function withFirstSnapshot(): string {
    const source = copyOfServer()
    for (const file of filesOf(source, 'snapshot').slice(1)) rmSync(file)
    return source
  }

  function flipByte(file: string, offset: number): void {
    const bytes = readFileSync(file)
    bytes[offset]! ^= 1
    writeFileSync(file, bytes)
  }

  for (const [index, extension] of ['', '.gz', '.snappy'].entries()) {
    const id = index + 1
    const logs = () => (id === 2 ? join(folder, 'logs-2') : undefined)

    it(`keeps all data, ACLs and Stats from snapshot.ZXID${extension} and its logs`, async () => {
      const { dataDir, stderr } = await imported(copyOfServer(id), ...(id === 2 ? ['--log-dir', logs()!] : []))
      expect(stderr).to.match(new RegExp(`read .*snapshot\\.[0-9a-f]{9}${extension} and`))
      expect(stderr).to.include('the tree has the digest').and.include('left out: /app/limited/ephemeral')
      expect((await vivarium(['fsck', dataDir])).code).to.equal(0)
      expect(await treeOf((await peerWith({ dataDir })).zk)).to.deep.equal(expected)
    })

    it(`reaches the same tree from each older snapshot of server ${id}, when the newer ones are damaged${id === 1 ? '' : ' @long'}`, async () => {
      const source = copyOfServer(id)
      const { znodes } = await readDataDir(source, { logDir: logs() })
      const newer = filesOf(source, 'snapshot').slice(1).reverse()
      expect(newer).not.to.deep.equal([])
      for (const [index, file] of newer.entries()) {
        const middle = readFileSync(file).length >> 1
        if (index % 2 === 0) truncateSync(file, middle)
        else writeFileSync(file, readFileSync(file).fill(7, middle, (1.1 * middle) | 0))
        const older = await readDataDir(source, { logDir: logs() })
        expect(older.notes.join()).to.include(`${file} cannot be read`)
        expect(differingPaths(older.znodes, znodes), file).to.deep.equal([])
        rmSync(file)
      }
    })
  }

  it('keeps all Stats in a copy from the running ensemble', async () => {
    expect(await treeOf((await peerWith({ dataDir: join(folder, 'live') })).zk)).to.deep.equal(expected)
  })

  it('begins an ensemble with two empty members, in a later epoch and with the next sequence number', async () => {
    const { dataDir } = await imported(copyOfServer(), '--id', '2', '--ensemble', 'shop')
    const network = memoryNetwork()
    const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
    const open = (id: number) => {
      const transport = memory({ network, name: String(id) })
      return peerWith({ id, ensemble: 'shop', members, transport, dataDir: id === 2 ? dataDir : newPlace() })
    }
    const all = await Promise.all([1, 2, 3].map(open))
    for (const { zk } of all) expect(await treeOf(zk)).to.deep.equal(expected)
    const { zk } = all[2]!
    expect(await zk.create('/app/queue/item-', undefined, { sequential: true })).to.equal('/app/queue/item-0000000020')
    const accepted = BigInt(readFileSync(join(folder, 'server-1/version-2/acceptedEpoch'), 'utf8'))
    expect((await zk.sync()) >> 32n > accepted).to.equal(true)
  })

  for (const target of ['a data directory', 'a running ensemble'])
    it(`keeps containers, TTLs and quotas in ${target}`, async () => {
      const source = copyOfServer()
      const dataDir = target === 'a data directory' ? (await imported(source)).dataDir : newPlace()
      const [adminServer] = await freePorts(1)
      const first = await peerWith({
        dataDir,
        clientPort: { port: 0, adminServer: { port: adminServer!, snapshots: true } },
      })
      if (target === 'a running ensemble')
        await exits(0, ['import', source, '--server', first.server, '--auth', OWNER, '--overwrite', '--yes'])
      expect(contentOf(await treeOf(first.zk))).to.deep.equal(contentOf(expected))
      const { znodes } = await readLoneSnapshot(await download(adminServer!, newPlace()))
      expect(znodes.get('/app/ttl')!.owner).to.equal(ttlSentinel(DAY_MS))
      await first.peer.close()
      const { zk } = await peerWith({ dataDir, containerCheckIntervalMs: 100 })
      const usage = await zk.withCodec(text).get('/zookeeper/quota/app/limited/zookeeper_stats')
      expect(usage.value).to.equal('count=2,bytes=5')
      await zk.delete('/app/container/child')
      await firstValueFrom(zk.exists$('/app/container').pipe(filter(({ stat }) => stat === undefined)))
    })

  it('leaves out a torn last txn, and says so', async () => {
    const source = withFirstSnapshot()
    const log = filesOf(source, 'log').at(-1)!
    truncateSync(log, readFileSync(log).findLastIndex(byte => byte !== 0) - 5)
    const { dataDir, stderr } = await imported(source)
    expect(stderr).to.include(`${basename(log)}: the unfinished txn`)
    expect(await treeOf((await peerWith({ dataDir })).zk)).to.deep.equal(expected)
  })

  it('refuses a damaged log, and imports what is before the damage with --until', async () => {
    const source = withFirstSnapshot()
    flipByte(filesOf(source, 'log')[1]!, 1000)
    const until = /unreadable record.*--until (\w+)/.exec(await refusal(65, source))![1]!
    for (const each of [source, copyOfServer()])
      expect((await imported(each, '--until', until)).stderr).to.include(`digest that ZooKeeper recorded for ${until}`)
    expect(await refusal(64, copyOfServer(), '--until', '0x1000fffff')).to.include('the logs have no txn')
  })

  it('refuses logs with a gap', async () => {
    const source = withFirstSnapshot()
    rmSync(filesOf(source, 'log')[1]!)
    expect(await refusal(65, source)).to.include('txns are missing')
  })

  it('refuses logs that end before a snapshot does, and a fuzzy snapshot alone', async () => {
    const source = copyOfServer()
    for (const file of filesOf(source, 'log').slice(1)) rmSync(file)
    const fuzzy = (await fuzzySnapshots(source)).at(-1)!
    const snapshots = filesOf(source, 'snapshot')
    for (const file of snapshots.slice(snapshots.indexOf(fuzzy) + 1)) rmSync(file)
    expect(await refusal(65, source)).to.include('the logs end before')
    expect(await refusal(65, fuzzy)).to.include('has only parts of the txns')
  })

  it('asks for the dataLogDir, and never takes the snapshots for all data', async () => {
    expect(await refusal(64, copyOfServer(2))).to.include('--log-dir')
  })

  it('K1: goes back to three servers by a snapshot, copies later writes, and returns, with growing fences @long', async () => {
    const [adminServer] = await freePorts(1)
    const { dataDir } = await imported(copyOfServer())
    const { zk, server } = await peerWith({
      dataDir,
      clientPort: { port: 0, adminServer: { port: adminServer!, snapshots: true } },
    })
    await zk.set('/app/empty', Buffer.from('written by vivarium'))
    const topicOf = (client: Client) => new Topic(client.withCodec(text), '/topic')
    const fenceAt = (client: Client) => new Lock(client, '/lock').run(({ fence }) => fence)
    await topicOf(zk).publish('read')
    const { token } = await firstValueFrom(topicOf(zk).messages$())
    await topicOf(zk).publish('unread')
    await zk.create('/lock')
    const before = await fenceAt(zk)
    const snapshot = await download(adminServer!, newPlace())
    rmSync(logDir(), { recursive: true })
    for (const { dataDir } of apache.servers) {
      rmSync(join(dataDir, 'version-2'), { recursive: true })
      cpSync(snapshot, join(dataDir, 'version-2', basename(snapshot)))
    }
    await apache.restart(1, 2, 3)
    const back = await connectAsOwner(apache.connectString)
    opened.push(back)
    expect(await treeOf(back)).to.deep.equal(withFences(await treeOf(zk)))
    const after = await fenceAt(back)
    expect(after).to.be.above(before)
    const resumed = await firstValueFrom(topicOf(back).messages$({ since: token }).pipe(skip(1)))
    expect(resumed).to.include({ type: 'message', value: 'unread' })

    const target = ['--server', apache.connectString, '--auth', OWNER, '--yes', '--path', '/app']
    await exits(0, ['import', '--from', server, '--from-auth', OWNER, ...target, '--to', '/by/wire'])
    await exits(0, ['import', snapshot, ...target, '--to', '/by/file'])
    for (const path of ['/by/wire', '/by/file'])
      expect(contentOf(await treeOf(back, path))).to.deep.equal(contentOf(await treeOf(zk, '/app')))

    await back.close()
    const leader = apache.server(await apache.leader())
    await apache.kill(1, 2, 3)
    const again = await imported(leader.dataDir, ...(leader === apache.server(2) ? ['--log-dir', logDir()] : []))
    expect(await fenceAt((await peerWith({ dataDir: again.dataDir })).zk)).to.be.above(after)
  })
})

/** The tree with its fence in place of each zxid. */
function withFences(tree: Tree): Tree {
  for (const { stat } of Object.values(tree))
    for (const name of ['czxid', 'mzxid', 'pzxid'])
      Reflect.set(stat, name, BigInt(fenceOf(zxidFromBigint(Reflect.get(stat, name)))))
  return tree
}

/** Resolves with the file, named as ZooKeeper needs it. */
async function download(adminPort: number, folder: string): Promise<string> {
  const headers = { authorization: 'digest owner:secret', connection: 'close' }
  const answer = await fetch(`http://127.0.0.1:${adminPort}/commands/snapshot`, { headers })
  const file = join(folder, `snapshot.${answer.headers.get('last_zxid')!.slice(2)}`)
  mkdirSync(folder)
  writeFileSync(file, Buffer.from(await answer.arrayBuffer()))
  return file
}
