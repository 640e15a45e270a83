/**
 * Follows docs/guide/getting-started.md as its reader does: saves each block with the mark `saved`, and runs the lines
 * of the blocks with the mark `commands`. Free ports replace those of the page. The steps share their data directories.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { connect } from '../../lib/index.js'
import { Lock } from '../../lib/recipes/index.js'
import { builtFile, root } from '../support/built.js'
import { freeBasePort } from '../support/free-ports.js'
import { RunningProgram } from '../support/running-program.js'
import { eventually } from '../support/until.js'
import { textOf } from './page-list.js'

const PAGE = 'docs/guide/getting-started.md'
const PORTS = [2181, 2881, 2882, 2883, 2891, 2892, 2893]
const REPORT = /^writing the report of /
const CLEAN_EXIT = { code: 0, signal: null }

describe(PAGE, function () {
  this.timeout(60_000)
  // Inside the package, so that 'vivarium' resolves to the package by its own name, as in an application.
  const folder = join(root, 'dist', 'getting-started')
  const commands = new Map<string, string[]>()
  const started: RunningProgram[] = []
  let portOf: (shown: number) => number

  /** `exec` lets a signal reach the program itself. */
  function run(name: string): RunningProgram[] {
    const programs = commands.get(name)!.map(line => {
      const command = line.replace('npx vivarium', `node '${builtFile('lib', 'cli', 'main.js')}'`)
      return new RunningProgram('/bin/sh', ['-c', `exec env ${command}`], { cwd: folder })
    })
    started.push(...programs)
    return programs
  }

  async function stop(program: RunningProgram, signal: NodeJS.Signals): Promise<void> {
    program.signal(signal)
    expect(await program.ended, program.lines.join('\n')).to.deep.equal(CLEAN_EXIT)
  }

  before(async () => {
    builtFile('lib', 'index.js')
    mkdirSync(folder, { recursive: true })
    const base = await freeBasePort(PORTS.length)
    portOf = shown => base + 1 + PORTS.indexOf(shown)
    const page = textOf(PAGE).replaceAll(new RegExp(`\\b(${PORTS.join('|')})\\b`, 'g'), shown => `${portOf(+shown)}`)
    for (const [, mark, name, text] of page.matchAll(/<!-- (saved|commands): (\S+) -->\n```\w+\n([\s\S]*?)\n```/g)) {
      if (mark === 'saved') writeFileSync(join(folder, name!), `${text}\n`)
      else commands.set(name!, text!.split('\n'))
    }
    expect(await run('secret')[0]!.ended).to.deep.equal(CLEAN_EXIT)
  })
  afterEach(() => Promise.all(started.splice(0).map(program => program.kill())))
  after(() => rmSync(folder, { recursive: true, force: true }))

  it('lets a process wait until another one has released the lock', async () => {
    await run('dev')[0]!.line(/^export /)
    await using zk = await connect(`127.0.0.1:${portOf(2181)}`)
    const lock = new Lock(zk, '/locks/report')
    const lease = await lock.acquire()
    const [program] = run('lock') as [RunningProgram]
    await firstValueFrom(lock.waiters$.pipe(filter(waiters => waiters.length === 1)))
    expect(program.lines).to.deep.equal([])
    await lease.release()
    expect(await program.ended).to.deep.equal(CLEAN_EXIT)
    expect(program.lines).to.deep.equal(['has the lock', 'is done'])
  })

  it('runs the job in one of three processes, and in another one after Ctrl-C', async () => {
    const fleet = run('job')
    const first = await Promise.any(fleet.map(program => program.line(REPORT).then(() => program)))
    const others = fleet.filter(program => program !== first)
    // A whole period passes, in which the others would have run the job too.
    await first.line(REPORT, first.lines.length)
    expect(others.flatMap(({ lines }) => lines.filter(line => REPORT.test(line)))).to.deep.equal([])
    await stop(first, 'SIGINT')
    await Promise.any(others.map(program => program.line(REPORT)))
    const reports = fleet.flatMap(({ lines }) => lines.filter(line => REPORT.test(line)))
    expect(reports).to.deep.equal([...new Set(reports)])
  })

  it('brings a greeting to every process, continues with two of three, and answers reads with one', async () => {
    const ask = async (shown: number, path = '/', method = 'GET') => {
      const response = await fetch(`http://127.0.0.1:${portOf(shown)}${path}`, { method })
      return { status: response.status, text: await response.text() }
    }
    const readiness = (shown: number, wanted: number) =>
      eventually(async () => expect((await ask(shown, '/readyz')).status).to.equal(wanted))
    const fleet = run('service')
    await Promise.all([2891, 2892, 2893].map(shown => readiness(shown, 200)))

    await ask(2891, '/greeting/welcome', 'PUT')
    await Promise.all(fleet.map(program => program.line(/^the greeting is welcome$/)))
    expect(await ask(2893)).to.deep.equal({ status: 200, text: '{"greeting":"welcome"}' })

    await stop(fleet[0]!, 'SIGTERM')
    expect(await ask(2893, '/greeting/bye', 'PUT')).to.deep.equal({ status: 200, text: '{"greeting":"bye"}' })

    await fleet[1]!.kill()
    await eventually(async () => expect((await ask(2893, '/readyz')).text).to.include('no-quorum'))
    await readiness(2893, 200)
    expect(await ask(2893)).to.deep.equal({ status: 200, text: '{"greeting":"bye"}' })
  })
})
