/** `vivarium backup`, `verify` and `restore`, and the other ways from an ensemble with a logged list to a new one. */
import { EventEmitter, on } from 'node:events'
import files, { chown, cp, mkdir, readdir, readFile, rename, stat, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { type Client, digestOf, Peer, type PeerOptions, Permission, text } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { type Surroundings, vivarium } from '../../support/command-line.ts'
import { addLarge, KEY } from '../../support/peers/backups.ts'
import { HELD, levelStorage, lockFile } from '../../support/peers/storages.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const MEMBERS_PATH = '/zookeeper/vivarium-members'

const ALICE = { scheme: 'digest', id: digestOf('alice:secret'), perms: Permission.ALL }
const anyone = (perms: number) => ({ scheme: 'world', id: 'anyone', perms })

describe('from an ensemble with a logged list to a new one', function () {
  this.timeout(60_000)
  const audited: string[] = []
  const opened: Peer[] = []
  let folder: string
  let old: Peer[]
  let zk: Client<string>
  let server: string
  const at = (name: string) => join(folder, name)

  /** `@name` is a file in the folder of the test. */
  const run = (line: string, { env, ...more }: Surroundings = {}) =>
    vivarium(
      line.split(' ').map(word => (word[0] === '@' ? at(word.slice(1)) : word)),
      { ...more, env: { VIVARIUM_SERVER: server, ...env } },
    )
  async function ends(code: number, line: string, said: RegExp, surroundings?: Surroundings): Promise<string> {
    const ended = await run(line, surroundings)
    const output = ended.lines.join('\n')
    expect(ended.code, output).to.equal(code)
    expect(output).to.match(said)
    return output
  }

  /** Three members. The first one's directory has the name of the ensemble, unless `first` names it. */
  async function start(ensemble: string, options: Partial<PeerOptions> = {}, first = ensemble): Promise<Peer[]> {
    const network = memoryNetwork()
    const members = Object.fromEntries([1, 2, 3].map(id => [id, `memory://${ensemble}-${id}`]))
    const open = async (id: number) => {
      const transport = memory({ network, name: `${ensemble}-${id}` })
      const list = 'bootstrap' in options ? { join: Object.values(members) } : { id, members }
      const peer = await Peer.open({
        ensemble,
        transport,
        dataDir: id === 1 ? at(first) : ':memory:',
        ...list,
        ...options,
      })
      opened.push(peer)
      await peer.serving()
      return peer
    }
    return Promise.all([1, 2, 3].map(open))
  }

  async function expectNew(peers: readonly Peer[]): Promise<Client<string>> {
    const client = await peers[2]!.client({ codec: text })
    expect((await client.get('/app/config')).value).to.equal('two')
    expect((await client.get('/zookeeper/config')).value).to.not.include('shop')
    return client
  }

  before(async () => {
    folder = testFolder()
    old = await start('shop', {
      reconfigEnabled: true,
      clientPort: { port: 0 },
      audit: ({ operation, result }) => void (operation === 'backup' && audited.push(result)),
    })
    server = `127.0.0.1:${old[0]!.clientPort!.port}`
    zk = await old[0]!.client({ codec: text })
    await zk.create('/app/config', 'one', { parents: true })
    await zk.set('/app/config', 'two')
    await zk.create('/app/alive', 'here', { ephemeral: true })
    await zk.create('/unused-lock', undefined, { container: true })
    await zk.create('/unused-lock/holder', undefined, { ephemeral: true })
    await zk.create('/app/lasting', 'x', { ttl: 86_400_000 })
    await zk.create('/zookeeper/quota/app/zookeeper_limits', 'count=9,bytes=-1', { parents: true })
    await zk.create('/zookeeper/quota/app/zookeeper_stats')
    await zk.setAcl('/zookeeper/config', [anyone(Permission.READ | Permission.WRITE)])
    await zk.create('/largest', 'x'.repeat(1_040_000))
    await addLarge(zk, 3)
    await writeFile(at('key'), `\ufeff${KEY}\r\n`)
    await ends(0, 'backup @saved --key-file @key', /^saved: the ensemble "shop" at 0x.*znodes: 10, .*, encrypted$/)
  })
  after(async () => {
    await Promise.all(opened.map(peer => peer.close()))
  })

  it('backup writes a private file or a pipe, and verify takes the key from each place', async () => {
    expect((await stat(at('saved'))).mode & 0o077).to.equal(0)
    await ends(0, 'verify @saved', /^intact/, { env: { VIVARIUM_BACKUP_KEY: KEY } })
    await ends(0, 'verify @saved --json', /^{"kind":"intact"/, { env: { VIVARIUM_BACKUP_KEY_FILE: at('key') } })
    await ends(0, 'verify -', /not encrypted/, { stdin: (await run('backup -')).bytes })
  })

  it('B3: backup needs every permission on the root and the right to read all, and is audited', async () => {
    const before = await readFile(at('saved'))
    audited.length = 0
    for (const [path, perms] of [
      ['/', Permission.ALL - Permission.DELETE],
      ['/large2', Permission.ADMIN],
      ['/large2', Permission.READ],
    ] as const) {
      await zk.setAcl(path, [ALICE, anyone(perms)])
      await ends(77, 'backup @saved', new RegExp(`^NO_AUTH: .* ${path}$`, 'm'))
      await ends(0, 'backup @by-alice --auth digest:alice:secret', /^saved/)
      await zk.setAcl(path, [anyone(Permission.ALL)])
    }
    expect(audited.slice(0, 2)).to.deep.equal(['NO_AUTH', 'OK'])
    expect((await readFile(at('saved'))).equals(before)).to.equal(true)
  })

  it('backup works before the first transaction', async () => {
    await using blank = await Peer.open({
      id: 1,
      dataDir: at('blank'),
      localSessionsEnabled: true,
      clientPort: { port: 0 },
    })
    await ends(0, `backup @of-blank --server 127.0.0.1:${blank.clientPort!.port}`, /at 0x0,/)
    await ends(0, 'restore @of-blank --data-dir @blank-2 --ensemble blank-2', /znodes: 0/)
  })

  it('wrong input is named, and changes nothing', async () => {
    const [names, bytes] = [await readdir(folder), await readFile(at('saved'))]
    const into = '--key-file @key --data-dir @new --ensemble'
    await ends(64, 'backup @new', /has 0 bytes/, { env: { VIVARIUM_BACKUP_KEY: '' } })
    await ends(64, 'backup @key --key-file @key', /both the key and the backup/)
    await ends(64, 'backup -', /binary/, { isTTY: true })
    await ends(74, 'backup @missing/new', /cannot be written/)
    await ends(6, `backup @new --server ${server}/app`, /chroot/)
    await ends(66, 'verify @missing', /cannot be read/)
    await ends(65, 'verify @key', /^FILE_INVALID/)
    await ends(77, 'verify @saved', /^BACKUP_KEY_WRONG/)
    await ends(65, `restore - ${into} new`, /^BACKUP_TRUNCATED/, { stdin: bytes.subarray(0, -1) })
    await ends(65, `restore - ${into} new`, /^BACKUP_DAMAGED/, { stdin: bytes.fill(0, 5000, 5512) })
    await ends(64, `restore @saved ${into} shop`, /another name/)
    await ends(64, `restore @saved ${into} new --after soon`, /is not a zxid/)
    await ends(64, 'restore @saved --data-dir @shop --ensemble new', /data of a peer/)
    expect(await readdir(folder)).to.deep.equal(names)
  })

  it('B4: restore keeps Stats, ACLs and quotas, drops sessions and members, and passes every old zxid', async () => {
    const restoredAt = Date.now()
    await ends(0, 'restore @saved --key-file @key --data-dir @fixed --ensemble fixed', /left out: 2/)
    const peers = await start('fixed')
    const client = await expectNew(peers)
    const { view } = peers[2]!
    for (const path of ['/app/config', '/app/lasting']) expect(view.get(path)).to.deep.equal(old[0]!.view.get(path))
    expect(old[0]!.view.exists(MEMBERS_PATH)).to.equal(true)
    expect([view.get('/app/alive'), view.get(MEMBERS_PATH)]).to.deep.equal([undefined, undefined])
    expect((await client.get('/zookeeper/quota/app/zookeeper_stats')).value).to.equal('count=3,bytes=4')
    expect((await client.getAcl('/zookeeper/config')).acl).to.deep.equal((await zk.getAcl('/zookeeper/config')).acl)
    expect(peers[2]!.status.epoch).to.be.at.least(
      Math.max(old[0]!.status.epoch + 2, Math.floor((restoredAt - Date.UTC(2020, 0)) / 1000)),
    )
  })

  it('a restored directory bootstraps a fleet without a list', async () => {
    await ends(0, 'restore @saved --key-file @key --data-dir @fleet --ensemble fleet --id 7', /peer 7 begins/)
    const peers = await start('fleet', { bootstrap: { expect: 3 } })
    await expectNew(peers)
    expect(peers[0]!.id).to.equal(7)
    await firstValueFrom(peers[2]!.status$.pipe(filter(({ memberList }) => memberList.version > 0n)))
  })

  it('import puts a backup into a running ensemble, from a file or a pipe, and leaves its members alone', async () => {
    const peers = await start('running', { bootstrap: { expect: 3 }, clientPort: { port: 0 } })
    const client = await peers[1]!.client({ codec: text })
    const into = `--server 127.0.0.1:${peers[0]!.clientPort!.port}`
    await client.create('/app/config', 'default', { parents: true })
    await ends(64, `restore @saved ${into}`, /vivarium import FILE --server/)
    await ends(64, 'import @saved --data-dir @new', /vivarium restore FILE/)
    await ends(77, `import @saved ${into} --yes`, /^BACKUP_KEY_WRONG.*\n.*--key-file/)
    await ends(64, `import - --key-file @key ${into}`, /needs a backup/, { stdin: '{}' })
    const [stdin, env] = [await readFile(at('saved')), { VIVARIUM_BACKUP_KEY: KEY }]
    await ends(65, `import - ${into} --overwrite --yes`, /^BACKUP_TRUNCATED/, { stdin: stdin.subarray(0, -1), env })
    await ends(3, `import - ${into} --yes`, /at \/app\/config\. .*--overwrite/, { stdin, env })
    await ends(0, `import @saved --key-file @key ${into} --overwrite --prune --yes`, /imported and checked/)
    await client.sync()
    await expectNew(peers)
    expect([await client.exists('/app/alive'), await client.exists('/unused-lock')]).to.deep.equal([
      undefined,
      undefined,
    ])
    expect((await client.get('/largest')).value).to.have.length(1_040_000)
    expect((await client.get('/zookeeper/config')).value).to.include('running-3')
    await ends(0, `import @saved --key-file @key ${into} --path /app --to /old --yes`, /3 znodes/)
  })

  for (const isRunning of [false, true])
    it(`restore gives the data to a member that waits for them, ${isRunning ? 'while it runs' : 'stopped'}`, async () => {
      const [network, ensemble] = [memoryNetwork(), `waiting-${isRunning}`]
      const names = ['a', 'b', 'c']
      const options = { ensemble, join: names.map(name => `memory://${name}`), bootstrap: { expect: 3 } }
      const open = async (name: string, more: Partial<PeerOptions> = {}) => {
        const own = { dataDir: at(`${ensemble}/${name}`), transport: memory({ network, name }) }
        const peer = await Peer.open({ ...options, ...own, recover: 'backup', ...more })
        opened.push(peer)
        return peer
      }
      const [stop, logged] = [new AbortController(), new EventEmitter()]
      const log = (message: string, fields?: object) => void logged.emit('line', message + JSON.stringify(fields))
      const first = open('a', { signal: stop.signal, logger: { debug: log, info: log, warn: log, error: log } })
      const others = [open('b'), open('c')]
      for await (const [line] of on(logged, 'line')) if (line.includes('vivarium restore FILE')) break
      if (!isRunning) {
        stop.abort()
        expect(await first.catch(({ code }) => code)).to.equal('ABORTED')
      }
      await ends(0, `restore @saved --key-file @key --data-dir @${ensemble}/a --ensemble ${ensemble}`, /^restored/m)
      if (!isRunning) await ends(0, `fsck @${ensemble}/a`, /verdict: sound/)
      await expectNew(await Promise.all([isRunning ? first : open('a'), ...others]))
      expect(await readdir(at(`${ensemble}/a`))).to.not.include('restored')
      await ends(64, `restore @saved --key-file @key --data-dir @${ensemble}/a --ensemble again`, /data of a peer/)
    })

  it('restore tries the lock before the data appear, since a member that sees them releases its lock', async () => {
    const held = join(at('locked-first'), HELD)
    await mkdir(dirname(held), { recursive: true })
    for (const file of [held, at('locked-first/first-start')]) await writeFile(file, '')
    const original = files.rename
    const wasLocked: boolean[] = []
    files.rename = async (from, to) => {
      if (`${to}`.endsWith('restored')) {
        const lock = await lockFile(held, false)
        wasLocked.push(lock === undefined)
        await lock?.release()
      }
      return original(from, to)
    }
    syncBuiltinESMExports()
    try {
      await ends(0, 'restore @saved --key-file @key --data-dir @locked-first --ensemble locked', /^restored/m)
    } finally {
      files.rename = original
      syncBuiltinESMExports()
    }
    expect(wasLocked).to.deep.equal([true])
  })

  it('restored data beside a first start survive a crash while they move, and replace no other data', async () => {
    const staged = async (name: string): Promise<string> => {
      await mkdir(at(name), { recursive: true })
      await writeFile(at(`${name}/first-start`), '')
      await ends(
        0,
        `restore @saved --key-file @key --data-dir @${name} --ensemble staged`,
        /when it starts as "staged"/,
      )
      return at(name)
    }
    const hasData = async (dataDir: string) => {
      await using peer = await Peer.open({ id: 1, ensemble: 'staged', dataDir })
      expect(await readdir(dataDir)).to.not.include('restored')
      return peer.view.get('/app/config') !== undefined
    }
    const interrupted = await staged('interrupted')
    await rename(join(interrupted, 'restored/log'), join(interrupted, 'log'))
    expect(await hasData(interrupted)).to.equal(true)

    const [late, used] = [await staged('late'), at('used')]
    await (await Peer.open({ id: 1, ensemble: 'staged', dataDir: used })).close()
    await cp(join(late, 'restored'), join(used, 'restored'), { recursive: true })
    expect(await hasData(used)).to.equal(false)
    const joined = levelStorage(late, 1, { ensemble: 'staged', incarnation: 'a'.repeat(32) })
    await joined.open().finally(() => joined.close())
    expect(await hasData(late)).to.equal(false)
  })

  it('restore gives the data to the owner of the directory, also as root', async () => {
    await mkdir(at('owned'))
    if (process.getuid?.() === 0) await chown(at('owned'), 1000, 1000)
    await ends(0, 'restore @saved --key-file @key --data-dir @owned --ensemble owned', /^restored/m)
    expect((await stat(at('owned/vivarium/log/CURRENT'))).uid).to.equal((await stat(at('owned'))).uid)
  })

  it('export and import leave the list out', async () => {
    await ends(0, 'export / @lines', /exported/)
    expect((await readFile(at('lines'))).includes(MEMBERS_PATH)).to.equal(false)
    await ends(0, 'import @lines --prune --yes', /imported and checked/)
    await ends(0, 'import @lines --data-dir @imported --ensemble imported --yes', /imported and checked/)
    await expectNew(await start('imported'))
  })

  it('recover forgets the lists of checkpoint and log', async () => {
    await old[0]!.reconfigure({})
    await Promise.all(old.map(peer => peer.close()))
    const [, last] = /last intact: (\w+)/.exec(await ends(0, 'fsck @shop', /last intact/))!
    await ends(0, `recover @shop --accept-loss-after ${last} --ensemble recovered --yes`, /done/)
    await expectNew(await start('recovered', {}, 'shop'))
  })
})
