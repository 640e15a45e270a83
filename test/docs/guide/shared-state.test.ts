/** Compiles the programs of Shared state, Codecs and the bus as strict TypeScript against the built package, and runs them. */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { upTo } from '../../support/peers/observations.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { textOf } from '../page-list.ts'

const run = promisify(execFile)
const PROGRAM = /```ts\n(.*?)```\n(?:\n```text\n(.*?)```)?/gs
const pages = ['shared-state', 'codecs', 'bus'].map(name => textOf(`docs/guide/${name}.md`)).join('')
const programs = [...pages.matchAll(PROGRAM)].map(([, text, output]) => ({
  text,
  output,
}))

describe('docs/guide/shared-state.md', function () {
  this.timeout(180_000)
  // Inside the package, so that 'vivarium' resolves by its own name.
  const cwd = join(root, 'dist', 'shared-state-programs')
  const started: RunningProgram[] = []

  before(async () => {
    mkdirSync(cwd, { recursive: true })
    for (const [at, { text }] of programs.entries()) writeFileSync(join(cwd, `${at}.mts`), text!)
    const compilerOptions = { strict: true, module: 'nodenext', target: 'esnext', types: ['node'], skipLibCheck: true }
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    await run(join(root, 'node_modules/.bin/tsc'), ['-p', cwd]).catch(({ stdout }) => expect.fail(stdout))
  })
  after(async () => {
    await Promise.all(started.map(program => program.kill()))
    rmSync(cwd, { recursive: true, force: true })
  })

  it('needs no cast, and prints what it shows', async () => {
    expect(programs).to.have.length(7)
    for (const [at, { text, output }] of programs.entries()) {
      expect(text).not.to.match(/(?<!\*) as |\bany\b|[\w)\]]!/)
      if (output === undefined) continue
      const env = { VIVARIUM_LOG_LEVEL: 'error' }
      expect((await run(process.execPath, [`${at}.mjs`], { cwd, env })).stdout).to.equal(output)
    }
  })

  it('sells each seat once, through a kill and a rollout', async () => {
    const store = pathToFileURL(temporaryFolder()).href
    const env = { VIVARIUM_STORE: store, VIVARIUM_SECRET: 'the secret of this test', VIVARIUM_ADDRESS: '127.0.0.1' }
    const ports = await freePorts(6)
    const begin = (at: number) => {
      started[at] = new RunningProgram(process.execPath, ['4.mjs', `${ports[at]}`], { cwd, env, lineWaitMs: 90_000 })
      return started[at].line(/^ready$/)
    }
    const book = async (order: number, among: readonly number[]): Promise<string> => {
      for (let attempt = order; attempt < order + 100; attempt++) {
        const url = `http://127.0.0.1:${ports[among[attempt % among.length]!]}/${order}`
        const asked = fetch(url, { method: 'POST', headers: { connection: 'close' } })
        const answer = await asked
          .then(async response => response.ok && (await response.text()))
          .catch(() => false as const)
        if (answer) return answer.trim()
      }
      return 'no answer'
    }
    await Promise.all([0, 1, 2].map(begin))
    const answers: string[] = []
    for (const [at, signal] of (['SIGKILL', 'SIGTERM', 'SIGTERM'] as const).entries()) {
      const bookings = upTo(70).map(n => book(answers.length + n, [at, at + 1, at + 2]))
      await Promise.race(bookings)
      started[at]!.signal(signal)
      answers.push(...(await Promise.all(bookings)))
      await Promise.all([started[at]!.ended, begin(at + 3)])
    }
    expect(answers).to.have.members(upTo(210).map(n => (n <= 200 ? `seat ${n}` : 'sold out')))
    expect(await Promise.all(upTo(210).map(n => book(n, [3, 4, 5])))).to.deep.equal(answers)
  })
})
