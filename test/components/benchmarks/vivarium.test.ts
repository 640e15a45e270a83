import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { LOOPBACK, THREE_VOTERS } from '../../../benchmarks/ensembles/ensemble.ts'
import { startVivarium } from '../../../benchmarks/ensembles/vivarium.ts'

describe('the members of a benchmark', () => {
  for (const [cause, program] of [
    ['code 3', 'process.exit(3)'],
    ['SIGKILL', 'process.kill(process.pid, "SIGKILL")'],
  ] as const)
    it(`fail at once if a process ends with ${cause} before it serves`, async () => {
      const network = { ...LOOPBACK, prefix: () => [process.execPath, '-e', program, '--'] }
      const error = await startVivarium(tmpdir(), THREE_VOTERS, { network }).catch(error => error)
      expect(error.message).to.match(new RegExp(`^member [1-3] has ended with ${cause}$`))
    })
})
