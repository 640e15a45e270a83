/** Compares a folder on disk with the subtree that follows it, and the reverse, on a peer in memory: F1 to F4. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import {
  type Client,
  connect,
  type FolderPass,
  json,
  op,
  Peer,
  Permission,
  type SyncFolderOptions,
  syncFolder,
  type ZooKeeperError,
} from '../../../lib/index.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

let folder: string
let peer: Peer
let zk: Client<unknown>
let passes: FolderPass[]
let stops: (() => Promise<unknown>)[]

const write = (name: string, text: string | Buffer): void => {
  mkdirSync(dirname(join(folder, name)), { recursive: true })
  writeFileSync(join(folder, name), text)
}
const follow = (options: SyncFolderOptions = {}): (() => Promise<FolderPass>) => {
  const stop = new AbortController()
  const report = (pass: FolderPass): void => void passes.push(pass)
  const done = syncFolder(zk, folder, '/config', { signal: stop.signal, report, ...options })
  const end = (): Promise<FolderPass> => {
    stop.abort()
    return done
  }
  stops.push(end)
  return end
}
const once = (options: SyncFolderOptions = {}): Promise<FolderPass> =>
  syncFolder(zk, folder, '/config', { once: true, settleMs: 1, ...options })
const changesOf = ({ changes }: FolderPass): string[] => changes.map(({ kind, path }) => `${kind} ${path}`)
const shows = (path: string, value: unknown) =>
  firstValueFrom(zk.data$(path).pipe(filter(state => JSON.stringify(state.value) === JSON.stringify(value))))
const problems = (): string[] => passes.flatMap(pass => pass.problems.map(({ message }) => message))

/** Outside of a `describe`, these hooks would run around every test of every file. */
function withFolderAndPeer(): void {
  beforeEach(async () => {
    folder = testFolder()
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    zk = await peer.client({ codec: json })
    passes = []
    stops = []
  })
  afterEach(async () => {
    for (const stop of stops) await stop().catch(() => undefined)
    await zk.close()
    await peer.close()
  })
}

