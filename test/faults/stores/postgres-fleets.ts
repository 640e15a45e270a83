/** Fleets of real processes on PostgreSQL. After each test: no lock had two holders, and no output has the password. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { FORMER_RELEASE } from '../../release/former/exceptions.ts'
import { buildPackage } from '../../release/upgrade/releases.ts'
import { builtFile, root } from '../../support/built.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../../support/running-program.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { PASSWORD, PostgresServer } from './postgres-server.ts'

/** It imports the package in whose folder it runs. */
const MEMBER = readFileSync(join(import.meta.dirname, 'postgres-member.mjs'), 'utf8')
const SECRET = { VIVARIUM_SECRET: 'the secret of a fleet on PostgreSQL' }
/** Shorter than the defaults, so that the wait after a failover takes 18 s. */
const TIMES = { storeLeaseMs: 8000, sessionTimeoutMaxMs: 10_000 }
const LINE_WAIT_MS = 90_000

describe('a fleet on PostgreSQL', function () {
  this.timeout(240_000)
  let server: PostgresServer
  let folder: string
  let members: RunningProgram[]

  const add = async (url: string, options: object = TIMES, variables = {}, release = root) => {
    const [port] = await freePorts(1)
    const place = { VIVARIUM_STORE: url, VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_PEER_PORT: `${port}`, TMPDIR: folder }
    const env = { ...OF_READER, ...SECRET, ...place, VIVARIUM_LOG_LEVEL: 'debug', ...variables }
    const words = ['--input-type=module', '-e', MEMBER, JSON.stringify(options)]
    members.push(new RunningProgram(process.execPath, words, { cwd: release, env, lineWaitMs: LINE_WAIT_MS }))
    return members.at(-1)!
  }
  const next = (member: RunningProgram, line: RegExp) => member.line(line, member.lines.length)
  const allWrite = (some: readonly RunningProgram[]) => Promise.all(some.map(each => next(each, /^wrote/)))
  const begin = async (count: number, url: string, options?: object) => {
    const all: RunningProgram[] = []
    while (all.length < count) all.push(await add(url, options))
    await Promise.all(all.map(each => each.line(new RegExp(`of ${count} voters`))))
    await allWrite(all)
    return all
  }
  const wordsAfter = (word: string, lines: readonly string[]) =>
    lines.filter(line => line.startsWith(`${word} `)).map(line => line.split(' ').slice(1))
  /** Kills all members, and asks a new one for each acknowledged write. */
  const expectAllWrites = async (url: string, release = root) => {
    await Promise.all(members.map(each => each.kill()))
    const written = members.flatMap(({ lines }) => wordsAfter('wrote', lines).map(([path]) => path!.slice(1)))
    await allWrite([await add(url, TIMES, {}, release)])
    const { stdout, stderr } = await vivarium(['ls', '/', '--server', url], { env: SECRET })
    const kept = new Set(stdout.split('\n'))
    expect(
      written.filter(name => !kept.has(name)),
      stderr,
    ).to.eql([])
  }
  /** An index that names a journal in rows has format 4. */
  const untilJournal = (url: string) => {
    const index = `vivarium.objects where fleet = '${new URL(url).searchParams.get('fleet')}' and name = 'backup'`
    const hasRows = () => server.sql(`select get_byte(data, 4) = 4 from ${index}`)
    return eventually(async () => expect(await hasRows()).to.equal('t'), 90_000, 250)
  }
  const stop = async (member: RunningProgram) => {
    member.signal('SIGTERM')
    expect(await member.ended, member.lines.slice(-20).join('\n')).to.eql({ code: 0, signal: null })
  }

  before(() => {
    builtFile('lib', 'index.js')
    server = new PostgresServer()
    return server.start()
  })
  beforeEach(() => {
    members = []
    folder = temporaryFolder()
  })
  afterEach(async () => {
    await Promise.all(members.map(each => each.kill()))
    const lines = members.flatMap(each => each.lines)
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter(each => each.isFile())
    const texts = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
    expect([...lines, ...texts].filter(text => text.includes(PASSWORD))).to.eql([])
    const holds = wordsAfter('holds', lines).sort(([, one], [, other]) => Number(BigInt(one!) - BigInt(other!)))
    const turns = holds.map(([fence]) => fence).filter((fence, at, all) => fence !== all[at - 1])
    expect(turns, 'the holders of the lock').to.eql([...new Set(turns)])
  })
  after(() => server.stop())

  for (const at of ['primary', 'pooler'] as const) {
    it(`keeps each write over a restart of the server, a freeze of it, and kill -9 of all (${at})`, async () => {
      const url = server.url({ at })
      const all = await begin(3, url)
      await server.crash()
      await server.resume()
      await allWrite(all)
      server.signal('SIGSTOP')
      await Promise.all(all.map(each => next(each, /back to the election/))).finally(() => server.signal('SIGCONT'))
      await untilJournal(url)
      await allWrite(all)
      await expectAllWrites(url)
    })

    it(`stores again what a promoted replica lacks (${at})`, async () => {
      const url = server.url({ at })
      const all = await begin(2, url)
      await untilJournal(url)
      const failOver = await server.replicate()
      for (let round = 0; round < 20; round++) await allWrite(all)
      await failOver()
      for (let round = 0; round < 3; round++) await allWrite(all)
      await expectAllWrites(url)
    })

    it(`keeps each write in a rollout from the former release and back (${at})`, async () => {
      const [url, former, fleet] = [server.url({ at }), join(temporaryFolder(), 'former'), [] as RunningProgram[]]
      await buildPackage(FORMER_RELEASE, former)
      const replace = async (release: string) => {
        fleet.push(await add(url, TIMES, {}, release))
        await allWrite(fleet)
        if (fleet.length > 2) await stop(fleet.shift()!)
        await allWrite(fleet)
      }
      for (const release of [former, former, root]) await replace(release)
      await replace(root)
      await untilJournal(url)
      await replace(former)
      await replace(former)
      await expectAllWrites(url, former)
    })
  }

  it('goes back to the former release after a crash, with the writes of the journal', async () => {
    const [url, former] = [server.url(), join(temporaryFolder(), 'former')]
    await buildPackage(FORMER_RELEASE, former)
    const [crashed] = await begin(1, url)
    await untilJournal(url)
    await allWrite([crashed!])
    await crashed!.kill()
    await expectAllWrites(url, former)
  })

  it('stores again what a restored dump lacks', async () => {
    const url = server.url()
    const all = await begin(2, url)
    await untilJournal(url)
    const restore = await server.save()
    for (let round = 0; round < 20; round++) await allWrite(all)
    await restore('--clean', '--exit-on-error')
    for (let round = 0; round < 3; round++) await allWrite(all)
    await expectAllWrites(url)
  })

  it('shows the journal to a role that may only read', async () => {
    const fleet = 'shown'
    const [member] = await begin(1, server.url({ fleet }))
    await untilJournal(server.url({ fleet }))
    const [, path] = await next(member!, /^wrote (.*)/)
    await member!.kill()
    await server.sql(`create role reader login password '${PASSWORD}';
      grant usage on schema vivarium to reader; grant select on vivarium.objects to reader`)
    const file = join(temporaryFolder(), 'saved')
    const words = ['backup', file, '--store', server.url({ fleet, role: 'reader' })]
    const { stderr } = await vivarium(words, { env: SECRET })
    expect(readFileSync(file, 'latin1'), stderr).to.include(path)
  })

  it('lets one voter wait for the leases of the other, whose claim a promoted replica lacks', async () => {
    const url = server.url()
    const [winner, other] = (await begin(2, url)) as [RunningProgram, RunningProgram]
    const failOver = await server.replicate()
    other.signal('SIGSTOP')
    await next(winner, /^leading of 1 voters/)
    await next(winner, /^holds/)
    winner.signal('SIGSTOP')
    await failOver()
    const since = performance.now()
    other.signal('SIGCONT')
    await next(other, /^leading of 1 voters/)
    expect(performance.now() - since).to.be.above(TIMES.storeLeaseMs + TIMES.sessionTimeoutMaxMs)
    winner.signal('SIGCONT')
    await next(winner, /^following/)
    await allWrite([winner, other])
  })

  it('replaces voters whose end nothing proves, by the lease that it has by default', async () => {
    const [url, options] = [server.url(), { sessionTimeoutMaxMs: TIMES.sessionTimeoutMaxMs }]
    const [frozen] = await begin(1, url, options)
    frozen!.signal('SIGSTOP')
    await allWrite([await add(url, options)])
    frozen!.signal('SIGCONT')
    await next(frozen!, /^following/)
    await expectAllWrites(url)
  })

  it('keeps an instance out that runs on a copy of the database', async () => {
    const fleet = 'copied'
    const all = await begin(1, server.url({ fleet }))
    await server.copyTo('staging')
    const onCopy = await add(server.url({ fleet, database: 'staging' }))
    await onCopy.line(/The store of this instance is a copy/)
    await allWrite(all)
    expect(wordsAfter('wrote', onCopy.lines)).to.eql([])
  })

  it('shows the password in no data directory, report or error', async () => {
    const [url, [port]] = [server.url(), await freePorts(1)]
    await allWrite([await add(url, TIMES, { VIVARIUM_DATA_DIR: join(folder, 'data') })])
    const wrong = [url.replace('app:', 'unknown:'), url.replace('/shop', '/none'), url.replace(/:\d+\//, `:${port}/`)]
    await (await add(wrong[0]!)).line(/password authentication failed/)
    await allWrite([
      await add(url, {}, { VIVARIUM_STORE: '', VIVARIUM_ADDRESS: '', VIVARIUM_PEER_PORT: '', VIVARIUM_CONNECT: url }),
    ])
    const commands = [['status'], ['status', '--json'], ['members'], ['store'], ['store', '--json'], ['recover']]
    for (const VIVARIUM_STORE of [url, ...wrong]) {
      for (const words of [...commands, ['ls', '/', '--server', VIVARIUM_STORE]]) {
        const env = { ...SECRET, VIVARIUM_SERVER: '', VIVARIUM_CONNECT: VIVARIUM_STORE, VIVARIUM_TIMEOUT: '1000' }
        expect((await vivarium(words, { env })).lines.join('\n')).to.not.include(PASSWORD)
      }
    }
  })
})
