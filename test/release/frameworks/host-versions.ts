/** The tests of each integration with other versions of its host than the repository has, and the refusal of old ones. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { build, type Plugin } from 'esbuild'
import { root } from '../../support/built.ts'
import { run } from '../bundlers/project.ts'
import { install } from './projects.ts'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

/** The entry points that the tests import, by the end of their source's path. */
const ENTRY_POINTS = {
  'lib/index.ts': 'vivarium',
  'lib/recipes/index.ts': 'vivarium/recipes',
  'lib/testing/index.ts': 'vivarium/testing',
  'nestjs/index.ts': 'vivarium/nestjs',
  'nestjs/testing/index.ts': 'vivarium/nestjs/testing',
  'openfeature/index.ts': 'vivarium/openfeature',
  'opentelemetry/index.ts': 'vivarium/opentelemetry',
}

const NEST_TESTS = ['unit/integrations/nestjs/*.test.ts', 'integration/integrations/nestjs.test.ts']
const FASTIFY_TESTS = ['integration/integrations/fastify.test.ts']
const FLAG_TESTS = ['unit/integrations/openfeature.test.ts']
const METRICS_TESTS = ['unit/monitoring/opentelemetry/metrics.test.ts']

const nest = (version: string) => ({
  ...Object.fromEntries(['common', 'core', 'platform-express', 'testing'].map(name => [`@nestjs/${name}`, version])),
  'reflect-metadata': '0.2.2',
})
const flagd = (version: string, sdk = '1.23.0') => ({
  '@openfeature/flagd-core': version,
  '@openfeature/server-sdk': sdk,
})
const telemetry = (api: string, sdk: string) => ({ '@opentelemetry/api': api, '@opentelemetry/sdk-metrics': sdk })

type Versions = Readonly<Record<string, string>>

const SUPPORTED: Readonly<Record<string, readonly [Versions, tests: readonly string[]]>> = {
  'Nest 11': [{ ...nest('11.2.14'), '@nestjs/config': '4.0.4', '@nestjs/terminus': '11.1.1' }, NEST_TESTS],
  'Nest 10': [{ ...nest('10.4.22'), '@nestjs/config': '3.3.0', '@nestjs/terminus': '10.3.0' }, NEST_TESTS],
  'Fastify 4.29': [{ fastify: '4.29.1' }, FASTIFY_TESTS],
  'Fastify 4.16': [{ fastify: '4.16.0' }, FASTIFY_TESTS],
  'flagd-core 1.3': [flagd('1.3.0', '1.18.0'), FLAG_TESTS],
  "OpenTelemetry's SDK 1": [telemetry('1.9.1', '1.30.1'), METRICS_TESTS],
  "OpenTelemetry's SDK 3": [telemetry('1.10.0', '3.1.2'), METRICS_TESTS],
}

const START_FLAGS = `const zk = await (await import('vivarium')).start({ env: {} })
  new (await import('vivarium/openfeature')).VivariumProvider(zk, '/flags')
  await zk.close()`

/** A program, and what it says. */
const TOO_OLD: Readonly<Record<string, readonly [Versions, program: string, RegExp]>> = {
  'Nest 8': [
    { '@nestjs/common': '8.4.7', '@nestjs/core': '8.4.7', 'reflect-metadata': '0.1.14' },
    "await import('vivarium/nestjs')",
    /BAD_OPTIONS: vivarium\/nestjs cannot run on Nest 8/,
  ],
  'Fastify 4.15': [
    { fastify: '4.15.0' },
    "await (await import('fastify')).default().register((await import('vivarium/fastify')).fastifyVivarium)",
    /vivarium - expected '>=4.16' fastify version, '4.15.0' is installed/,
  ],
  'flagd-core 0.2': [flagd('0.2.5'), START_FLAGS, /BAD_OPTIONS: .* cannot use @openfeature\/flagd-core 0.x/],
  'flagd-core 1.2': [flagd('1.2.0'), START_FLAGS, /flagd-core before 1.3 compiles the rules/],
}

export function describeHostVersions(): void {
  describe('the integration', () => {
    for (const [name, [versions, tests]] of Object.entries(SUPPORTED))
      it(`passes its tests with ${name}`, async () => {
        const project = await install(versions)
        await bundleTests(tests, join(project, 'tests'))
        const printed = await run(project, [process.execPath, MOCHA, 'tests/*.mjs', '-R', 'dot', '--timeout=20000'])
        expect(printed).to.match(/[1-9]\d* passing/)
      })

    for (const [name, [versions, program, message]] of Object.entries(TOO_OLD))
      it(`says at the boot that ${name} is too old`, async () => {
        const logged = `console.warn = console.error = console.log\n${program}`
        const running = run(await install(versions), [process.execPath, '--input-type=module', '--eval', logged])
        expect(await running.catch(String)).to.match(message)
      })
  })
}

/** The bundles import the host and the entry points from the project that they are in. */
async function bundleTests(tests: readonly string[], outdir: string): Promise<void> {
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
    target: 'node26',
    format: 'esm',
    keepNames: true,
    external: ['@nestjs/*', '@openfeature/*', '@opentelemetry/*', 'fastify', 'rxjs', 'vivarium'],
    plugins: [packed],
  })
}
