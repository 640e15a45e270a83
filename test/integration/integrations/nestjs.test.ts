/** `VivariumModule` on `start()`, with a real peer and a real HTTP server. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { get, type ServerResponse } from 'node:http'
import { Global, Module } from '@nestjs/common'
import { ConfigModule } from '@nestjs/config'
import { NestFactory } from '@nestjs/core'
import { Test } from '@nestjs/testing'
import { expect } from 'chai'
import { Client, type StartedClient } from '../../../lib/index.ts'
import { OnLeader, VivariumModule } from '../../../lib/integrations/nestjs/index.ts'
import { untilShutdown } from '../../../lib/recipes/index.ts'
import { jobClass, RecordedLog } from '../../support/peers/nest-application.ts'
import { aborted } from '../../support/peers/observations.ts'
import { testFolder } from '../../support/temporary-folders.ts'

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

  it('aborts zk.signal before HTTP drains, so that a stream ends', async () => {
    class App {}
    Module({ imports: [VivariumModule.forRoot({ env: {} })] })(App)
    const app = await NestFactory.create(App, { logger: false, abortOnError: false })
    const zk = app.get<StartedClient>(Client)
    app.use(async (_: unknown, response: ServerResponse) => {
      response.flushHeaders()
      await aborted(zk.signal)
      response.end(`ready: ${zk.health().ok}, created: ${await zk.create('/last', 1).then(Boolean, String)}`)
    })
    await app.listen(0, '127.0.0.1')
    const stream = await fetch(await app.getUrl())
    await app.close()
    expect(await stream.text()).to.equal('ready: false, created: true')
  })

  it('waits for the work of untilShutdown, which does not close the client under it', async () => {
    const events: unknown[] = []
    const hooks = { onApplicationShutdown: async () => events.push(await zk.create('/by-hook', 1).then(() => 'hook')) }
    class App {}
    Module({ imports: [VivariumModule.forRoot({ env: {} })], providers: [{ provide: 'hook', useValue: hooks }] })(App)
    const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false })
    const zk = app.get<StartedClient>(Client)
    const others = process.listeners('SIGTERM')
    const work = untilShutdown(zk, signal => aborted(signal).then(() => events.push('work')))
    for (const listener of process.listeners('SIGTERM')) if (!others.includes(listener)) listener('SIGTERM')
    await Promise.all([app.close(), work])
    expect(events).to.deep.equal(['work', 'hook'])
  })

  it('gets a new client if the former application is still closing', async () => {
    const [destroying, booting] = [event(), event()]
    const onModuleDestroy = () => {
      destroying.happen()
      return booting.happened
    }
    class App {}
    const providers = [{ provide: 'hook', useValue: { onModuleDestroy } }]
    Module({ imports: [VivariumModule.forRoot({ env: {} })], providers })(App)
    const boot = () => NestFactory.createApplicationContext(App, { logger: false, abortOnError: false })
    const closing = (await boot()).close()
    await destroying.happened
    const next = boot()
    setImmediate(booting.happen)
    await closing
    const { ok } = (await next).get<StartedClient>(Client).health()
    await (await next).close()
    expect(ok).to.equal(true)
  })

  it('lets a test replace the client', async () => {
    const module = Test.createTestingModule({ imports: [VivariumModule.forRoot()] })
    const app = await module.overrideProvider(Client).useValue({ stub: true }).compile()
    await app.init()
    expect(app.get(Client)).to.deep.equal({ stub: true })
    await app.close()
  })

  describe('whose ConfigModule has a validator', () => {
    const [cwd, env, ofRunner] = [process.cwd(), { ...process.env }, { describe }]
    let folder: string
    beforeEach(() => {
      folder = testFolder()
      process.chdir(folder)
      mkdirSync('config')
      for (const name of ['NODE_ENV', 'VIVARIUM_ALONE', 'KUBERNETES_SERVICE_HOST']) delete process.env[name]
      // `start()` refuses no test.
      Object.assign(globalThis, { describe: undefined })
    })
    afterEach(() => {
      process.chdir(cwd)
      for (const name of ['SHOP_NAME', 'SHOP_PORT']) delete process.env[name]
      Object.assign(process.env, env)
      Object.assign(globalThis, ofRunner)
    })

    /** Resolves with the warning and the refusal that name the validator. */
    async function messages(envFilePath: string, files: Record<string, string>): Promise<string[]> {
      for (const [name, text] of Object.entries(files)) writeFileSync(name, text)
      const validate = ({ SHOP_NAME, SHOP_PORT }: Record<string, unknown>) => ({ SHOP_NAME, SHOP_PORT })
      class App {}
      Module({ imports: [ConfigModule.forRoot({ envFilePath, validate }), VivariumModule.forRoot()] })(App)
      const logger = new RecordedLog()
      const refusal = await NestFactory.createApplicationContext(App, { logger, abortOnError: false }).then(
        app => app.close().then(() => ''),
        error => error.message,
      )
      return [logger.lines[0] ?? '', refusal].filter(line => line.includes('validator'))
    }

    for (const file of ['.env', '.env.production', 'config/shop.env'])
      it(`says which variables of ${file} that has dropped`, async () => {
        const text = 'SHOP_NAME=corner\nexport VIVARIUM_JOIN="127.0.0.1:1"\nVIVARIUM_SECRET=hidden\n'
        const [warning, refusal] = await messages(file, { [file]: text })
        expect(warning).to.include(`dropped VIVARIUM_JOIN, VIVARIUM_SECRET of ${file}.`).and.not.include('hidden')
        expect(refusal).to.match(/^BAD_OPTIONS: start: the validator of ConfigModule/)
      })

    it('ignores an example, and the file of another stage', async () => {
      const files = {
        '.env.local': 'SHOP_NAME=corner\nSHOP_PORT=3000',
        '.env.example': 'SHOP_NAME=corner\nVIVARIUM_JOIN=shop',
        '.env.production': 'SHOP_NAME=corner\nSHOP_PORT=80\nVIVARIUM_JOIN=shop',
      }
      expect(await messages('.env.local', files)).to.deep.equal([])
    })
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
