/** The tests of the shop in each module format, and those of `vivarium/nestjs` with Nest 11. */
import { readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { build, type Plugin } from 'esbuild'
import { root } from '../../support/built.js'
import { npmInstall, run, write } from '../bundlers/project.js'
import { installExample } from './projects.js'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

const NEST_11 = {
  '@nestjs/common': '11.2.14',
  '@nestjs/config': '4.0.4',
  '@nestjs/core': '11.2.14',
  '@nestjs/platform-express': '11.2.14',
  '@nestjs/terminus': '11.1.1',
  '@nestjs/testing': '11.2.14',
  jest: '30.5.2',
  typescript: '5.9.3',
}

/** The entry points that the tests import, by the end of their source's path. */
const ENTRY_POINTS = {
  'lib/index.js': 'vivarium',
  'lib/recipes/index.js': 'vivarium/recipes',
  'lib/testing/index.js': 'vivarium/testing',
  'nestjs/index.js': 'vivarium/nestjs',
  'nestjs/testing/index.js': 'vivarium/nestjs/testing',
}

export function describeNestVersions(): void {
  describe('the NestJS shop', () => {
    let project: string
    const manifest = () => JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'))

    before(async () => {
      project = await installExample('examples/nest-shop')
    })

    async function buildAs(type: 'module' | 'commonjs'): Promise<void> {
      write(project, { 'package.json': JSON.stringify({ ...manifest(), type }) })
      await run(project, ['npm', 'run', 'build'])
    }

    for (const type of ['module', 'commonjs'] as const)
      it(`passes its tests with Nest 12, as type ${type}`, async () => {
        await buildAs(type)
        expect(await run(project, ['npm', 'test'])).to.match(/pass 2$/m)
      })

    describe('with Nest 11', () => {
      before(async () => {
        const { dependencies, devDependencies, ...more } = manifest()
        // npm keeps the locked peers of Nest 12, and then refuses the older version.
        for (const name of ['node_modules', 'package-lock.json']) rmSync(join(project, name), { recursive: true })
        await npmInstall(project, { ...dependencies, ...devDependencies, ...NEST_11 }, more)
      })

      it('passes its tests under Jest, as CommonJS', async () => {
        await buildAs('commonjs')
        // Jest's `test` replaces that of node:test.
        const spec = readFileSync(join(project, 'dist/shop.spec.js'), 'utf8')
        write(project, { 'dist/shop.spec.js': spec.replace('require("node:test")', '{ mock: $&.mock, test }') })
        const printed = await run(project, ['npx', '--no', '--', 'jest', '--json', '--rootDir=dist'])
        expect(JSON.parse(printed.trimEnd().split('\n').at(-1)!)).to.include({ success: true, numPassedTests: 2 })
      })

      it('passes the tests of the module', async () => {
        await bundleTests(join(project, 'tests'))
        const printed = await run(project, [process.execPath, MOCHA, 'tests/*.mjs', '-R', 'dot', '--timeout=20000'])
        expect(printed).to.match(/[1-9]\d* passing/)
      })
    })
  })
}

/** The bundles import Nest and the entry points from the project that they are in. */
async function bundleTests(outdir: string): Promise<void> {
  const tests = ['unit/integrations/nestjs/*.test.ts', 'integration/integrations/nestjs.test.ts']
  const packed: Plugin = {
    name: 'packed package',
    setup({ onResolve }) {
      for (const [end, path] of Object.entries(ENTRY_POINTS))
        onResolve({ filter: new RegExp(`/${end}$`) }, () => ({ path, external: true }))
    },
  }
  await build({
    entryPoints: tests.map(each => join(root, 'test', each)),
    outdir,
    entryNames: '[name]',
    outExtension: { '.js': '.mjs' },
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    keepNames: true,
    external: ['@nestjs/*'],
    plugins: [packed],
  })
}
