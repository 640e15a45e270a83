import { expect } from 'chai'
import { eventually } from '../support/until.ts'
import { CLEAN_EXIT, followPage, stop } from './page-commands.ts'

const PAGE = 'docs/guide/getting-started.md'
const LOCKED = /^has the lock$/
const JOB = /^\w+ from the job of (.*)/
const WELCOME = /^welcome from the job of /

describe(PAGE, function () {
  this.timeout(60_000)
  const { run, portOf } = followPage(PAGE, [3001, 3002])

  it('lets a process wait until another one has released the lock', async () => {
    const programs = run('lock')
    const first = await Promise.any(programs.map(program => program.line(LOCKED).then(() => program)))
    const second = programs.find(program => program !== first)!
    await second.line(LOCKED)
    expect(first.lines).to.include('is done')
    expect(await Promise.all(programs.map(({ ended }) => ended))).to.deep.equal([CLEAN_EXIT, CLEAN_EXIT])
    expect(programs.flatMap(({ lines }) => lines)).to.include.members(['run 1', 'run 2'])
  })

  it('shares a greeting and a job between two instances, through Ctrl-C, a stop of both and a kill', async () => {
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

    const next = run('service')
    const killed = await Promise.any(next.map(program => program.line(WELCOME).then(() => program)))
    await Promise.all([3001, 3002].map(shown => expectWelcome(shown)))
    await killed.kill()
    await next.find(program => program !== killed)!.line(WELCOME)
  })
})
