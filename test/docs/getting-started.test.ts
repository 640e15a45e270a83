/**
 * Follows docs/guide/getting-started.md as its reader does: saves each block with the mark `saved`, and runs the lines
 * of the blocks with the mark `commands`. Free ports replace those of the page. The steps share their store.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../support/built.js'
import { freeBasePort } from '../support/free-ports.js'
import { RunningProgram } from '../support/running-program.js'
import { eventually } from '../support/until.js'
import { textOf } from './page-list.js'

const PAGE = 'docs/guide/getting-started.md'
const PORTS = [3001, 3002]
const LOCKED = /^has the lock$/
const JOB = /^\w+ from the job of (.*)/
const WELCOME = /^welcome from the job of /
/** In a container, a member would take the address of its interface. */
const env = { VIVARIUM_ADDRESS: '127.0.0.1' }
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
    const programs = commands
      .get(name)!
      .map(line => new RunningProgram('/bin/sh', ['-c', `exec env ${line}`], { cwd: folder, env }))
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
    const programs = run('lock')
    const first = await Promise.any(programs.map(program => program.line(LOCKED).then(() => program)))
    const second = programs.find(program => program !== first)!
    await second.line(LOCKED)
    expect(first.lines).to.include('is done')
    expect(await Promise.all(programs.map(({ ended }) => ended))).to.deep.equal([CLEAN_EXIT, CLEAN_EXIT])
  })

  it('shares a greeting and a job between two instances, through Ctrl-C and a stop of both', async () => {
    const ask = async (shown: number, path = '/', method = 'GET') =>
      (await fetch(`http://127.0.0.1:${portOf(shown)}${path}`, { method })).text()
    const expectWelcome = (shown: number, path?: string, method?: string) =>
      eventually(async () => expect(await ask(shown, path, method)).to.equal('{"greeting":"welcome"}'))
    const fleet = run('service')
    const first = await Promise.any(fleet.map(program => program.line(JOB).then(() => program)))
    const second = fleet.find(program => program !== first)!

    await expectWelcome(3001, '/greeting/welcome', 'PUT')
    await expectWelcome(3002)
    // A whole period passes, in which the other would have run the job too.
    await first.line(JOB, first.lines.length)
    expect(second.lines.filter(line => JOB.test(line))).to.deep.equal([])

    await stop(first, 'SIGINT')
    await second.line(WELCOME)
    await stop(second, 'SIGTERM')
    const runs = fleet.flatMap(({ lines }) => lines.flatMap(line => JOB.exec(line)?.[1] ?? []))
    expect(runs).to.deep.equal([...new Set(runs)])

    await Promise.any(run('service').map(program => program.line(WELCOME)))
  })
})
