/**
 * Runs `vivarium serve` as an operator would: a process of its own, a configuration file, signals.
 * A raw client checks it, and also zkCli and kazoo where they are installed.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { responseTo, WireClient, word } from '../../support/zookeeper/wire-client.ts'

const MAIN = builtFile('lib', 'cli', 'main.js')
const ROOT = join(import.meta.dirname, '../../..')
const ZKCLI = '/usr/share/zookeeper/bin/zkCli.sh'
const open = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]

describe('vivarium serve', function () {
  this.timeout(60_000)
  let folder: string
  const running: RunningProgram[] = []

  beforeEach(() => {
    folder = testFolder()
  })
  afterEach(async () => {
    for (const program of running.splice(0)) await program.kill()
  })

  function serve(name: string, ...lines: string[]): RunningProgram {
    const file = join(folder, name)
    writeFileSync(file, lines.join('\n'))
    const program = new RunningProgram(process.execPath, [MAIN, 'serve', file], { cwd: ROOT })
    running.push(program)
    return program
  }

  async function serving(port: number): Promise<void> {
    await until('it serves', async () => (await word(port, 'srvr')).includes('Mode: '), 30_000)
  }

  const create = (path: string) => ({ path, data: Buffer.from('x'), acl: open, flags: 0 })

  /** Runs it as `npx vivarium serve FILE` does, with a shell in between that does not forward signals. */
  async function servedByNpm(script: string): Promise<{ npmShell: RunningProgram; port: number }> {
    const [port] = await freePorts(1)
    const file = join(folder, 'zoo.cfg')
    writeFileSync(file, `dataDir=${join(folder, 'data')}\nclientPort=${port}\nclientPortAddress=127.0.0.1\n`)
    const command = `npm_lifecycle_script='${script}' "$0" "$1" serve "$2"; exit $?`
    const npmShell = new RunningProgram('sh', ['-c', command, process.execPath, MAIN, file], { cwd: ROOT })
    running.push(npmShell)
    await serving(port!)
    return { npmShell, port: port! }
  }

  it('ends with 1 beside a key store that it cannot read, and says how to convert that', async () => {
    const [plain, secure] = await freePorts(2)
    const store = join(folder, 'keys.jks')
    writeFileSync(store, Buffer.from('feedfeed00000002', 'hex'))
    const tls = [
      `secureClientPort=${secure}`,
      'secureClientPortAddress=127.0.0.1',
      `ssl.keyStore.location=${store}`,
      'ssl.clientAuth=none',
    ]
    const program = serve('zoo.cfg', 'dataDir=:memory:', `clientPort=${plain}`, 'clientPortAddress=127.0.0.1', ...tls)
    await program.line(/keytool -importkeystore/)
    expect((await program.ended).code).to.equal(1)
  })

  describe("beside ZooKeeper's files", () => {
    const withFiles = (name: string) => {
      mkdirSync(join(folder, name, 'version-2'), { recursive: true })
      writeFileSync(join(folder, name, 'version-2', 'log.1'), '')
      return join(folder, name)
    }

    it('ends with 1 before it makes a directory, and names the import', async () => {
      const dataDir = withFiles('alone')
      const program = serve('zoo.cfg', `dataDir=${dataDir}`, 'clientPort=0')
      await program.line(/would serve an empty tree.*vivarium import .* --yes/)
      expect([(await program.ended).code, readdirSync(dataDir)]).to.deep.equal([1, ['version-2']])
    })

    it('begins no empty ensemble with a member that has no such files', async () => {
      const ports = await freePorts(2)
      const lines = ['initLimit=10', 'syncLimit=5', ...ports.map((port, at) => `server.${at + 1}=127.0.0.1:${port}:1`)]
      serve('old.cfg', `dataDir=${withFiles('old')}`, 'vivarium.myid=1', ...lines)
      await serve('new.cfg', `dataDir=${join(folder, 'new')}`, 'vivarium.myid=2', ...lines).line(/not empty: voter 1/)
    })
  })

  for (const [given, expected] of [
    [[], '--heap-growing-percent=300'],
    [['--heap_growing_percent=50'], '--heap-growing-percent=50'],
  ] as const) {
    it(`runs V8 with ${expected} if Node.js has ${given[0] ?? 'no flag'}`, async () => {
      const file = join(folder, 'zoo.cfg')
      writeFileSync(file, `dataDir=:memory:\nclientPort=${await freePorts(1)}\nclientPortAddress=127.0.0.1`)
      // The tag is a hash of V8's version and flags.
      const printsTag =
        'import v8 from "node:v8"; process.on("exit", () => console.log("tag", v8.cachedDataVersionTag()))'
      const preload = ['--import', `data:text/javascript,${printsTag}`]
      const args = [...given, ...preload, MAIN, 'serve', file]
      const program = new RunningProgram(process.execPath, args, { cwd: ROOT })
      running.push(program)
      await program.line(/standalone/)
      program.signal('SIGTERM')
      await program.ended
      const { stdout } = spawnSync(process.execPath, [expected, ...preload, '--eval', '0'], { encoding: 'utf8' })
      expect(program.lines).to.include(stdout.trim())
    })
  }

  it('ends with the npx that started it, though npm passes no SIGTERM on', async () => {
    const { npmShell } = await servedByNpm('vivarium')
    npmShell.signal('SIGTERM')
    await npmShell.line(/npm process that started this peer has ended/)
    await npmShell.ended // its output closes when the peer has ended, too
  })

  it('ignores SIGHUP without a terminal, as under nohup, even if the signal kills its shell', async () => {
    const { npmShell, port } = await servedByNpm('vivarium')
    npmShell.signalAll('SIGHUP')
    await npmShell.line(/^SIGHUP ignored/)
    await serving(port)
    npmShell.signalAll('SIGTERM')
    await npmShell.ended
    expect(npmShell.lines.join()).not.to.include('npm process')
  })

  it('serves from a file of three lines, says what it ignores, ends with 0 on SIGTERM and keeps its data', async () => {
    const [port] = await freePorts(1)
    const lines = [
      'tickTime=200',
      `dataDir=${join(folder, 'data')}`,
      `clientPort=${port}`,
      'clientPortAddress=127.0.0.1',
    ]
    const first = serve('zoo.cfg', ...lines, 'autopurge.purgeInterval=1', 'audit.enable=true')
    await serving(port!)
    const client = await WireClient.connect(port!)
    expect((await client.call('create', create('/kept'))).err).to.equal(0)
    first.signal('SIGTERM')
    expect(await first.ended).to.deep.equal({ code: 0, signal: null })
    expect(first.lines.join('\n')).to.include(`peer 1: clients at 127.0.0.1:${port}, standalone`)
    expect(first.lines.join('\n')).to.match(/autopurge\.purgeInterval: has no meaning here/)
    for (const operation of ['serverStart', 'create', 'serverStop'])
      expect(first.lines.join('\n')).to.match(new RegExp(`audit .* operation=${operation} `))

    serve('zoo.cfg', ...lines)
    await serving(port!)
    const again = await WireClient.connect(port!)
    const answer = await again.call('getData', { path: '/kept', watch: false })
    expect(Buffer.from(responseTo('getData', answer).data!).toString()).to.equal('x')
  })

  it('serves from the lines that docs/zookeeper/zoo-cfg.md shows', async () => {
    const [port] = await freePorts(1)
    const shown =
      /```sh\n(echo [^`]*serve[^`]*)```/.exec(readFileSync(join(ROOT, 'docs/zookeeper/zoo-cfg.md'), 'utf8'))?.[1] ?? ''
    expect(shown.split('\n').filter(line => line !== '')).to.have.length(5)
    const lines = [...shown.matchAll(/echo '([^']*)'/g)].map(([, line]) => line!)
    const here = lines.map(line => line.replace('./data', join(folder, 'data')).replace('2181', String(port)))
    expect(here).to.not.deep.equal(lines)
    serve('zoo.cfg', ...here, 'clientPortAddress=127.0.0.1')
    await serving(port!)
  })

  it('serves as one of three members, each with its myid, and they share their data', async () => {
    const ports = await freePorts(6)
    // An election would close the connections of the raw clients, which do not reconnect.
    const steady = ['initLimit=20', 'syncLimit=20', 'vivarium.probeTimeoutMs=0']
    const servers = [1, 2, 3].map(id => `server.${id}=127.0.0.1:${ports[id - 1]}:3888`)
    for (const id of [1, 2, 3]) {
      const dataDir = join(folder, String(id))
      mkdirSync(dataDir)
      writeFileSync(join(dataDir, 'myid'), `${id}\n`)
      const clients = [`clientPort=${ports[id + 2]}`, 'clientPortAddress=127.0.0.1']
      serve(`${id}.cfg`, ...steady, `dataDir=${dataDir}`, ...clients, ...servers)
    }
    await Promise.all([3, 4, 5].map(at => serving(ports[at]!)))
    const [one, two] = [await WireClient.connect(ports[3]!), await WireClient.connect(ports[4]!)]
    await one.call('create', create('/shared'))
    await two.call('sync', { path: '/' })
    expect((await two.call('exists', { path: '/shared', watch: false })).err).to.equal(0)
    const modes = await Promise.all([3, 4, 5].map(at => word(ports[at]!, 'srvr')))
    expect(modes.map(answer => /Mode: (\w+)/.exec(answer)?.[1]).sort()).to.deep.equal([
      'follower',
      'follower',
      'leader',
    ])
  })

  it('exits with 1 and prints the reason when the file is missing or invalid', async () => {
    for (const program of [
      serve('bad.cfg', 'tickTime=soon'),
      serve('worse.cfg', 'dataDir=:memory:', 'clientPort=-5'),
    ]) {
      expect((await program.ended).code).to.equal(1)
      expect(program.lines.join('\n')).to.include('BAD_OPTIONS')
    }
  })

  it('names the lines that a peer port outside loopback needs', async () => {
    writeFileSync(join(folder, 'myid'), '1')
    const lines = [`dataDir=${folder}`, 'initLimit=5', 'syncLimit=2', 'clientPort=0', 'clientPortAddress=127.0.0.1']
    const servers = ['server.1=127.0.0.1:1:2', 'server.2=127.0.0.1:3:4', 'quorumListenOnAllIPs=true']
    const program = serve('open.cfg', ...lines, ...servers)
    expect((await program.ended).code).to.equal(1)
    expect(program.lines.join('\n')).to.match(/vivarium.secretFile=FILE.* vivarium.insecure=true/)
  })

  it('ends with 1, and names both files, when its dynamicConfigFile is empty', async () => {
    const dynamic = join(folder, 'zoo.dynamic')
    writeFileSync(dynamic, '')
    const program = serve('zoo.cfg', `dataDir=${join(folder, 'data')}`, 'clientPort=0', `dynamicConfigFile=${dynamic}`)
    expect((await program.ended).code).to.equal(1)
    expect(program.lines.join('\n')).to.include(
      `BAD_OPTIONS: ${join(folder, 'zoo.cfg')}: ${dynamic}: the file is empty`,
    )
    expect(existsSync(join(folder, 'data'))).to.equal(false)
  })

  describe('to clients that others have written', () => {
    let port: number

    beforeEach(async () => {
      const ports = await freePorts(1)
      port = ports[0]!
      const lines = ['tickTime=2000', 'dataDir=:memory:', `clientPort=${port}`, 'clientPortAddress=127.0.0.1']
      serve('zoo.cfg', ...lines, '4lw.commands.whitelist=*')
      await serving(port)
    })

    it('zkCli creates, reads, changes and deletes', async function () {
      if (!existsSync(ZKCLI)) {
        console.log(`      skipped: ${ZKCLI} is not there: apt-get install zookeeper`)
        this.skip()
      }
      const commands = [
        'create /hello world',
        'get -s /hello',
        'create -s /hello/n- 1',
        'create -e /mine',
        'create -c /container',
        'set /hello again',
        'get /hello',
        'ls -R /',
        'getAcl /hello',
        'getEphemerals',
        'getAllChildrenNumber /',
        'deleteall /hello',
        'ls /',
        'quit',
      ]
      const zkCli = spawn(ZKCLI, ['-waitforconnection', '-server', `127.0.0.1:${port}`])
      const outputs = Promise.all([zkCli.stdout, zkCli.stderr].map(stream => text(stream)))
      zkCli.stdin.end(`${commands.join('\n')}\n`)
      const said = (await outputs).join('\n')
      for (const expected of [
        'Created /hello',
        'world',
        'dataVersion = 0',
        'Created /hello/n-0000000000',
        'Created /mine',
        'Created /container',
        'again',
        "'world,'anyone\n: cdrwa",
        '[/mine]',
        '[container, mine, zookeeper]',
      ])
        expect(said).to.include(expected)
      expect(said).to.not.include('KeeperErrorCode')
    })

    it('kazoo has sessions, watches, transactions and a lock', function () {
      // Try the distribution's Python first, because its packages include kazoo.
      const python = ['/usr/bin/python3', 'python3'].find(each => spawnSync(each, ['-c', 'import kazoo']).status === 0)
      if (python === undefined) {
        console.log('      skipped: kazoo is not there: apt-get install python3-kazoo')
        return this.skip()
      }
      const program = `
from kazoo.client import KazooClient
zk = KazooClient(hosts='127.0.0.1:${port}', auth_data=[('digest', 'alice:secret')])
zk.start(timeout=10)
zk.ensure_path('/app/config')
seen = []
zk.DataWatch('/app/config')(lambda data, stat: seen.append((data, stat.version)))
import time
def until_seen(count):
    deadline = time.time() + 10
    while len(seen) < count and time.time() < deadline: time.sleep(0.01)
# A watch tells that there is news; what it reads then may be newer still.
zk.set('/app/config', b'one')
until_seen(2)
t = zk.transaction()
t.create('/app/a', b'1')
t.check('/app/config', 1)
t.set_data('/app/config', b'two')
print([getattr(r, 'version', r) for r in t.commit()])
until_seen(3)
with zk.Lock('/app/lock', 'me'):
    print(len(zk.get_children('/app/lock')))
from kazoo.security import make_digest_acl
zk.create('/app/secret', b'x', acl=[make_digest_acl('alice', 'secret', all=True)])
print(zk.get('/app/secret')[0], zk.server_version())
t = zk.transaction()
t.delete('/app/none')
print([type(r).__name__ for r in t.commit()])
zk.delete('/app', recursive=True)
until_seen(4)
print([data for data, _ in [(d, 0) for d, s in seen[:3]]])
zk.stop()
`.replace(
        'lambda data, stat: seen.append((data, stat.version))',
        'lambda data, stat: seen.append((data, stat and stat.version))',
      )
      const { status, stdout, stderr } = spawnSync(python, ['-c', program], { encoding: 'utf8', timeout: 40_000 })
      expect([status, stderr]).to.deep.equal([0, ''])
      expect(stdout.split('\n')).to.deep.equal([
        "['/app/a', True, 2]",
        '1',
        "b'x' (3, 9, 6)",
        "['NoNodeError']",
        "[b'', b'one', b'two']",
        '',
      ])
    })
  })
})