describe('a subtree that follows a folder', () => {
  withFolderAndPeer()

  it('has its files as JSON, and each file and folder that is created, changed or deleted', async () => {
    write('a.json', '{ "n": 1 }')
    follow()
    await shows('/config/a.json', { n: 1 })
    write('a.json', '{ "n": 2 }')
    await shows('/config/a.json', { n: 2 })
    write('deep/er/b.yaml', 'on: [x]\n')
    write('deep/c.TOML', 'n = 1')
    write('deep/.env', 'N=1')
    await shows('/config/deep/er/b.yaml', { on: ['x'] })
    await shows('/config/deep/c.TOML', { n: 1 })
    await shows('/config/deep/.env', { N: '1' })
    rmSync(join(folder, 'deep'), { recursive: true })
    await firstValueFrom(zk.exists$('/config/deep').pipe(filter(state => !state.exists)))
    expect(problems()).to.deep.equal([])
  })

  it('keeps the last valid content of a broken file (F1), reports it once with line and column, and loads the others', async () => {
    write('broken.yaml', 'n: 1\n')
    const stop = follow()
    await shows('/config/broken.yaml', { n: 1 })
    write('broken.yaml', 'a: 1\nn: [')
    write('large.json', JSON.stringify('x'.repeat(1_200_000)))
    write('sound.json', '1')
    await shows('/config/sound.json', 1)
    write('sound.json', '2')
    await shows('/config/sound.json', 2)
    expect((await zk.get('/config/broken.yaml')).value).to.deep.equal({ n: 1 })
    expect(await zk.exists('/config/large.json')).to.equal(undefined)
    const { problems } = await stop()
    expect(passes.filter(pass => pass.problems.length > 0)).to.have.lengthOf(2) // with each change of sound.json
    const place = { file: join(folder, 'broken.yaml'), line: 2, column: 5 }
    expect(problems[0]).to.deep.include({ code: 'FILE_INVALID', ...place })
    expect(problems[0]!.message).to.match(/broken\.yaml: line 2, column 5: /)
    expect(problems[1]).to.deep.include({ code: 'DATA_TOO_LARGE', file: join(folder, 'large.json') })

    write('broken.yaml', 'n: 2\n')
    follow()
    await shows('/config/broken.yaml', { n: 2 })
  })

  it('has every save of a file that is replaced by a new one, and one that is written in place after that', async () => {
    write('a.json', '1')
    follow()
    await shows('/config/a.json', 1)
    for (const n of [2, 3, 4]) {
      write('a.tmp', String(n))
      renameSync(join(folder, 'a.tmp'), join(folder, 'a.json'))
      await shows('/config/a.json', n)
    }
    write('a.json', '5')
    await shows('/config/a.json', 5)
  })

  it('stays when the folder is replaced (F2), emptied or gone (F4), and is emptied only if that is allowed', async () => {
    write('a.json', '1')
    const stop = follow()
    await shows('/config/a.json', 1)
    for (const n of [2, 3]) {
      mkdirSync(`${folder}.new`)
      writeFileSync(join(`${folder}.new`, 'a.json'), String(n))
      renameSync(folder, `${folder}.old`)
      renameSync(`${folder}.new`, folder)
      rmSync(`${folder}.old`, { recursive: true })
      await shows('/config/a.json', n)
    }
    rmSync(folder, { recursive: true })
    const refusal = (code: string): Promise<void> =>
      until(code, () => passes.some(pass => pass.problems.some(problem => problem.code === code)))
    await refusal('FOLDER_UNREADABLE')
    mkdirSync(folder)
    await refusal('SOURCE_EMPTY')
    expect((await zk.get('/config/a.json')).value).to.equal(3)
    await stop()
    follow({ allowEmpty: true })
    await firstValueFrom(zk.exists$('/config/a.json').pipe(filter(state => !state.exists)))
  })

  it('follows links that are turned to the next release, as Kubernetes does with a ConfigMap', async () => {
    const release = (name: string, n: number): void => {
      write(`${name}/a.json`, String(n))
      write(`${name}/sub/b.json`, String(-n))
      symlinkSync(name, join(folder, '..data_tmp'))
      renameSync(join(folder, '..data_tmp'), join(folder, '..data'))
    }
    release('..2026_1', 1)
    symlinkSync('..data/a.json', join(folder, 'a.json'))
    symlinkSync('..data/sub', join(folder, 'sub'))
    follow()
    for (const n of [1, 2, 3]) {
      if (n > 1) release(`..2026_${n}`, n)
      await shows('/config/a.json', n)
      await shows('/config/sub/b.json', -n)
    }
    expect(await zk.getChildren('/config')).to.have.members(['a.json', 'sub'])
    expect(problems()).to.deep.equal([])
  })

  it('has no file that an editor, Git or a package manager has left, and none of other kinds', async () => {
    for (const name of [
      'a.json~',
      '.a.json.swp',
      '#a.json#',
      'a.json.bak',
      '.git/config.json',
      'node_modules/x/package.json',
    ])
      write(name, '1')
    write('README.md', '# Settings')
    write('a.json', '1')
    symlinkSync('user@host.4711', join(folder, '.#a.json'))
    symlinkSync('nowhere.json', join(folder, 'broken-link.json'))
    symlinkSync('.', join(folder, 'circle'))
    const pass = await once()
    expect(changesOf(pass)).to.deep.equal(['created /config/a.json'])
    expect(pass.problems).to.deep.equal([])
    const skipped = ['#a.json#', '.#a.json', 'README.md', 'a.json.bak', 'a.json~', 'broken-link.json']
    expect(pass.warnings.map(({ message }) => message.split(': skipped: ')[0])).to.deep.equal(
      skipped.map(name => join(folder, name)),
    )
  })

  it('keeps the znodes of a link whose target is gone, until the link is deleted (F4)', async () => {
    write('.volume/a.json', '1')
    write('b.json', '1')
    symlinkSync('.volume', join(folder, 'linked'))
    symlinkSync('.volume/a.json', join(folder, 'c.json'))
    await once()
    rmSync(join(folder, '.volume'), { recursive: true })
    const { changes, problems } = await once()
    expect(changes).to.deep.equal([])
    expect(problems.map(({ file }) => file)).to.deep.equal([join(folder, 'c.json'), join(folder, 'linked')])
    expect(problems[0]!.message).to.include('the target of the link is missing')
    rmSync(join(folder, 'b.json'))
    expect(await once().catch(error => error.code)).to.equal('SOURCE_EMPTY')
    write('b.json', '1')
    unlinkSync(join(folder, 'linked'))
    expect(changesOf(await once())).to.deep.equal(['deleted /config/linked/a.json'])
  })

  it('takes the format of a file from its own name, in both directions', async () => {
    write('shop/.env.local', 'A=1\n')
    expect(changesOf(await once())).to.deep.equal(['created /config/shop/.env.local'])
    await zk.set('/config/shop/.env.local', { A: '2' })
    await once({ direction: 'toFolder', force: true })
    expect(readFileSync(join(folder, 'shop', '.env.local'), 'utf8')).to.equal('A=2\n')
  })

  it('warns of a value that a file loses, with its line', async () => {
    write('a.yaml', 'a: 1\npi: 3.14159265358979323846\n')
    const file = join(folder, 'a.yaml')
    const message = `${file}: line 2, column 5: JavaScript rounds this number; a string keeps all digits`
    expect((await once()).warnings).to.deep.equal([{ message, file, line: 2, column: 5 }])
  })

  it('says which names no znode can have, and loads the others', async () => {
    write('a\u0001.json', '1')
    write('😀.json', '1')
    write('ok.json', '1')
    mkdirSync(join(folder, 'folder.json'))
    const pass = await once()
    expect(changesOf(pass)).to.deep.equal(['created /config/ok.json'])
    expect(pass.problems.map(({ message }) => message.slice(folder.length + 1))).to.deep.equal([
      'a\u0001.json: no znode can have this name: character U+0001 at 2',
      '😀.json: no znode can have this name: character U+D83D at 1',
    ])
  })

  it('keeps what is below a folder that cannot be read', async () => {
    write('volume/a.json', '1')
    write('b.json', '1')
    await once()
    rmSync(join(folder, 'volume'), { recursive: true })
    symlinkSync('volume', join(folder, 'volume')) // ELOOP, as any error of a volume that has failed
    const pass = await once()
    expect(changesOf(pass)).to.deep.equal([])
    expect(pass.problems[0]!.message).to.include(`${join(folder, 'volume')}: ELOOP`)
    expect((await zk.get('/config/volume/a.json')).value).to.equal(1)
  })

  it('gets all changes of a pass in one transaction', async () => {
    write('old/a.json', '1')
    write('b.json', '1')
    await once()
    rmSync(join(folder, 'old'), { recursive: true })
    write('b.json', '2')
    for (let n = 0; n < 2000; n++) write(`new/${n % 10}/${n}.json`, String(n))
    expect((await once()).changes).to.have.lengthOf(2002)
    const zxids = new Set<bigint>()
    for await (const { path, stat } of zk.walk('/config')) if (path !== '/config') zxids.add(stat.mzxid)
    expect(zxids.size).to.equal(1)
    expect(await zk.exists('/config/old')).to.equal(undefined)
  })

  it('gets more than a transaction can hold in several', async () => {
    for (let n = 0; n < 5; n++) write(`${n}.json`, JSON.stringify('x'.repeat(500_000)))
    expect((await once()).changes).to.have.lengthOf(5)
    expect(await zk.countDescendants('/config')).to.equal(5)
    expect((await once()).changes).to.deep.equal([])
  })

  it('keeps znodes that are not configuration files, also those below one', async () => {
    write('a.json', '1')
    write('sub/b.json', '1')
    await once()
    await zk.create('/config/locks/1', 'held', { ephemeral: true, parents: true })
    await zk.create('/config/sub/b.json/note', 'x')
    await zk.create('/config/mine.json', 1, { ephemeral: true })
    rmSync(join(folder, 'sub'), { recursive: true })
    expect(changesOf(await once())).to.deep.equal(['deleted /config/sub/b.json'])
    expect((await zk.get('/config/sub/b.json')).value).to.equal(undefined)
    expect(await zk.getChildren('/config')).to.deep.equal(['a.json', 'locks', 'mine.json', 'sub'])
  })

  it('lets the latest change win, and reports what it keeps and what it overwrites (F3)', async () => {
    write('a.json', '1')
    write('b.json', '1')
    follow()
    await shows('/config/b.json', 1)
    await zk.set('/config/a.json', 'by hand')
    await zk.create('/config/c.json', 'by hand')
    write('b.json', '2')
    await shows('/config/b.json', 2)
    expect((await zk.get('/config/a.json')).value).to.equal('by hand')
    write('a.json', '3')
    await shows('/config/a.json', 3)
    expect(passes[1]!.kept).to.deep.equal(['/config/a.json', '/config/c.json'])
    const change = { kind: 'changed', path: '/config/a.json', before: 'by hand', after: 3, overwrites: true }
    await until('the third report', () => passes.length >= 3)
    expect(passes[2]!.changes[0]).to.deep.include(change)
  })

  it('keeps a change of another client through a handover, until its file changes (F3)', async () => {
    for (const name of ['a', 'b', 'c', 'd']) write(`${name}.json`, '1')
    const first = follow()
    await until('a pass', () => passes.length === 1)
    await first()
    await zk.multi([op.set('/config/a.json', 'set'), op.set('/config/b.json', 'set'), op.delete('/config/c.json')])
    write('b.json', '2')
    unlinkSync(join(folder, 'd.json'))
    const second = follow()
    await until('a pass', () => passes.length === 2)
    await second()
    expect(changesOf(passes[1]!)).to.deep.equal(['changed /config/b.json', 'deleted /config/d.json'])
    expect(passes[1]!.kept).to.deep.equal(['/config/a.json', '/config/c.json'])
    expect(passes[1]!.changes.map(({ overwrites }) => overwrites)).to.deep.equal([true, false])
  })

  it('gets all files again with once or force, and after its root was deleted', async () => {
    write('a.json', '1')
    await once()
    for (const options of [{ once: true }, { force: true }]) {
      await zk.set('/config/a.json', 'set')
      const stop = follow(options)
      await shows('/config/a.json', 1)
      await stop().catch(() => undefined)
    }
    await zk.delete('/config', { recursive: true })
    await zk.create('/config')
    follow()
    await shows('/config/a.json', 1)
  })

  it('keeps a znode that no sync has written, except with prune', async () => {
    await zk.create('/config/other.json', 1, { parents: true })
    write('a.json', '1')
    expect((await once()).kept).to.deep.equal(['/config/other.json'])
    expect(changesOf(await once({ prune: true }))).to.deep.equal(['deleted /config/other.json'])
  })

  it('has one record below any chroot, and names the file that is too large there', async () => {
    await zk.create('/app')
    write('a.json', '1')
    write('large.json', JSON.stringify('x'.repeat(1_200_000)))
    const { problems } = await syncFolder(zk.chroot('/app'), folder, '/config', { once: true })
    expect(problems.map(({ file }) => file)).to.deep.equal([join(folder, 'large.json')])
    renameSync(join(folder, 'a.json'), join(folder, 'b.json'))
    await syncFolder(zk, folder, '/app/config', { once: true })
    expect(await zk.getChildren('/app/config')).to.deep.equal(['b.json'])
  })

  it('names the right that its record needs', async () => {
    await using server = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: 0 } })
    await using client = await connect(`127.0.0.1:${server.clientPort!.port}`)
    await client.setAcl('/zookeeper', [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }])
    write('a.json', '1')
    const { message } = await syncFolder(client, folder, '/config', { once: true }).catch(error => error)
    expect(message).to.match(/^NO_AUTH: .*create znodes below \/zookeeper/)
  })

  it('loses no change that another client makes between reading and writing', async () => {
    write('a.json', '1')
    await once()
    write('a.json', '2')
    // The first multi is sent after another client has written.
    const { multi } = zk.constructor.prototype as Client<unknown>
    let raced = false
    zk.constructor.prototype.multi = async function (this: Client<unknown>, ...args: Parameters<typeof multi>) {
      if (!raced) await zk.set('/config/a.json', 'raced')
      raced = true
      return multi.apply(this, args)
    }
    try {
      const { changes } = await once()
      expect(changes[0]).to.deep.include({ before: 'raced', after: 2 })
    } finally {
      zk.constructor.prototype.multi = multi
    }
  })

  it('is only read in a dry run', async () => {
    write('a.json', '{ "n": 1 }')
    const { changes } = await once({ dryRun: true })
    const place = { path: '/config/a.json', file: join(folder, 'a.json') }
    expect(changes).to.deep.equal([
      { kind: 'created', ...place, before: undefined, after: { n: 1 }, overwrites: false },
    ])
    expect(await zk.exists('/config')).to.equal(undefined)
  })

  it('ends with the client', async () => {
    write('a.json', '1')
    const done = syncFolder(zk, folder, '/config').catch(error => error.code)
    await shows('/config/a.json', 1)
    await zk.close()
    write('a.json', '2')
    expect(await done).to.equal('CLOSED')
  })
})

