/** Only the build calls these functions. descriptors.test.ts has a real shortage. Needs a build. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { importLate, requireLate } from '../../../lib/platform/loading/late-loads.js'
import { reload, runChunk } from '../../../lib/platform/loading/reload-chunk.js'
import { builtFile } from '../../support/built.js'
import { testFolder } from '../../support/temporary-folders.js'

const failing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}

describe('a late load', () => {
  it('tries another way only if descriptors have run out', async () => {
    const imported = (code: string) =>
      importLate(code, async instead => (instead ? 'loaded' : failing(code)())).catch(error => error.code)
    expect([await imported('EMFILE'), await imported('EACCES')]).to.deep.equal(['loaded', 'EACCES'])
  })

  it('runs a failed file once, beside the modules that have loaded', async () => {
    const folder = testFolder()
    const parent = pathToFileURL(join(folder, 'main.mjs')).href
    const failing = [
      'import { runs as all } from "./runs.mjs";',
      'if (all.push(0) < 3) throw Object.assign(new Error(), { code: "EMFILE" });',
      'export { all as runs };',
    ]
    writeFileSync(join(folder, 'runs.mjs'), 'export const runs = []')
    writeFileSync(join(folder, 'failing.mjs'), failing.join('\n'))
    const load = () => reload('./failing.mjs', parent).catch(error => error.code)
    const results = [await load(), ...(await Promise.all([load(), load()]))]
    expect(results).to.deep.equal(['EMFILE', { runs: [0, 0, 0] }, { runs: [0, 0, 0] }])
  })

  it('can run each chunk of the package, with the exports that an import gives', function () {
    this.timeout(60_000)
    const program = `
      import { deepStrictEqual } from 'node:assert'
      import { readdirSync } from 'node:fs'
      import { ${runChunk.name} as run } from './reload-chunk.cjs'
      for (const name of readdirSync('.').filter(name => name.endsWith('.js'))) {
        const url = import.meta.resolve('./' + name)
        deepStrictEqual(Object.keys(await run(url)).sort(), Object.keys(await import(url)))
      }`
    execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: builtFile('lib', 'chunks') })
  })

  it('remembers no failure of a package', () => {
    expect(() => requireLate('example', failing('EMFILE'))).to.throw('EMFILE')
    expect(requireLate('example', () => 'loaded')).to.equal('loaded')
  })
})
