/** What `npx mocha` does with .mocharc.cjs. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../support/built.js'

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
})
