/** What main.ts runs on Windows. It uses the built package, as an application does. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, get, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { connect, json, Peer, type PeerOptions, syncFolder, text } from 'vivarium'
import { adminHandler } from 'vivarium/http'
import { openStore } from 'vivarium/store'
import { storeChecks } from 'vivarium/testing/compliance'
import { ipc } from 'vivarium/transports/ipc'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { MEMBER_OUTPUT, memberProgram } from '../member-program.ts'

const COMMAND = builtFile('lib', 'cli', 'main.js')

/** `fetch` turns keep-alive on before it connects, which Wine refuses. */
async function download(url: URL): Promise<string> {
  const [response] = (await once(get(url, { agent: false }), 'response')) as [IncomingMessage]
  expect(response.statusCode).to.equal(200)
  return textOf(response)
}

describe('on Windows', function () {
  this.timeout(90_000)
  /** Below the root, whose path is not ASCII under Wine. */
  let folder: string
  const programs: RunningProgram[] = []
  before(() => expect(process.platform).to.equal('win32'))
  beforeEach(() => {
    folder = testFolder(join(root, 'dist', 'windows', 'grün-'))
  })
  afterEach(async () => {
    await kill(...programs.splice(0))
    // A process that has just ended may still have it as its working directory. Only this call retries after that.
    await rm(folder, { recursive: true, force: true, maxRetries: 10 })
  })

  function node(...args: string[]): RunningProgram {
    const program = new RunningProgram(process.execPath, args, { cwd: folder, input: true, lineWaitMs: 60_000 })
    programs.push(program)
    return program
  }
  const member = (options: PeerOptions, ...port: string[]) =>
    node(builtFile('windows', 'member.js'), JSON.stringify(options), ...port)

  async function kill(...killed: RunningProgram[]): Promise<void> {
    for (const program of killed) program.signal('SIGKILL')
    await Promise.all(killed.map(({ ended }) => ended))
  }

  /** Kills the programs in the middle of the first one's writes. Returns the last acknowledged value. */
  async function killWhileWriting(writer: RunningProgram, ...others: RunningProgram[]): Promise<number> {
    await writer.line(/^serving/)
    writer.type('write')
    const [, first] = await writer.line(/^acknowledged (\d+)/)
    await writer.line(new RegExp(`^acknowledged ${Number(first) + 20}$`))
    await kill(writer, ...others)
    return Math.max(...writer.lines.map(line => Number(/^acknowledged (\d+)/.exec(line)?.[1] ?? 0)))
  }

  function run(...words: string[]): Promise<{ readonly code: number; readonly printed: string }> {
    return new Promise(resolve =>
      execFile(process.execPath, [COMMAND, ...words], { cwd: folder }, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : Number(error.code), printed: `${stdout}${stderr}` }),
      ),
    )
  }
  async function vivarium(...words: string[]): Promise<string> {
    const { code, printed } = await run(...words)
    expect(code, `vivarium ${words.join(' ')}: ${printed}`).to.equal(0)
    return printed
  }

  /** Opens a lone peer, adds 1 to /count and returns the result. */
  async function count(options: PeerOptions): Promise<number> {
    await using peer = await Peer.open(options)
    const zk = await peer.client<number>({ codec: json })
    await zk.create('/count', 0, { ifMissing: true })
    return (await zk.update('/count', value => value! + 1)).value!
  }
  const failureOf = (work: Promise<unknown>) => work.then(() => 'resolved', String)

  describe('a lone peer', () => {
    for (const thread of [false, true]) {
      it(`starts again after close() and after a kill, with thread: ${thread}`, async () => {
        const options = { id: 1, dataDir: join(folder, '数据 #1 100%'), thread, historyKept: { bytes: 1 << 20 } }
        for (const start of [1, 2]) expect(await count(options)).to.equal(start)
        expect(await readdir(join(options.dataDir, 'log'))).to.not.include('LOG')
        const acknowledged = await killWhileWriting(member(options))
        expect(await count(options)).to.be.within(acknowledged + 1, acknowledged + 2)
      })
    }

    it('starts again in a folder whose path is ASCII, where LevelDB writes its LOG', async () => {
      const { PUBLIC } = process.env
      const dataDir = testFolder(join(PUBLIC!, 'vivarium-'))
      for (const start of [1, 2]) expect(await count({ id: 1, dataDir })).to.equal(start)
      expect(await readFile(join(dataDir, 'log', 'LOG'), 'utf8')).to.include('\r\n')
      const acknowledged = await killWhileWriting(member({ id: 1, dataDir }))
      expect(await count({ id: 1, dataDir })).to.be.within(acknowledged + 1, acknowledged + 2)
    })

    it('starts again after checkpoints and compactions', async () => {
      const dataDir = join(folder, 'data').replaceAll('\\', '/')
      const options = { id: 1, dataDir, checkpointLogBytes: 1 << 20, historyKept: { bytes: 1 << 20 } }
      for (const letter of ['a', 'b']) {
        await using peer = await Peer.open(options)
        const zk = await peer.client({ codec: text })
        if (letter === 'b') expect((await zk.get('/9')).value).to.equal('a'.repeat(100_000))
        for (let n = 0; n < 100; n++) await zk.set(`/${n % 10}`, letter.repeat(100_000), { upsert: true })
      }
    })

    it('opens the directories of earlier releases', async () => {
      const golden = join(root, 'test', 'release', 'golden')
      for (const version of ['0.1', '0.1-columns']) {
        await cp(join(golden, version, 'directory'), join(folder, version), { recursive: true })
        await vivarium('inspect', version)
      }
    })

    it('keeps other peers, the offline commands and a copy of its directory out', async () => {
      const dataDir = join(folder, 'data')
      const holder = member({ id: 1, dataDir })
      await holder.line(/^serving/)
      const refusal = /DATA_DIR_LOCKED.* in the process with pid \d+/
      expect(await failureOf(count({ id: 1, dataDir: dataDir.toUpperCase() }))).to.match(refusal)
      expect((await run('fsck', dataDir)).printed).to.match(/open already in the process with pid \d+/)
      const copy = join(folder, 'copy')
      await cp(dataDir, copy, { recursive: true, filter: file => !['LOCK', 'held'].includes(basename(file)) })
      expect(await failureOf(count({ id: 1, dataDir: copy }))).to.include('was copied while a peer had the original')
      await kill(holder)
      expect(await count({ id: 1, dataDir })).to.equal(1)
    })

    it('serves its admin page, and clients on a named pipe', async () => {
      const path = `\\\\.\\pipe\\${basename(folder)}`
      await using peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { path } })
      await using zk = await connect(`unix:${path}`)
      expect(await zk.create('/a')).to.equal('/a')
      const server = createServer(adminHandler(peer)).listen(0, '127.0.0.1')
      await once(server, 'listening')
      try {
        const page = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
        const [, script] = /<script [^>]*src="([^"]+)"/.exec(await download(new URL(page)))!
        expect(await download(new URL(script!, page))).to.include('createElement')
      } finally {
        server.close().closeAllConnections()
      }
    })
  })

  describe('a store at file://', () => {
    const url = () => pathToFileURL(join(folder, 'store')).href
    const create = () => ({ open: () => openStore(url()) })
    for (const { name, run } of storeChecks({ create, endProcess: store => store.close!() })) it(name, run)

    it('proves the end of a killed process', async () => {
      const { signal } = new AbortController()
      const register = `import { openStore } from 'vivarium/store'
        console.log('id', await (await openStore(process.argv[2])).processes.register())
        setInterval(() => {}, 1000)`
      await writeFile(join(folder, 'register.mjs'), register)
      const program = node('register.mjs', url())
      const [, id] = await program.line(/^id (.+)/)
      const { processes } = await openStore(url())
      expect(await processes!.stateOf(id!, signal)).to.equal('running')
      await kill(program)
      expect(await processes!.stateOf(id!, signal)).to.equal('ended')
    })
  })

  it('a member of start() has its own thread', async () => {
    await writeFile(join(folder, 'main.mjs'), memberProgram((await freePorts(1))[0]!))
    const program = node('main.mjs')
    expect([(await program.ended).code, program.lines]).to.deep.equal([0, MEMBER_OUTPUT])
  })

  describe('three members', () => {
    it('lose no acknowledged write when all are killed, and repair a damaged one', async () => {
      const ports = await freePorts(4)
      const members = Object.fromEntries([1, 2, 3].map(id => [id, `tcp://127.0.0.1:${ports[id]}`]))
      const start = (id: number, more: Partial<PeerOptions> = {}) =>
        member({ id, dataDir: `${id}`, members, thread: id === 2, ...more }, `${ports[id]}`)
      const first = [start(1), start(2), start(3)] as const
      await Promise.all(first.map(program => program.line(/^serving/)))
      const acknowledged = await killWhileWriting(...first)
      await rm(join(folder, '3', 'tree', 'CURRENT'))
      const second = [start(1), start(2), start(3, { clientPort: { host: '127.0.0.1', port: ports[0]! } })]
      await Promise.all(second.map(program => program.line(/^serving/)))
      await using zk = await connect<number>(`127.0.0.1:${ports[0]}`, { codec: json })
      await zk.sync()
      expect((await zk.get('/count')).value).to.be.within(acknowledged, acknowledged + 1)
    })

    it('link by named pipes, and go on without their leader', async () => {
      const pipe = (id: number) => `\\\\.\\pipe\\${basename(folder)}-${id}`
      const members = Object.fromEntries([1, 2, 3].map(id => [id, `ipc://${pipe(id).replaceAll('\\', '/')}`]))
      const start = (id: number) =>
        Peer.open({ id, dataDir: join(folder, `${id}`), members, transport: ipc({ path: pipe(id) }) })
      const peers = await Promise.all([1, 2, 3].map(start))
      try {
        await Promise.all(peers.map(peer => peer.serving()))
        const at = peers.findIndex(peer => peer.status.role === 'leading')
        await peers[at]!.close()
        await (await peers[(at + 1) % 3]!.client()).create('/meanwhile')
        peers[at] = await start(at + 1)
        const zk = await peers[at].client()
        await zk.sync()
        expect(await zk.exists('/meanwhile')).to.not.equal(undefined)
      } finally {
        await Promise.all(peers.map(peer => peer.close()))
      }
    })

    it('run the demo', async () => {
      const [port] = await freePorts(4)
      const config = join(root, 'examples', 'config')
      const job = node(builtFile('examples', 'main-job', 'main.js'), '--port', `${port}`, '--config', config)
      const [, leader, command] = await job.line(/leader (\d): taskkill (.+)/)
      const seen = job.lines.length
      execFile('taskkill', command!.split(' '))
      await job.line(new RegExp(`leader [^${leader}]: taskkill`), seen)
    })
  })

  describe('the command', () => {
    it('serves a zoo.cfg, reads and writes, runs programs, and starts again after a kill', async () => {
      const [port] = await freePorts(1)
      const dataDir = join(folder, 'data').replaceAll('\\', '/')
      const cfg = [
        `dataDir=${dataDir}`,
        `clientPort=${port}`,
        'clientPortAddress=127.0.0.1',
        'admin.enableServer=false',
      ]
      await writeFile(join(folder, 'zoo.cfg'), `\ufeff${cfg.join('\r\n')}\r\n`)
      const first = node(COMMAND, 'serve', 'zoo.cfg')
      const server = `--server=127.0.0.1:${port}`
      await first.line(new RegExp(`:${port}`))
      await vivarium('create', '/app/grün', 'eins', '--parents', server)
      const upper = "process.stdout.write(fs.readFileSync(0, 'utf8').toUpperCase())"
      await vivarium('update', '/app/grün', server, '--', process.execPath, '-e', upper)
      const locked = await run('lock', '/lock', server, '--', 'cmd', '/c', 'echo %VIVARIUM_LEASE%& exit 7')
      expect(locked.code).to.equal(7)
      expect(locked.printed).to.match(/^\/lock\/\S+/)
      await kill(first)
      await node(COMMAND, 'serve', 'zoo.cfg').line(new RegExp(`:${port}`))
      expect(await vivarium('get', '/app/grün', server)).to.equal('EINS')
      expect(await vivarium('status', server)).to.include(`127.0.0.1:${port}`)
    })

    it('ends the program of a lock that is lost', async () => {
      const [port] = await freePorts(1)
      await using peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: port! } })
      const program = 'console.log(process.env.VIVARIUM_LEASE, process.pid); setInterval(() => {}, 1000)'
      const lock = node(COMMAND, 'lock', '/lock', `--server=127.0.0.1:${port}`, '--', process.execPath, '-e', program)
      const [, lease, pid] = await lock.line(/^(\/lock\/\S+) (\d+)/)
      await (await peer.client()).delete(lease!)
      expect((await lock.ended).code).to.equal(79)
      expect(() => process.kill(Number(pid), 0)).to.throw('ESRCH')
    })

    it('backs up and restores, exports and imports', async () => {
      const [port] = await freePorts(1)
      const server = `--server=127.0.0.1:${port}`
      const original = { id: 1, dataDir: join(folder, 'data'), clientPort: { host: '127.0.0.1', port: port! } }
      await count(original)
      await using peer = await Peer.open(original)
      await peer.backup(createWriteStream(join(folder, 'saved')))
      await vivarium('verify', 'saved')
      await vivarium('backup', 'saved', server)
      await vivarium('restore', 'saved', '--data-dir', 'restored', '--ensemble', 'second')
      expect(await count({ id: 1, dataDir: join(folder, 'restored'), ensemble: 'second' })).to.equal(2)
      await vivarium('export', '/', 'exported', server)
      await vivarium('import', 'exported', '--data-dir', 'imported', '--yes')
      expect(await count({ id: 1, dataDir: join(folder, 'imported') })).to.equal(2)
    })

    it('checks and recovers a directory', async () => {
      const dataDir = join(folder, 'data')
      await count({ id: 1, dataDir })
      const [, zxid] = /last intact: (0x\w+)/.exec(await vivarium('fsck', 'data'))!
      await vivarium('recover', 'data', '--accept-loss-after', zxid!, '--ensemble', 'second', '--yes')
      expect(await count({ id: 1, dataDir, ensemble: 'second' })).to.equal(2)
    })
  })

  it('a folder is synced in both directions', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client({ codec: json })
    await mkdir(join(folder, 'from', 'gateway'), { recursive: true })
    await writeFile(join(folder, 'from', 'gateway', 'limits.yaml'), 'burst: 100\r\n')
    await syncFolder(zk, join(folder, 'from'), '/config', { once: true })
    expect((await zk.get('/config/gateway/limits.yaml')).value).to.deep.equal({ burst: 100 })
    const refused = ['/config/a\\..\\..\\outside.json', '/config/gateway/LIMITS.json']
    await mkdir(join(folder, 'to', 'gateway'), { recursive: true })
    await writeFile(join(folder, 'to', 'gateway', 'limits.json'), '1')
    for (const path of [...refused, '/config/gateway/limits.json']) await zk.create(path, 1)
    const { problems } = await syncFolder(zk, join(folder, 'to'), '/config', { once: true, direction: 'toFolder' })
    expect(problems).to.have.length(refused.length)
    expect(await readdir(folder)).to.deep.equal(['from', 'to'])
    expect(await readFile(join(folder, 'to', 'gateway', 'limits.yaml'), 'utf8')).to.equal('burst: 100\n')
  })
})
