/** `next dev` with the example: a hot reload keeps the one peer, its data and its job. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect } from 'chai'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER } from '../../support/running-program.ts'
import { write } from '../bundlers/project.ts'
import { endAtFailure, eventually, Instance } from './instance.ts'
import { installExample } from './projects.ts'
import { nextOffline } from './trials.ts'

export function describeNextDev(): void {
  describe('Next.js in development', () => {
    // `next dev` asks a registry for its latest version.
    const registry = createServer((_, response) => response.writeHead(404).end())
    let project: string
    let dev: Instance | undefined

    before(async () => {
      project = await installExample('examples/nextjs')
      nextOffline.prepare(project)
      const [port, registryPort] = await freePorts(2)
      await once(registry.listen(registryPort, '127.0.0.1'), 'listening')
      dev = new Instance(project, ['node_modules/next/dist/bin/next', 'dev', '--hostname', '127.0.0.1'], port!, {
        ...nextOffline.env,
        ...OF_READER,
        npm_config_registry: `http://127.0.0.1:${registryPort}`,
      })
    })
    afterEach(endAtFailure(() => [dev!]))
    after(async () => {
      await dev?.program.kill()
      registry.close()
    })

    it('shows a flag that a route has set in a page', async () => {
      await dev!.setFlag(true)
      await eventually(async () => expect((await dev!.call('/')).text).to.include('<h1>New checkout</h1>'))
    })

    it('keeps its data and its job when the module that calls start() is reloaded', async () => {
      const source = readFileSync(join(project, 'shop.js'), 'utf8')
      write(project, { 'shop.js': source.replace('{ newCheckout: false }', '{ newCheckout: false, edited: true }') })
      await eventually(async () =>
        expect(JSON.parse((await dev!.call('/flags')).text)).to.deep.equal({ newCheckout: true, edited: true }),
      )
      const { length } = dev!.ticks
      await eventually(() => expect(dev!.ticks).to.have.length.above(length))
      expect(dev!.ticks).to.deep.equal([...new Set(dev!.ticks)])
    })

    it('ends at Ctrl-C, and has its data at the next start', async () => {
      dev!.program.signalAll('SIGINT')
      await dev!.program.ended
      dev!.start()
      await dev!.hasFlag(true)
    })
  })
}
