/** `VivariumModule` on `start()`, with a real peer and a real HTTP server. */
import { get } from 'node:http'
import { Global, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { expect } from 'chai'
import { Client, type StartedClient } from '../../../lib/index.js'
import { OnLeader, VivariumModule } from '../../../lib/integrations/nestjs/index.js'
import { aborted } from '../../../lib/platform/waits.js'
import { jobClass, RecordedLog } from '../../unit/integrations/nestjs/application.js'

/** A promise and the function that resolves it. */
function event() {
  let happen = (): void => undefined
  const happened = new Promise<void>(resolve => {
    happen = resolve
  })
  return { happen, happened }
}

describe('a Nest application', () => {
  it('ends its jobs, then drains HTTP, then ends the session and the peer', async () => {
    const events: string[] = []
    const [leading, requested, draining] = [event(), event(), event()]
    const job = jobClass(OnLeader('/jobs/import'), async ({ signal }) => {
      leading.happen()
      await aborted(signal)
      await zk.create('/by-job', 1)
      events.push('job')
    })
    // Among global modules, Nest would stop the one that is imported first last.
    const lastHook = {
      async onApplicationShutdown() {
        await zk.create('/by-hook', 1)
        events.push('hook')
      },
    }
    class Earlier {}
    Global()(Earlier)
    Module({ providers: [{ provide: 'hook', useValue: lastHook }] })(Earlier)
    class App {}
    Module({ imports: [Earlier, VivariumModule.forRoot({ env: {} })], providers: [job] })(App)

    const log = new RecordedLog()
    const app = await NestFactory.create(App, { logger: log, abortOnError: false })
    const zk = app.get<StartedClient>(Client)
    try {
      app.use(async (_: unknown, response: { end(): void }) => {
        requested.happen()
        await draining.happened
        await zk.create('/by-request', 1).then(() => events.push('request'), String)
        response.end()
      })
      await app.listen(0, '127.0.0.1')
      const server = app.getHttpServer()
      const closeServer = server.close.bind(server)
      server.close = (done: () => void) => {
        draining.happen()
        return closeServer(done)
      }
      zk.state$.subscribe({ complete: () => events.push('session') })
      zk.peer!.status$.subscribe(({ state }) => state === 'closed' && events.push('peer'))
      get(await app.getUrl(), { agent: false }, response => response.resume())
      await Promise.all([leading.happened, requested.happened])
    } finally {
      await app.close()
    }
    expect(events).to.deep.equal(['job', 'request', 'hook', 'session', 'peer'])
    expect(log.lines).to.not.deep.equal([])
    expect(log.lines.filter(line => !line.startsWith('log [Vivarium] '))).to.deep.equal([])
  })

  it('shares the client with another one in its process, and the last one closes it', async () => {
    class App {}
    Module({ imports: [VivariumModule.forRoot({ env: {} })] })(App)
    const boot = () => NestFactory.createApplicationContext(App, { logger: false, abortOnError: false })
    const [former, next] = [await boot(), await boot()]
    const zk = next.get<StartedClient>(Client)
    try {
      expect(former.get(Client)).to.equal(zk)
      await former.close()
      await zk.create('/after-reload', 1)
    } finally {
      await next.close()
    }
    expect(zk.peer!.status.state).to.equal('closed')
  })
})
