/** Runs `vivarium sync` as an operator would, against the client port of a peer. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { type Client, json, Peer } from '../../../lib/index.ts'
import { builtFile } from '../../support/built.ts'
import { RunningCommand, vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const MAIN = builtFile('lib', 'cli', 'main.js')
const ROOT = join(import.meta.dirname, '../../..')

describe('vivarium sync', function () {
  this.timeout(60_000)
  let folder: string
  let port: number
  let peer: Peer
  let zk: Client<unknown>
  const running: RunningProgram[] = []

  const open = (): Promise<Peer> =>
    Peer.open({ id: 1, dataDir: join(folder, 'data'), clientPort: { port, host: '127.0.0.1' } })
  const start = (...words: string[]): RunningProgram => {
    const program = new RunningProgram(process.execPath, [MAIN, 'sync', ...words], { cwd: ROOT })
    running.push(program)
    return program
  }
  const run = async (...words: string[]): Promise<{ code: number; lines: readonly string[] }> => {
    const { code, lines } = await vivarium(['sync', ...words], { env: { VIVARIUM_SERVER: '' } })
    return { code, lines: lines.map(line => line.replaceAll(folder, '')) }
  }
  const syncConfig = (...words: string[]) =>
    run(join(folder, 'config'), '/config', '--server', `127.0.0.1:${port}`, ...words)
  const write = (name: string, text: string): void => {
    mkdirSync(join(folder, 'config'), { recursive: true })
    writeFileSync(join(folder, 'config', name), text)
  }

  before(async () => {
    folder = testFolder()
    port = (await freePorts(1))[0]!
    peer = await open()
    zk = await peer.client({ codec: json })
  })
  afterEach(async () => {
    for (const program of running.splice(0)) await program.kill()
    rmSync(join(folder, 'config'), { recursive: true, force: true })
    await zk.delete('/config', { recursive: true, ifExists: true })
  })
  after(async () => {
    await zk.close()
    await peer.close()
  })

  it('prints what it would change, then changes it, and then has nothing to do', async () => {
    write('limits.yaml', 'burst: 100\n')
    expect(await syncConfig('--dry-run')).to.deep.equal({ code: 0, lines: ['/config/limits.yaml would be created'] })
    const withValues = await syncConfig('--dry-run', '--values')
    expect(withValues.lines).to.deep.equal(['/config/limits.yaml would be created: burst none -> 100'])
    expect(await zk.exists('/config')).to.equal(undefined)
    expect(await syncConfig('--once')).to.deep.equal({ code: 0, lines: ['/config/limits.yaml created'] })
    expect((await zk.get('/config/limits.yaml')).value).to.deep.equal({ burst: 100 })
    expect(await syncConfig('--once')).to.deep.equal({ code: 0, lines: ['in sync: nothing to change'] })
    write('limits.yaml', 'burst: 150\n')
    const { lines } = await syncConfig('--once', '--values')
    expect(lines).to.deep.equal(['/config/limits.yaml changed: burst 100 -> 150'])
  })

  it('names the line of a file that it cannot use, syncs the others, and ends with 1', async () => {
    write('a.json', '{ "a": 1, b }')
    write('b.toml', 'b = 1')
    const fault = '/config/a.json: line 1, column 11: unexpected text; names and strings need double quotes'
    const { code, lines } = await syncConfig('--once')
    expect([code, ...[...lines].sort()]).to.deep.equal([1, fault, '/config/b.toml created'])
  })

  it('names a file that it skips, and ends with 0', async () => {
    write('a.json', '1')
    write('b.ini', 'b = 1')
    const warning = '/config/b.ini: skipped: the name does not end in .json, .yaml, .yml, .toml or .env'
    const { code, lines } = await syncConfig('--once')
    expect([code, ...[...lines].sort()]).to.deep.equal([0, '/config/a.json created', warning])
  })

  it('ends with 0 at a signal, also while a file cannot be used', async () => {
    write('a.json', '{')
    const command = new RunningCommand(['sync', join(folder, 'config'), '/config', '--server', `127.0.0.1:${port}`])
    await command.line(/a.json: line 1/)
    expect((await command.end()).code).to.equal(0)
  })

  it('shows no values in JSON without --values', async () => {
    write('.env', 'PASSWORD=secret')
    const { lines } = await syncConfig('--once', '--json')
    const change = { kind: 'created', path: '/config/.env', file: '/config/.env', overwrites: false }
    expect(lines.map(line => JSON.parse(line))).to.deep.equal([{ ...change, dryRun: false, changed: ['PASSWORD'] }])
  })

  it('writes files from znodes', async () => {
    await zk.create('/config/a.yaml', { a: [1, 2] }, { parents: true })
    expect(await syncConfig('--once', '--to-folder')).to.deep.equal({ code: 0, lines: ['/config/a.yaml created'] })
    expect(readFileSync(join(folder, 'config', 'a.yaml'), 'utf8')).to.equal('a:\n  - 1\n  - 2\n')
  })

  it('follows the folder, also after a restart of the server, until SIGTERM', async () => {
    const shows = (value: unknown) =>
      firstValueFrom(zk.data$('/config/a.json').pipe(filter(state => state.value === value)))
    write('a.json', '1')
    const program = start(join(folder, 'config'), '/config', '--server', `127.0.0.1:${port}`)
    await program.line(/a.json created/)
    write('a.json', '2')
    await shows(2)
    await zk.close()
    await peer.close()
    write('a.json', '3')
    peer = await open()
    zk = await peer.client({ codec: json })
    await shows(3)
    program.signal('SIGTERM')
    expect((await program.ended).code, program.lines.join('\n')).to.equal(0)
  })

  it('ends with 66 if the source is missing or empty, and deletes nothing', async () => {
    await zk.create('/config/a.json', 1, { parents: true })
    const missing = await syncConfig('--once')
    expect([missing.code, missing.lines[0]]).to.deep.equal([
      66,
      "FOLDER_UNREADABLE: /config: ENOENT: no such file or directory, stat '/config'",
    ])
    mkdirSync(join(folder, 'config'))
    const empty = await syncConfig('--once')
    expect([empty.code, empty.lines[0]?.split(':')[0]]).to.deep.equal([66, 'SOURCE_EMPTY'])
    expect((await syncConfig('--once', '--allow-empty')).lines.join()).to.match(/^\/config\/a.json .* stays/)
    expect((await syncConfig('--once', '--allow-empty', '--prune')).lines).to.deep.equal(['/config/a.json deleted'])
  })

  it('ends with 69 if no server answers, and says which it has tried', async () => {
    const [closed] = await freePorts(1)
    const { code, lines } = await run(
      folder,
      '/config',
      '--server',
      `127.0.0.1:${closed}`,
      '--once',
      '--timeout',
      '500',
    )
    expect(code).to.equal(69)
    expect(lines[0]).to.match(/^CONNECTION_LOSS: .*127\.0\.0\.1:\d+: connect ECONNREFUSED/)
  })

  const refused: readonly (readonly [readonly string[], RegExp])[] = [
    [[], /is missing.*vivarium sync FOLDER PATH/s],
    [['a', '/b'], /needs --server/],
    [['a', '/b', '--server', 'x y'], /"x y" is not a server address; write host:port/],
    [['a', '/b', '--server', '127.0.0.1:1', '--settle', 'soon'], /--settle takes milliseconds, .* not soon/],
    [['a', '/b', '--sever', 'x'], /Unknown option '--sever'/],
  ]
  for (const [words, why] of refused)
    it(`refuses ${['vivarium sync', ...words].join(' ')}`, async () => {
      const { code, lines } = await run(...words)
      expect(code).to.equal(64)
      expect(lines.join('\n')).to.match(why)
    })

  it('has a help with examples', async () => {
    const program = start('--help')
    expect((await program.ended).code).to.equal(0)
    expect(program.lines.join('\n')).to.include('Examples').and.include('--dry-run')
  })
})
