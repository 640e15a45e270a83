/** Members of `start()` with a store and a heap of 64 MiB, as in a small container. */
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

describe('members with a heap of 64 MiB', function () {
  this.timeout(300_000)
  const programs: RunningProgram[] = []
  const killAll = () => Promise.all(programs.splice(0).map(program => program.kill()))
  let store: string
  beforeEach(() => {
    store = pathToFileURL(testFolder()).href
  })
  afterEach(killAll)

  /** Returns a function that runs a command of member.mjs. */
  function member(more = {}): (command: string) => Promise<string> {
    const env = {
      VIVARIUM_STORE: store,
      VIVARIUM_SECRET: 'the secret of a small heap',
      VIVARIUM_ADDRESS: '127.0.0.1',
      ...more,
    }
    const args = ['--max-old-space-size=64', '--expose-gc', 'test/faults/memory/member.mjs']
    const program = new RunningProgram(process.execPath, args, { cwd: root, env, input: true, lineWaitMs: 200_000 })
    programs.push(program)
    return async command => {
      program.type(command)
      return (await program.line(new RegExp(`^${command}: (.*)`), program.lines.length))[1]!
    }
  }

  it('keep little log for a small tree', async () => {
    const ask = member({ VIVARIUM_THREAD: '0' })
    await ask('addOne')
    const before = Number(await ask('keptMiB'))
    expect(await ask('overwrite')).to.equal('done')
    await eventually(async () => expect(Number(await ask('keptMiB')) - before).to.be.below(20))
  })

  it('hold 250,000 znodes through a join, a backup and a restore', async () => {
    const ask = member()
    expect(await ask('addSmall')).to.equal('done')
    expect(await member()('count')).to.equal('250000')
    expect([await ask('addOne'), await ask('durable')]).to.eql(['done', 'done'])
    await killAll()
    const restored = member()
    expect([await restored('count'), await restored('addOne')]).to.eql(['250000', 'done'])
  })

  it('D12: warn, refuse growth, restore the full tree, and take writes again after deletes', async () => {
    const ask = member()
    expect(await ask('addAcls')).to.equal('STORAGE_LOW')
    await programs[0]!.line(/health=memory-low/)
    expect([await ask('lock'), await ask('durable')]).to.eql(['done', 'done'])
    const count = await ask('count')
    await killAll()
    const restored = member()
    expect([await restored('count'), await restored('deleteSome')]).to.eql([count, 'done'])
    await eventually(async () => expect(await restored('addOne')).to.equal('done'), 120_000, 500)
  })
})
