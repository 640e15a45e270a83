/** What `npx mocha` does with .mocharc.cjs. */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { SeededRandom } from '../../lib/testing/seeded-random.ts'
import { root } from '../support/built.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: root })

describe('plain mocha', () => {
  it('allows for a busy machine, also with a timeout that a running test sets', function () {
    this.timeout(1000)
    expect(this.timeout()).to.equal(4000)
  })

  it('takes the unit tests if it gets no path', async () => {
    const { stdout } = await node('-p', "require('./.mocharc.cjs').spec", 'mocha', '--grep', 'a title')
    expect(stdout).to.include('test/unit')
  })

  it('runs only the named folder, with its subfolders, and passes --inspect on', async () => {
    const args = ['test/unit/fleet/join', '--dry-run', '--reporter=json', '--inspect=127.0.0.1:0']
    const { stdout, stderr } = await node('node_modules/mocha/bin/mocha.js', ...args)
    expect(stdout).to.include('join/recovery/assessment.test.ts').and.not.include('unit/core')
    expect(stderr).to.include('Debugger listening')
  })

  it('runs TypeScript with --watch, and adds TEST_SEED_OFFSET to each seed that is not @recorded', async () => {
    const file = join(testFolder(), 'draws.mts')
    const source = `
      import { SeededRandom } from '${new URL('../../lib/testing/seeded-random.ts', import.meta.url)}'
      const draws: number[] = []
      for (const title of ['is @recorded', 'is shifted']) it(title, () => draws.push(new SeededRandom(1, '').uint32()))
      after(() => console.log('drawn', draws.join()))`
    writeFileSync(file, source)
    const options = { cwd: root, env: { TEST_SEED_OFFSET: '7', TEST_TIMES: '', TEST_LANES: '' }, lineWaitMs: 70_000 }
    const mocha = new RunningProgram(process.execPath, ['node_modules/mocha/bin/mocha.js', file, '--watch'], options)
    const [said] = await mocha.line(/drawn .*|Error.*/).finally(() => mocha.kill())
    expect(said).to.equal(`drawn ${[1, 8].map(seed => new SeededRandom(seed, '').uint32())}`)
  })
})
