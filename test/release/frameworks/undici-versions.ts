/** The tests of `GroupDispatcher` with each major version of undici, beside the `fetch` of each Node.js. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { build } from 'esbuild'
import { root } from '../../support/built.js'
import { run } from '../bundlers/project.js'
import { install as installNode } from '../node-versions/install.js'
import { VERSIONS } from '../node-versions/selection.js'
import { install } from './projects.js'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

/** undici 6 does not know the handlers of Node.js 26, and undici 8 needs Node.js 22. */
const NODE_LINES = { '6.29.2': [20, 22, 24], '7.30.5': [20, 22, 24, 26], '8.14.1': [22, 24, 26] }

export function describeUndiciVersions(): void {
  for (const [undici, lines] of Object.entries(NODE_LINES))
    describe(`GroupDispatcher with undici ${undici}`, () => {
      let project: string

      before(async () => {
        project = await install({ undici })
        await build({
          entryPoints: [join(root, 'test/integration/integrations/undici.test.ts')],
          outfile: join(project, 'tests.mjs'),
          bundle: true,
          platform: 'node',
          target: 'node20',
          format: 'esm',
          external: ['vivarium', 'undici'],
        })
      })

      for (const version of VERSIONS.filter(each => lines.includes(Number.parseInt(each, 10))))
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
