/** D16: the data directory of a running peer is deleted, emptied, moved or replaced. Needs a build. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { expect } from 'chai'
import type * as Library from '../../../lib/index.ts'
import { type Client, connect, Peer, type PeerOptions, text } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { builtEntry, root } from '../../support/built.ts'
import { onBuild } from '../../support/children.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { backupOf, znodesIn } from '../../support/peers/backups.ts'
import { memoryStorage } from '../../support/peers/storages.ts'
import { codeOf, Heard, refused } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { TestEnsemble } from '../../support/test-ensemble.ts'
import { eventually, until } from '../../support/until.ts'

/** The times that the manual states. */
const [WINDOW_MS, POLL_MS, GRACE_MS] = [100, 1000, 5000]

const remove = (path: string) => rmSync(path, { recursive: true, force: true, maxRetries: 5 })
const causeOf = (peer: Pick<Peer, 'health'>) => peer.health().causes.find(({ code }) => code === 'disk-failed')
const noticed = (peer: Pick<Peer, 'health'>) => until('the cause', () => causeOf(peer) !== undefined, 20_000)
const filesOf = (folder: string) => readdirSync(folder, { recursive: true, encoding: 'utf8' })
const removeAll = (pattern: RegExp) => (dataDir: string) => {
  const names = filesOf(dataDir).filter(name => pattern.test(name))
  expect(names).not.to.deep.equal([])
  for (const name of names) remove(join(dataDir, name))
}
const moveAway = (dataDir: string) => renameSync(dataDir, `${dataDir}.moved`)

/** Creates znodes from eight callers, each until its first error. */
function load(zk: Client<string>, bytes: number) {
  const acknowledged = new Map<string, number>()
  let count = 0
  const caller = async (): Promise<void> => {
    for (;;) {
      const [path, beganAt] = [`/n${count++}`, steadyClock.now()]
      if ((await codeOf(zk.create(path, 'x'.repeat(bytes)))) !== 'OK') return
      acknowledged.set(path, beganAt)
    }
  }
  const running = () => until('writes', () => acknowledged.size > 20, 20_000)
  return { acknowledged, running, ended: Promise.all(Array.from({ length: 8 }, caller)) }
}

