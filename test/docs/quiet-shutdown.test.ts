/** examples/quiet-shutdown.ts as real processes that get SIGTERM. */
import { expect } from 'chai'
import { builtFile } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('the example quiet-shutdown', function () {
  this.timeout(120_000)
  const cwd = testFolder()
  let fleet: RunningProgram[] = []
  after(() => Promise.all(fleet.map(program => program.kill())))

  it('exits with 0 and no error at SIGTERM: while it waits, while it leads, and without a quorum', async () => {
    const [file, base] = [builtFile('examples', 'quiet-shutdown.js'), await freeBasePort(4)]
    fleet = [1, 2, 3].map(id => new RunningProgram(process.execPath, [file, `${id}`, `${base}`], { cwd }))
    await Promise.all(fleet.map(program => program.line(/^started$/)))
    const leader = await Promise.any(fleet.map(program => program.line(/^leads$/).then(() => program)))
    const [waiting, last] = fleet.filter(program => program !== leader)
    for (const program of [waiting!, leader, last!]) {
      program.signal('SIGTERM')
      expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
      expect(program.lines.filter(line => line !== 'leads')).to.deep.equal(['started', 'stopped'])
    }
  })
})
