/** The stores for rate limits with the current and the former major version of each host, and beside older ones. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect } from 'chai'
import { build, type Plugin } from 'esbuild'
import { root } from '../../support/built.ts'
import { run, write } from '../bundlers/project.ts'
import { install } from './projects.ts'

const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

const nestOf = (version: string) => ({
  ...Object.fromEntries(['common', 'core', 'platform-express'].map(name => [`@nestjs/${name}`, version])),
  'reflect-metadata': '0.1.14',
})

const SUPPORTED = [
  {
    express: '5.3.0',
    'express-rate-limit': '8.7.6',
    'express-slow-down': '3.1.1',
    '@nestjs/throttler': '6.8.0',
    nest: '11.2.14',
  },
  {
    express: '4.21.2',
    'express-rate-limit': '7.5.1',
    'express-slow-down': '2.1.0',
    '@nestjs/throttler': '5.2.0',
    nest: '10.4.20',
  },
]
const TOO_OLD = [
  ['express-rate-limit', '5.5.1', 'express-rate-limit', 'VivariumStore'],
  ['express-slow-down', '1.6.0', 'express-rate-limit', 'VivariumStore'],
  ['@nestjs/throttler', '4.2.1', 'nestjs/throttler', 'VivariumThrottlerStorage'],
] as const

/** Prints the delays of five requests to two middlewares in turn. */
const SLOW_DOWN = `
import { once } from 'node:events'
import express from 'express'
import { slowDown } from 'express-slow-down'
import { start } from 'vivarium'
import { VivariumStore } from 'vivarium/express-rate-limit'
const zk = await start({ env: {} })
const app = express()
for (const path of ['/0', '/1']) {
  const store = new VivariumStore(zk, '/limits/slow', { timeout: 30_000 })
  app.get(path, slowDown({ windowMs: 3_600_000, delayAfter: 2, delayMs: hits => hits, store }), (request, response) =>
    response.json(request.slowDown.delay))
}
const server = app.listen(0, '127.0.0.1')
await once(server, 'listening')
const delays = []
for (const n of [0, 1, 0, 1, 0])
  delays.push(await (await fetch(\`http://127.0.0.1:\${server.address().port}/\${n}\`)).json())
console.log('delays', delays.join())
server.close().closeAllConnections()
await zk.close()
`

export function describeRateLimitVersions(): void {
  for (const { nest, ...hosts } of SUPPORTED)
    describe(`the stores for rate limits with ${Object.entries(hosts).flat().join(' ')}`, () => {
      let project: string

      before(async () => {
        project = await install({ ...hosts, ...nestOf(nest) })
      })

      it('pass their tests', async () => {
        await bundleTests(join(project, 'tests.mjs'))
        const lacking = hosts['@nestjs/throttler'].startsWith('5.') ? ['--invert', '--grep=since version 6'] : []
        const printed = await run(project, [process.execPath, MOCHA, 'tests.mjs', '--reporter=dot', ...lacking])
        expect(printed).to.match(/[1-9]\d* passing/)
      })

      it('make express-slow-down delay by the hits of all middlewares', async () => {
        write(project, { 'slow-down.mjs': SLOW_DOWN })
        expect(await run(project, [process.execPath, 'slow-down.mjs'])).to.include('delays 0,0,3,4,5')
      })
    })

  describe('the stores for rate limits beside a host that is too old', () => {
    for (const [host, version, entry, store] of TOO_OLD)
      it(`refuse ${host} ${version} at the boot`, async () => {
        const project = await install({ [host]: version })
        const boot = `try { new (require('vivarium/${entry}').${store})() } catch (error) { console.log(error) }`
        expect(await run(project, [process.execPath, '-e', boot])).to.include(`cannot work with ${host} ${version}`)
      })
  })
}

/** The bundle imports the hosts and the entry points from the project that it is in. */
async function bundleTests(outfile: string): Promise<void> {
  const packed: Plugin = {
    name: 'packed package',
    setup({ onResolve }) {
      onResolve({ filter: /^\.\.\/.*\/lib\/.*index\.ts$/ }, ({ path }) => ({
        path: path.replace(/^.*\/lib(\/integrations)?(.*)\/index\.ts$/, 'vivarium$2'),
        external: true,
      }))
    },
  }
  await build({
    entryPoints: [join(root, 'test/integration/integrations/rate-limit-stores.test.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    keepNames: true,
    external: ['@nestjs/*', 'express-rate-limit', 'reflect-metadata'],
    plugins: [packed],
  })
}