describe('a folder that follows a subtree', () => {
  withFolderAndPeer()

  const file = (name: string): string => readFileSync(join(folder, name), 'utf8')
  const toFolder = { direction: 'toFolder' } as const

  it('has each znode in the format of its name, and each change', async () => {
    const value = { city: 'Zürich', ports: [80, 443] }
    for (const name of ['a.json', 'sub/b.yaml', 'sub/c.toml'])
      await zk.create(`/config/${name}`, value, { parents: true })
    await zk.create('/config/.env', { PORT: 80 })
    await zk.create('/config/locks', 'no file')
    follow(toFolder)
    const written = (name: string, text: string): Promise<void> =>
      until(name, () => existsSync(join(folder, name)) && file(name) === text)
    await written('.env', 'PORT=80\n')
    await written('sub/b.yaml', 'city: Zürich\nports:\n  - 80\n  - 443\n')
    await written('sub/c.toml', 'city = "Zürich"\nports = [ 80, 443 ]\n')
    await zk.set('/config/a.json', 1)
    await written('a.json', '1\n')
    await zk.delete('/config/sub', { recursive: true })
    const left = /^\.env,\.vivarium-sync-[\w-]{22},a\.json$/
    await until('no folder sub, and no unfinished file', () => left.test(readdirSync(folder).sort().join()))
  })

  it('deletes and replaces only its own files, except with prune and force', async () => {
    const toFolder = (options: SyncFolderOptions = {}) => once({ direction: 'toFolder', ...options })
    const textOf = (name: string) => readFileSync(join(folder, name), 'utf8').trim()
    await zk.create('/config')
    for (const name of ['changed', 'deleted', 'edited', 'package']) await zk.create(`/config/${name}.json`, 1)
    write('package.json', '"own"')
    write('.env', 'KEY=1\n')
    const first = await toFolder()
    expect(first.kept).to.deep.equal([join(folder, '.env')])
    expect(first.problems.map(({ message }) => message).join()).to.match(/package\.json: another program .*--force/)

    write('edited.json', '"own"')
    await zk.multi([
      op.set('/config/changed.json', 2),
      op.delete('/config/deleted.json'),
      op.delete('/config/edited.json'),
    ])
    expect(changesOf(await toFolder())).to.deep.equal(['changed /config/changed.json', 'deleted /config/deleted.json'])
    expect(['package.json', 'edited.json', '.env'].map(textOf)).to.deep.equal(['"own"', '"own"', 'KEY=1'])

    const forced = await toFolder({ force: true })
    expect(changesOf(forced)).to.deep.equal(['changed /config/package.json', 'deleted /config/edited.json'])
    expect(changesOf(await toFolder({ prune: true }))).to.deep.equal(['deleted /config/.env'])
  })

  it('has nothing to change after a pass, and names the znodes that it skips', async () => {
    await zk.create('/config/a.toml', { db: { host: 'a' }, retries: 3 }, { parents: true })
    await zk.create('/config/.env', { PORT: 80 })
    await zk.create('/config/empty.env', {})
    await zk.create('/config/gateway', {})
    const first = await once(toFolder)
    expect([first.changes.length, first.problems]).to.deep.equal([3, []])
    expect(first.warnings.map(({ message }) => message).join()).to.match(/^\/config\/gateway: skipped: /)
    expect(await once(toFolder)).to.deep.include({ changes: [], problems: [], kept: [] })
  })

  it('leaves a file with the same value as it is, with its comments, and writes through links', async () => {
    write('a.yaml', '# ports\nport: 80\n')
    write('real/b.json.txt', '1')
    symlinkSync('real/b.json.txt', join(folder, 'b.json'))
    await zk.create('/config/a.yaml', { port: 80 }, { parents: true })
    await zk.create('/config/b.json', 2)
    expect(changesOf(await once({ ...toFolder, force: true }))).to.deep.equal(['changed /config/b.json'])
    expect(file('a.yaml')).to.equal('# ports\nport: 80\n')
    expect(file('real/b.json.txt')).to.equal('2\n')
  })

  it('keeps its files if the subtree is missing, and says which values no such file can hold', async () => {
    write('a.json', '1')
    expect(await once(toFolder).catch(error => error.code)).to.equal('SOURCE_EMPTY')
    await zk.create('/config/c.toml', [null], { parents: true })
    await zk.withCodec({ name: 'text', encode: Buffer.from, decode: String }).create('/config/a.json', '{"n": ')
    const { changes, problems } = await once(toFolder)
    expect(changes).to.deep.equal([])
    expect(problems.map(({ message }) => message)).to.deep.equal([
      '/config/a.json: line 1, column 7: expected a value',
      `${join(folder, 'c.toml')}: a TOML file is a table, so the znode must hold an object`,
    ])
    expect(file('a.json')).to.equal('1')
  })
})

