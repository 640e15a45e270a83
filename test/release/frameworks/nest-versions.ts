/** The tests of the shop in each module format, and with Nest 11 under Jest. */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { npmInstall, run, write } from '../bundlers/project.ts'
import { installExample } from './projects.ts'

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
    })
  })
}