describe('D16: a peer whose data directory goes missing', function () {
  this.timeout(60_000)
  const peers: Peer[] = []
  let folder: string
  let dataDir: string
  let log: Heard

  async function open(options: Partial<PeerOptions> = { dataDir }): Promise<Peer> {
    peers.push(await Peer.open({ id: 1, clock: steadyClock, logger: log, ...options }))
    return peers.at(-1)!
  }
  const clientOf = (peer: Peer) => peer.client({ codec: text, sessionTimeoutMs: 40_000 })

  beforeEach(() => {
    folder = testFolder()
    dataDir = join(folder, 'data')
    log = new Heard()
  })
  afterEach(() => Promise.all(peers.splice(0).map(peer => peer.close())))

  it('takes the empty write by which a network client resumes its session, and serves its reads', async () => {
    const peer = await open({ dataDir, clientPort: { host: '127.0.0.1', port: 0 } })
    await using zk = await connect(`127.0.0.1:${peer.clientPort!.port}`, { codec: text, sessionTimeoutMs: 40_000 })
    await zk.create('/a', 'kept')
    remove(dataDir)
    await noticed(peer)
    // This is what the client sends first on its next connection.
    await (await clientOf(peer)).multi([])
    await refused(zk.set('/a', 'lost'), 'QUOTA_EXCEEDED')
    expect((await zk.get('/a')).value).to.equal('kept')
  })

  const mistakes: Record<string, (dataDir: string) => void> = {
    'is deleted': remove,
    'is emptied': removeAll(/^[^/\\]+$/),
    'is moved away': moveAway,
    'is deleted and created again': dataDir => {
      remove(dataDir)
      mkdirSync(dataDir)
    },
    'is replaced by a copy of itself': dataDir => {
      cpSync(dataDir, `${dataDir}.copy`, { recursive: true })
      moveAway(dataDir)
      renameSync(`${dataDir}.copy`, dataDir)
    },
    'loses the folder log': removeAll(/^log$/),
    'loses the folder tree': removeAll(/^tree$/),
    'loses its files *.log': removeAll(/\.log$/),
    'loses the tables of its tree': removeAll(/^tree.*\.ldb$/),
    'loses its manifests': removeAll(/MANIFEST/),
    'loses its files CURRENT': removeAll(/CURRENT/),
    'loses its identity': removeAll(/^identity$/),
    'loses its watermark': removeAll(/^mark$/),
  }
  for (const [what, mistake] of Object.entries(mistakes)) {
    it(`refuses writes, names the cause and makes a whole backup if it ${what}`, async () => {
      // The restart turns the checkpoint into a table.
      const former = await open()
      await (await clientOf(former)).create('/old', 'in a table')
      await backupOf(former)
      await former.close()
      const peer = await open({ dataDir, diskFreeBytesMin: 0 })
      const zk = await clientOf(peer)
      await zk.create('/new', 'in the log')
      mistake(dataDir)
      await noticed(peer)
      expect(causeOf(peer)!.message).to.include('deleted or moved').and.include(dataDir)
      expect(causeOf(peer)!.next).to.include('take a backup before it stops, and restore that')
      expect([peer.health().ok, peer.status.storageLow]).to.deep.equal([true, true])
      expect(log.has('error', 'deleted or moved', 'disk-failed')).to.equal(true)
      for (const call of [() => zk.create('/a'), () => zk.set('/new', ''), () => zk.delete('/new')])
        await refused(call, 'STORAGE_LOW', 'not-applied')
      for (let round = 0; round < 2; round++) {
        const znodes = await znodesIn(await backupOf(peer))
        expect(['/old', '/new'].map(path => znodes.has(path))).to.deep.equal([true, true])
      }
      expect((await (await clientOf(peer)).get('/new')).value).to.equal('in the log')
    })
  }

  // Large values fill LevelDB's buffer within the window, so that its write fails first.
  for (const bytes of [10, 500_000]) {
    it(`acknowledges writes of ${bytes} bytes only within the window, and their backup restores`, async () => {
      const peer = await open({ dataDir, checkpointLogBytes: 8 * 1024 * 1024 })
      const writes = load(await clientOf(peer), bytes)
      await writes.running()
      moveAway(dataDir)
      const deletedAt = steadyClock.now()
      remove(`${dataDir}.moved`)
      await writes.ended
      expect(Math.max(...writes.acknowledged.values()) - deletedAt).to.be.at.most(WINDOW_MS)
      writeFileSync(join(folder, 'backup'), await backupOf(peer))
      await peer.close()
      expect(existsSync(dataDir)).to.equal(false)
      const { code, stderr } = await vivarium([
        'restore',
        join(folder, 'backup'),
        '--data-dir',
        dataDir,
        '--ensemble',
        'new',
      ])
      expect(code, stderr).to.equal(0)
      const restored = await open({ dataDir, ensemble: 'new' })
      await clientOf(restored)
      expect([...writes.acknowledged.keys()].filter(path => restored.view.get(path) === undefined)).to.deep.equal([])
      expect(causeOf(restored)).to.equal(undefined)
    })

    it(`leaves all acknowledged writes of ${bytes} bytes in a directory that was moved`, async () => {
      const peer = await open()
      const writes = load(await clientOf(peer), bytes)
      await writes.running()
      moveAway(dataDir)
      await writes.ended
      await peer.close()
      const again = await open({ dataDir: `${dataDir}.moved` })
      await clientOf(again)
      expect([...writes.acknowledged.keys()].filter(path => again.view.get(path) === undefined)).to.deep.equal([])
    })
  }

  it('takes writes again when the directory is moved back', async () => {
    const peer = await open()
    const zk = await clientOf(peer)
    moveAway(dataDir)
    await noticed(peer)
    await backupOf(peer)
    renameSync(`${dataDir}.moved`, dataDir)
    await until('the end of the cause', () => causeOf(peer) === undefined)
    await zk.create('/a', 'kept')
    await peer.close()
    expect((await (await clientOf(await open())).get('/a')).value).to.equal('kept')
  })

  it('refuses writes until a restart if LevelDB has failed before the directory is moved back', async () => {
    const peer = await open()
    const zk = await clientOf(peer)
    await zk.create('/a', 'kept')
    // LevelDB needs a new file for the write that follows 4 MiB.
    for (let n = 0; n < 9; n++) await zk.create(`/n${n}`, 'x'.repeat(500_000))
    moveAway(dataDir)
    await backupOf(peer)
    expect(log.has('warn', 'the storage of the only voter has failed')).to.equal(true)
    renameSync(`${dataDir}.moved`, dataDir)
    expect((await znodesIn(await backupOf(peer))).has('/a')).to.equal(true)
    await refused(() => zk.create('/b'), 'STORAGE_LOW', 'not-applied')
    await peer.close()
    await (await clientOf(await open())).set('/a', 'again')
  })

  it('changes nothing in the directory of another peer that has taken its path', async () => {
    const peer = await open()
    const zk = await clientOf(peer)
    await zk.create('/first', 'x'.repeat(500_000))
    const other = join(folder, 'other')
    const program = `import { Peer } from 'vivarium'
      await Peer.open({ id: 1, dataDir: ${JSON.stringify(other)} }).then(peer => peer.client())
      console.log('open'); setInterval(() => {}, 1000)`
    const child = spawn(process.execPath, onBuild(program), { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] })
    await once(child.stdout, 'data').finally(() => child.kill('SIGKILL'))
    await once(child, 'exit')
    remove(dataDir)
    renameSync(other, dataDir)
    const state = () => filesOf(dataDir).map(name => `${name} ${statSync(join(dataDir, name)).mtimeMs}`)
    const before = state()
    await noticed(peer)
    expect(causeOf(peer)!.message).to.include('was replaced')
    for (let n = 0; n < 3; n++) expect((await znodesIn(await backupOf(peer))).has('/first')).to.equal(true)
    await peer.close()
    expect(state()).to.deep.equal(before)
  })

  it('does the same in the thread of start()', async () => {
    const { start } = await builtEntry<typeof Library>()
    const [port] = await freePorts(1)
    const env = { VIVARIUM_JOIN: `127.0.0.1:${port}`, VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_DATA_DIR: dataDir }
    const alone = { VIVARIUM_SECRET: 'sixteen bytes or more', VIVARIUM_VOTERS: '1' }
    await using zk = await start({ env: { ...env, ...alone }, wait: true, logger: log, sessionTimeoutMs: 40_000 })
    expect(zk.peer!.status.thread).to.equal(true)
    await zk.create('/a', 1)
    remove(dataDir)
    await noticed(zk)
    expect(await codeOf(zk.set('/a', 2))).to.equal('STORAGE_LOW')
    expect((await znodesIn(await backupOf(zk.peer as Peer))).has('/a')).to.equal(true)
  })

  describe('raises no alarm', () => {
    async function expectWrites(peer: Peer): Promise<void> {
      const zk = await clientOf(peer)
      // The polls run on real time. A backup checks all files.
      await pause(1.5 * POLL_MS)
      await backupOf(peer)
      await zk.create('/a')
      expect([causeOf(peer), log.lines.filter(line => /missing|replaced|measured/.test(line))]).to.deep.equal([
        undefined,
        [],
      ])
    }

    it('after process.chdir with a relative dataDir', async () => {
      const before = process.cwd()
      process.chdir(folder)
      await expectWrites(await open({ dataDir: 'data' }).finally(() => process.chdir(before)))
    })

    it('behind a symbolic link that a deploy points elsewhere', async () => {
      const current = join(folder, 'current')
      for (const release of ['1', '2']) mkdirSync(join(folder, release))
      symlinkSync(join(folder, '1'), current, 'junction')
      const peer = await open({ dataDir: join(current, 'data') })
      remove(current)
      symlinkSync(join(folder, '2'), current, 'junction')
      await expectWrites(peer)
      expect(readdirSync(join(folder, '2'))).to.deep.equal([])
    })

    it('if locks and diagnostics are deleted', async () => {
      const peer = await open()
      removeAll(/(LOCK|LOG|owner)$/)(dataDir)
      await expectWrites(peer)
    })

    it('for a storage of the user whose freeBytes rejects with ENOENT', async () => {
      const freeBytes = () => Promise.reject(Object.assign(new Error('no such file'), { code: 'ENOENT' }))
      await expectWrites(await open({ storage: Object.assign(memoryStorage(1), { freeBytes }), logger: new Heard() }))
    })
  })
})

