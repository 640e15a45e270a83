/** Three processes of `start()` with a store. One has a clock that is wrong in both of its threads. Needs a build. */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

const HOUR = 3_600_000
const PROGRAM = join(root, 'test/integration/start/wrong-clock')

describe('processes of start() of which one has a wrong clock', function () {
  this.timeout(90_000)
  const programs: RunningProgram[] = []
  afterEach(() => Promise.all(programs.splice(0).map(program => program.kill())))

  async function member(folder: string, port: number, aheadMs: number, node: string | undefined) {
    builtFile('lib', 'index.js')
    const file = join(folder, `clock-${port}`)
    const setClock = (ms: number): void => {
      writeFileSync(`${file}.next`, `${ms}`)
      renameSync(`${file}.next`, file)
    }
    setClock(aheadMs)
    const env = {
      CLOCK_FILE: file,
      VIVARIUM_STORE: pathToFileURL(join(folder, 'store')).href,
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_PEER_PORT: `${port}`,
      ...(node !== undefined && { VIVARIUM_NODE: node }),
      // The default thread would not run the preload.
      VIVARIUM_THREAD: '1',
    }
    const args = ['--require', `${PROGRAM}.cjs`, `${PROGRAM}.mjs`]
    const program = new RunningProgram(process.execPath, args, { cwd: testFolder(), env, input: true })
    programs.push(program)
    await program.line(/^started/)
    /** Reads the keys, and then sets one whose `expiresAt` is that far in the true future. */
    const set = async (key: string, leftMs = HOUR / 2) => {
      const answer = program.line(/^{"keys".*/, program.lines.length)
      program.type(`${key} ${leftMs}`)
      return JSON.parse((await answer)[0])
    }
    return { set, setClock }
  }

  async function fleet(aheadMs: readonly number[], nodes: string) {
    const [folder, ports] = [testFolder(), await freePorts(3)]
    const open = (at: number) => member(folder, ports[at]!, aheadMs[at]!, nodes[at])
    const all = [await open(0), ...(await Promise.all([open(1), open(2)]))] as const
    for (const each of all) await eventually(async () => expect((await each.set('live')).links).to.equal(3))
    return all
  }

  it('C32: ends no entry early or late, and names that clock', async () => {
    const [first, second, third] = await fleet([0, 0, -2 * HOUR], 'abc')
    await eventually(async () => expect((await third.set('live')).warning).to.include('7200 s behind most'))
    await third.set('overdue', -1000)
    expect(await third.set('live')).to.deep.include({ keys: ['live'], hoursOff: 0, thread: true })
    third.setClock(0)
    // The first write lets the third member report its step. The second one comes after the end of that exchange.
    for (const each of [third, third, first]) expect((await each.set('live')).warning).to.equal(undefined)

    first.setClock(2 * HOUR)
    const answer = await first.set('live')
    expect(answer).to.deep.include({ keys: ['live'], hoursOff: 0, role: 'leading' })
    expect(answer.warning).to.include('7200 s ahead of most')
    expect(await second.set('live')).to.have.keys('keys', 'hoursOff', 'role', 'thread', 'links')
  })

  for (const [what, nodes] of Object.entries({ node: 'abb', host: '' }))
    it(`C32: lets no two members of one ${what} outvote the third @long`, async () => {
      const [first] = await fleet([0, 2 * HOUR, 2 * HOUR], nodes)
      const answer = await first.set('live')
      expect(answer).to.deep.include({ keys: ['live'], hoursOff: 0 })
      expect(answer.warning).to.include('No majority')
    })
})
