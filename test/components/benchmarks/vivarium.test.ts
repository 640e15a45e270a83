import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { LOOPBACK, THREE_VOTERS } from '../../../benchmarks/ensembles/ensemble.js'
import { startVivarium } from '../../../benchmarks/ensembles/vivarium.js'

describe('the members of a benchmark', () => {
  it('fail at once if a process ends before it serves', async () => {
    const network = { ...LOOPBACK, prefix: () => [process.execPath, '-e', 'process.exit(3)', '--'] }
    const error = await startVivarium(tmpdir(), THREE_VOTERS, { network }).catch(error => error)
    expect(error.message).to.match(/^member \d has ended with code 3$/)
  })
})