describe('syncFolder', () => {
  withFolderAndPeer()

  const refused: readonly (readonly [string, () => Promise<unknown>, RegExp])[] = [
    ['the root of the tree', () => syncFolder(zk, folder, '/'), /take a znode/],
    ['an invalid path', () => syncFolder(zk, folder, 'config'), /"config" is not a znode path: a path starts/],
    ['an unknown option', () => once({ dryrun: true } as object), /dryrun is not an option/],
    ['a wrong option', () => once({ direction: 'up' as 'toTree' }), /direction must be 'toTree' or 'toFolder'/],
  ]
  for (const [what, call, why] of refused)
    it(`refuses ${what}`, async () => {
      const error = await call().then(
        () => undefined,
        (error: ZooKeeperError) => error,
      )
      expect(error).to.deep.include({ code: 'BAD_ARGUMENTS' })
      expect(error?.message).to.match(why)
    })

  it('rejects with FOLDER_UNREADABLE without a folder', async () => {
    rmSync(folder, { recursive: true })
    expect(await once().catch(error => error.code)).to.equal('FOLDER_UNREADABLE')
  })

  it('rejects with ABORTED if its signal ends a single pass', async () => {
    write('a.json', '1')
    expect(await once({ signal: AbortSignal.abort() }).catch(error => error.code)).to.equal('ABORTED')
  })
})
