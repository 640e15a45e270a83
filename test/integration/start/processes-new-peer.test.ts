/** The loser of a tie-break wakes up after the winner has ended the ensemble. Needs a build. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a process whose fleet has gone on without it', function () {
  this.timeout(120_000)
  const programs: RunningProgram[] = []
  before(() => void builtFile('lib', 'index.js'))
  afterEach(() => Promise.all(programs.splice(0).map(program => program.kill())))

  for (const [how, variables] of [
    ['in memory, with a thread', {}],
    ['with a disk, and without a thread', { VIVARIUM_THREAD: '0', VIVARIUM_DATA_DIR: 'data' }],
  ] as const)
    it(`serves its handlers, its client port and scripts from a new peer: ${how}`, async () => {
      const cwd = testFolder()
      const run = (file: string, env: NodeJS.ProcessEnv, ...args: string[]) => {
        const path = join(root, 'test/integration/start', file)
        programs.push(new RunningProgram(process.execPath, [path, ...args], { cwd, env }))
        return programs.at(-1)!
      }
      const [winnerPort, port, clientPort] = await freePorts(3)
      const ask = async (path: string, at = port) => {
        const response = await fetch(`http://127.0.0.1:${at}${path}`, { headers: { connection: 'close' } })
        return `${response.status} ${await response.text()}`
      }
      const common = {
        VIVARIUM_STORE: pathToFileURL(join(cwd, 'store')).href,
        VIVARIUM_SECRET: 'sixteen bytes or more',
        VIVARIUM_ADDRESS: '127.0.0.1',
      }
      const env = { ...common, ...variables, VIVARIUM_CLIENT_PORT: `${clientPort}` }
      const loser = run('survivor.mjs', env, `${port}`)
      await loser.line(/^voters: 1$/)
      const winner = run('survivor.mjs', common, `${winnerPort}`)
      await winner.line(/^voters: 2$/)
      const useAll = async () => {
        for (const path of ['/readyz', '/metrics', '/-/api/ensemble']) expect(await ask(path), path).to.match(/^200 /)
        for (const each of [env, { VIVARIUM_CONNECT: `127.0.0.1:${clientPort}` }]) {
          const script = run('script.mjs', each)
          expect((await script.ended).code, script.lines.join('\n')).to.equal(0)
        }
      }
      await useAll()

      const from = winner.lines.length
      loser.signal('SIGSTOP')
      await winner.line(/^voters: 1$/, from)
      await ask('/change', winnerPort)
      winner.signal('SIGTERM')
      await winner.ended
      loser.signal('SIGCONT')
      await loser.line(/^a session on a new peer$/)

      await useAll()
      expect(await ask('/retries')).to.equal('200 3')
      loser.signal('SIGTERM')
      expect((await loser.ended).code).to.equal(0)
    })
})
