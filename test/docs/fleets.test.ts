/** The examples that run as three processes: each keeps its promise to the fleet when a process leaves. */
import { expect } from 'chai'
import { builtFile } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

const PORTS = 20

describe('examples of fleets', function () {
  this.timeout(60_000)
  let cwd: string
  let base: number
  let fleet: RunningProgram[]

  const start = (name: string, ...args: string[]) => {
    const file = builtFile('examples', `${name}.js`)
    fleet = [1, 2, 3].map(id => new RunningProgram(process.execPath, [file, `${id}`, ...args, `${base}`], { cwd }))
  }
  beforeEach(async () => {
    cwd = testFolder()
    base = await freeBasePort(PORTS)
  })
  afterEach(() => Promise.all(fleet.map(program => program.kill())))

  it('nightly-job runs once in the fleet, and another process takes over', async () => {
    start('nightly-job', '* * * * * *')
    // A member that has not yet got the data cannot replace the one that stops.
    const [report] = await Promise.all(fleet.map(program => program.line(/ done by process (\d)$/)))
    const by = report![1]
    const first = fleet[Number(by) - 1]!
    const others = fleet.filter(program => program !== first)
    first.signal('SIGTERM')
    expect(await first.ended, first.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    await Promise.all(others.map(program => program.line(new RegExp(` done by process [^${by}]$`))))
    const written = fleet.flatMap(({ lines }) => lines.filter(line => line.startsWith('writing')))
    expect(written.length).to.be.at.least(2)
    expect(new Set(written).size, written.join('\n')).to.equal(written.length)
  })

  it('worker-pool: each shop has one worker, also after a crash and a graceful stop', async () => {
    start('worker-pool')
    const [one, two, three] = fleet as [RunningProgram, RunningProgram, RunningProgram]
    const have = (shops: number, programs: readonly RunningProgram[], from = programs.map(() => 0)) =>
      Promise.all(programs.map((program, index) => program.line(new RegExp(`^has ${shops} shops`), from[index])))
    await have(4, fleet)
    three.signal('SIGKILL')
    await have(6, [one, two], [one.lines.length, two.lines.length])
    fleet.push(new RunningProgram(process.execPath, [builtFile('examples', 'worker-pool.js'), '3', `${base}`], { cwd }))
    const again = fleet[3]!
    const rest = have(6, [two, again], [two.lines.length, 0])
    await have(4, [again])
    one.signal('SIGTERM')
    expect(await one.ended, one.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    await rest
    const orders = fleet.flatMap(({ lines }) => lines.filter(line => line.includes('order')))
    expect(new Set(orders).size, orders.join('\n')).to.equal(orders.length)
  })

  it('service-discovery: each instance knows those that take requests', async () => {
    start('service-discovery')
    const url = (id: number) => `http://127.0.0.1:${base + 10 + id}`
    const ask = async (id: number, method: string, path: string) => {
      const response = await fetch(`${url(id)}${path}`, { method })
      return `${response.status} ${await response.text()}`
    }
    const all = (...ids: number[]) => `instances: ${ids.map(url).join(' ')}`
    const everyone = (line: string, programs = fleet) =>
      Promise.all(programs.map(program => program.line(new RegExp(`^${line}$`))))

    await everyone(all(1, 2, 3))
    expect(await ask(2, 'GET', '/instances')).to.equal(`200 ${JSON.stringify([1, 2, 3].map(url))}`)
    expect(await ask(2, 'POST', '/drain')).to.equal('200 ')
    await everyone(all(1, 3))
    expect(await ask(1, 'GET', '/drain')).to.equal('404 ')
    fleet[2]!.signal('SIGTERM')
    expect(await fleet[2]!.ended).to.deep.equal({ code: 0, signal: null })
    await everyone(all(1), fleet.slice(0, 2))
  })

  it('rate-limit: each user has one limit at all processes together', async () => {
    start('rate-limit', `${10 ** 10}`) // a window that does not end during the test
    await Promise.all(fleet.map(program => program.line(/^ready$/)))
    const ask = async (user: string, index: number) => {
      const url = `http://127.0.0.1:${base + 11 + (index % 3)}`
      return (await fetch(url, { headers: { 'x-user': user } })).status
    }
    const answersTo = async (user: string, requests: number) => {
      const statuses = await Promise.all(Array.from({ length: requests }, (_, index) => ask(user, index)))
      return [200, 429].map(status => statuses.filter(each => each === status).length)
    }
    expect(await Promise.all([answersTo('ada', 30), answersTo('../b', 9)])).to.deep.equal([
      [10, 20],
      [9, 0],
    ])
    expect(await answersTo('ada', 3)).to.deep.equal([0, 3])
    fleet[0]!.signal('SIGTERM')
    expect(await fleet[0]!.ended).to.deep.equal({ code: 0, signal: null })
  })
})