describe('D16: three members, and data directories that are deleted', function () {
  this.timeout(60_000)
  let ensemble: TestEnsemble
  let folder: string
  const options = (id: number) => ({ dataDir: join(folder, `${id}`), historyKept: { changes: 100 } })
  const peer = (id: number) => ensemble.peers.get(id)!
  const removeOf = (...ids: number[]) => {
    for (const id of ids) moveAway(options(id).dataDir)
    for (const id of ids) remove(`${options(id).dataDir}.moved`)
  }
  async function restart(id: number): Promise<void> {
    await ensemble.close(id)
    await (await ensemble.open(id, options(id))).serving()
  }

  beforeEach(async () => {
    folder = testFolder()
    ensemble = await TestEnsemble.make('memory', 3)
    await Promise.all([1, 2, 3].map(id => ensemble.open(id, options(id))))
    await ensemble.serving()
  })
  afterEach(() => ensemble.end())

  for (const role of ['leader', 'follower']) {
    it(`the other two go on without the ${role}, which stops, and has the data again after a start`, async () => {
      const victim = role === 'leader' ? ensemble.leader : ensemble.followers[0]!
      const others = [1, 2, 3].filter(id => id !== victim)
      const clients = await Promise.all(others.map(id => ensemble.client(id)))
      await clients[0]!.create('/before')
      removeOf(victim)
      await noticed(peer(victim))
      expect((await znodesIn(await backupOf(peer(victim)))).has('/before')).to.equal(true)
      await eventually(async () => {
        await clients[0]!.create('/during', '', { sequential: true })
        expect(peer(victim).status.state).to.equal('failed')
      })
      expect(causeOf(peer(victim))!.message).to.include('deleted or moved')
      for (const zk of clients) await zk.create('/after', '', { sequential: true })
      expect(others.map(id => causeOf(peer(id)))).to.deep.equal([undefined, undefined])
      await restart(victim)
      expect(peer(victim).view.get('/before')).not.to.equal(undefined)
    })

    it(`a lock is released through the ${role}`, async () => {
      const victim = role === 'leader' ? ensemble.leader : ensemble.followers[0]!
      const zk = await ensemble.client(victim)
      const lease = await new Lock(zk, '/lock').acquire()
      removeOf(victim)
      await noticed(peer(victim))
      await lease.release()
      expect(await zk.getChildren('/lock').catch(() => [])).to.deep.equal([])
    })
  }

  it('a repair and a snapshot from the leader raise no alarm', async () => {
    const [member] = ensemble.followers as [number]
    const log = new Heard()
    await (await ensemble.client(ensemble.leader)).create('/a')
    await ensemble.close(member)
    remove(join(options(member).dataDir, 'tree'))
    await (await ensemble.open(member, { ...options(member), logger: log })).serving()
    await backupOf(peer(member))
    await (await ensemble.client(member)).create('/b')
    expect([log.has('damaged data'), log.has('deleted or moved')]).to.deep.equal([true, false])
  })

  it('the acknowledgement of such a follower makes no quorum', async () => {
    const [victim, third] = ensemble.followers as [number, number]
    const zk = await ensemble.client(ensemble.leader)
    await ensemble.close(third)
    removeOf(victim)
    await noticed(peer(victim))
    const since = steadyClock.now()
    await until('the end of the grace', () => steadyClock.now() - since > GRACE_MS)
    expect(await codeOf(zk.create('/a', '', { timeout: 2000 }))).not.to.equal('OK')
    expect(peer(victim).status.state).to.equal('failed')
  })

  it('a follower stops if LevelDB fails while its directory is away, and no acknowledged write is lost', async () => {
    const { leader } = ensemble
    const [victim, third] = ensemble.followers as [number, number]
    const zk = await ensemble.client(leader)
    await ensemble.close(third)
    const acknowledged: string[] = []
    const write = (path: string, bytes: number) =>
      zk.create(path, 'x'.repeat(bytes), { timeout: 2000 }).then(() => acknowledged.push(path), String)
    moveAway(options(victim).dataDir)
    // LevelDB needs a new file after 4 MiB.
    for (let n = 0; n < 12 && acknowledged.length === n; n++) await write(`/n${n}`, 500_000)
    renameSync(`${options(victim).dataDir}.moved`, options(victim).dataDir)
    expect(peer(victim).status.state).to.equal('failed')
    expect(causeOf(peer(victim))!.message).to.include('deleted or moved')
    for (const id of [leader, victim]) await ensemble.close(id)
    await Promise.all([victim, third].map(async id => (await ensemble.open(id, options(id))).serving()))
    expect(acknowledged).not.to.deep.equal([])
    expect(acknowledged.filter(path => peer(third).view.get(path) === undefined)).to.deep.equal([])
  })

  it('if all are deleted under writes, each gives backups with all acknowledged writes', async () => {
    const writes = load(await ensemble.client(ensemble.followers[0]!), 10)
    await writes.running()
    removeOf(1, 2, 3)
    await writes.ended
    for (const id of [1, 2, 3, 1, 2, 3]) {
      const znodes = await znodesIn(await backupOf(peer(id)))
      expect([...writes.acknowledged.keys()].filter(path => !znodes.has(path))).to.deep.equal([])
    }
  })
})
