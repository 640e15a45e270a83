/**
 * Loads the built package through its `exports`, in each way that Node.js has.
 * package.test.ts does the same with the packed package. Packing takes long, and is the same in all versions.
 */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: root })
const { exports, bin, version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'))
const entries = Object.keys(exports)
  .filter(entry => !entry.endsWith('.json'))
  .map(entry => `vivarium${entry.slice(1)}`)

/** Nest 12 has only ES modules. `npm run suite -- frameworks` loads these entry points' CommonJS with Nest 11. */
const withoutNest = entries.filter(entry => !entry.startsWith('vivarium/nestjs'))

const programOf = (load: string, names: readonly string[], dataDir: string): string => `(async () => {
  for (const entry of ${JSON.stringify(names)})
    if (Object.keys(await ${load}(entry)).length === 0) console.log('empty:', entry)
  const { Peer, json } = await ${load}('vivarium')
  for (const thread of [false, true]) {
    const peer = await Peer.open({ id: 1, dataDir: ${JSON.stringify(dataDir)}, thread })
    const zk = await peer.client({ codec: json })
    await zk.create('/count', 0, { ifMissing: true })
    console.log(String((await zk.update('/count', count => count + 1)).value))
    await peer.close()
  }
})()`

describe('the built package', function () {
  this.timeout(120_000)
  let folder: string
  beforeEach(() => {
    folder = testFolder()
  })

  for (const [way, load, names, ...flags] of [
    ['import', 'import', entries],
    ['require', 'require', entries],
    ['its copy in CommonJS', 'require', withoutNest, '--no-experimental-require-module'],
  ] as const)
    it(`runs without a warning by ${way}, on LevelDB and in a thread`, async () => {
      const printed = await node(...flags, '-e', programOf(load, names, join(folder, 'data')))
      expect(printed).to.deep.equal({ stdout: '1\n2\n', stderr: '' })
    })

  it('brings the command', async () => {
    const { stdout, stderr } = await node(bin.vivarium, '--version')
    expect([stdout.includes(version), stderr]).to.deep.equal([true, ''])
  })
})
