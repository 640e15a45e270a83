/** What the signals do to a member, in each framework. Needs a build. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type * as Library from '../../../lib/index.ts'
import { builtEntry, builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const { start } = await builtEntry<typeof Library>()
const SERVICE = join(root, 'test/integration/integrations/signals-service.mjs')

describe('a member', function () {
  this.timeout(60_000)
  let cwd: string
  let program: RunningProgram
  let pid: number
  let seeds: number[]
  let voters: Library.StartedClient[]

  const variablesOf = (port: number) => ({
    VIVARIUM_JOIN: seeds.map(seed => `127.0.0.1:${seed}`).join(),
    VIVARIUM_PEER_PORT: `${port}`,
    VIVARIUM_SECRET: 'sixteen bytes or more',
    VIVARIUM_DATA_DIR: ':memory:',
  })
  const boot = async (...args: string[]) => {
    builtFile('lib', 'index.js')
    const [port] = await freePorts(1)
    program = new RunningProgram(process.execPath, args, { cwd, env: variablesOf(port!) })
    pid = Number((await program.line(/^booted (\d+)$/))[1])
  }
  const stop = async (signal: NodeJS.Signals) => {
    process.kill(pid, signal)
    await program.ended
    return program.lines.filter(line => /^(session|peer) /.test(line))
  }
  before(async () => {
    seeds = await freePorts(3)
    voters = await Promise.all(seeds.map(port => start({ env: variablesOf(port), wait: true, logger: loggerWith() })))
  })
  after(() => Promise.all(voters.map(zk => zk.close())))
  beforeEach(() => {
    cwd = testFolder()
  })
  afterEach(async () => {
    await program.kill()
  })

  for (const args of [['plain', 'closures'], ['fastify'], ['nest']])
    it(`leaves at SIGUSR2, and exits with 0: ${args}`, async () => {
      await boot(SERVICE, ...args)
      expect(await stop('SIGUSR2')).to.deep.equal(['session closed', 'peer has left'])
      expect(await program.ended).to.deep.equal({ code: 0, signal: null })
    })

  for (const flag of ['--report-on-signal', '--heapsnapshot-signal=SIGUSR2'])
    it(`keeps running at SIGUSR2 with ${flag}`, async () => {
      await boot(flag, SERVICE, 'plain')
      process.kill(pid, 'SIGUSR2')
      await program.line(/SIGUSR2 has another listener/)
      expect(await stop('SIGTERM')).to.deep.equal(['session closed'])
    })

  it('stays a member when Nest stops at the signal of --report-on-signal', async () => {
    await boot('--report-on-signal', SERVICE, 'nest')
    expect(await stop('SIGUSR2')).to.deep.equal(['session closed'])
  })

  it('only stops at the SIGUSR2 of nodemon', async function () {
    if (process.platform !== 'linux') {
      console.log('skipped: only Linux has /proc')
      return this.skip()
    }
    const command = JSON.stringify(`"${process.execPath}" "${SERVICE}" plain; true`)
    writeFileSync(join(cwd, 'nodemon.js'), `require('node:child_process').execSync(${command}, { stdio: 'inherit' })`)
    await boot(join(cwd, 'nodemon.js'))
    expect(await stop('SIGUSR2')).to.deep.equal(['session closed'])
  })
})
