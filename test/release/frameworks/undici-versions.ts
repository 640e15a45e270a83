/** The tests of `GroupDispatcher` with each major version of undici, beside the `fetch` of each Node.js. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { build } from 'esbuild'
import { root } from '../../support/built.ts'
import { run } from '../bundlers/project.ts'
import { install as installNode } from '../node-versions/install.ts'
import { VERSIONS } from '../node-versions/selection.ts'
import { install } from './projects.ts'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

/** undici 6 does not know the handlers of Node.js 26. */
const UNDICI = ['7.30.5', '8.14.1']

export function describeUndiciVersions(): void {
  for (const undici of UNDICI)
    describe(`GroupDispatcher with undici ${undici}`, () => {
      let project: string

      before(async () => {
        project = await install({ undici })
        await build({
          entryPoints: [join(root, 'test/integration/integrations/undici.test.ts')],
          outfile: join(project, 'tests.mjs'),
          bundle: true,
          platform: 'node',
          target: 'node26',
          format: 'esm',
          external: ['vivarium', 'undici'],
        })
      })

      for (const version of VERSIONS)
        it(`works on Node.js ${version}`, async function () {
          const node = await installNode(version)
          if ('skipped' in node) {
            console.log(`skipped: ${node.skipped}`)
            return this.skip()
          }
          const printed = await run(project, [node.binary, MOCHA, 'tests.mjs', '--reporter=dot', '--timeout=20000'])
          expect(printed).to.match(/[1-9]\d* passing/)
        })
    })
}
