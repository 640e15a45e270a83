/** Real processes on free ports, with a store in a directory and a data directory each. Needs a build. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('three voters on free ports that are all killed', function () {
  this.timeout(120_000)
  const programs: RunningProgram[] = []
  const killAll = () => Promise.all(programs.splice(0).map(program => program.kill()))
  afterEach(killAll)

  function run(cwd: string, name: string): Promise<string[]> {
    builtFile('lib', 'index.js')
    const file = join(root, 'test/integration/start/restarted.mjs')
    const outputs = [0, 1, 2].map(async index => {
      const env = {
        VIVARIUM_STORE: pathToFileURL(join(cwd, 'store')).href,
        VIVARIUM_SECRET: 'the secret of this test fleet',
        VIVARIUM_ADDRESS: '127.0.0.1',
        VIVARIUM_DATA_DIR: `data-${index}`,
      }
      programs.push(new RunningProgram(process.execPath, [file, `${name}-${index}`], { cwd, env }))
      return (await programs.at(-1)!.line(/^written: (.*)/))[1]!
    })
    return Promise.all(outputs)
  }

  it('find each other at their new ports, and have every write', async () => {
    const cwd = testFolder()
    await run(cwd, 'a')
    await killAll()
    for (const names of await run(cwd, 'b')) expect(names).to.include('a-0,a-1,a-2')
  })
})
