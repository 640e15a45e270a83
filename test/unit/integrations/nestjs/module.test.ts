import { Module } from '@nestjs/common'
import { ConfigModule, ConfigService } from '@nestjs/config'
import { HealthCheckService, TerminusModule } from '@nestjs/terminus'
import { expect } from 'chai'
import { Client, json, type Settings, type StartedClient, text } from '../../../../lib/index.ts'
import {
  getSettingsToken,
  InjectSettings,
  VivariumHealthIndicator,
  VivariumModule,
} from '../../../../lib/integrations/nestjs/index.ts'
import { Ensemble, VivariumTestingModule } from '../../../../lib/integrations/nestjs/testing/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { applications } from '../../../support/peers/nest-application.ts'
import { refused } from '../../../support/refusal.ts'

describe('VivariumModule', () => {
  const { boot } = applications()
  const config = (options = {}) => ConfigModule.forRoot({ ignoreEnvFile: true, isGlobal: true, ...options })
  const virtual = () => VivariumTestingModule.forRoot()

  describe('options', () => {
    class Options {
      createVivariumOptions() {
        return { codec: text }
      }
    }
    const forms = {
      forRoot: () => VivariumModule.forRoot({ codec: text }),
      useClass: () => VivariumModule.forRootAsync({ useClass: Options }),
      useFactory: () =>
        VivariumModule.forRootAsync({
          imports: [ConfigModule.forFeature(() => ({ codec: text }))],
          inject: [ConfigService],
          useFactory: async (config: ConfigService) => ({ codec: config.get('codec') }),
        }),
    }
    for (const [name, form] of Object.entries(forms))
      it(`reach the client by ${name}`, async () => {
        const zk = (await boot({ imports: [virtual(), form()] })).get<Client<string>>(Client)
        await zk.create('/a', 'plain')
        expect((await zk.withCodec(text).get('/a')).value).to.equal('plain')
      })

    const wrong: readonly (readonly [unknown, RegExp])[] = [
      [{ stopOnSignal: true }, /call app.enableShutdownHooks/],
      [{ jobs: 'no', jobStopTimeoutMs: -1 }, /jobs must be true or false; jobStopTimeoutMs must be/],
      [{ job: false }, /job is not an option/],
      ['text', /options must be an object/],
    ]
    for (const [options, message] of wrong)
      it(`${JSON.stringify(options)} fail the boot`, async () => {
        const error = await refused(
          boot({ imports: [virtual(), VivariumModule.forRoot(options as never)] }),
          'BAD_OPTIONS',
        )
        expect(error.message).to.match(message)
      })

    it('cannot be given twice', async () => {
      const error = await refused(
        boot({ imports: [virtual(), VivariumModule.forRoot(), VivariumModule.forRoot({ jobs: false })] }),
        'BAD_OPTIONS',
      )
      expect(error.message).to.match(/^BAD_OPTIONS: VivariumModule.forRoot\(\) is imported twice/)
    })
  })

  describe('registerSettings', () => {
    const defaults = { retries: 2, tls: { port: 443 } }
    const shop = () => VivariumModule.registerSettings('shop', '/shop', { defaults })

    it("gives a constructor in any module the tree's values, by injection and through ConfigService", async () => {
      await using ensemble = await openEnsemble(3)
      await (await ensemble.client(1, { codec: json })).create('/shop', { retries: 5 })
      class Reader {
        readonly read: unknown
        constructor(settings: Settings<typeof defaults>, config: ConfigService) {
          this.read = [settings.value.retries, config.get('shop.retries')]
        }
      }
      Reflect.defineMetadata('design:paramtypes', [Object, ConfigService], Reader)
      InjectSettings('shop')(Reader, undefined, 0)
      class Feature {}
      Module({ providers: [Reader] })(Feature)
      const app = await boot({
        imports: [Feature, config(), shop(), VivariumTestingModule.forRoot({ ensemble, member: 3 })],
      })
      expect(app.get(Reader).read).to.deep.equal([5, 5])
    })

    it('keeps a ConfigService with a cache current and valid, and leaves process.env alone', async () => {
      const app = await boot({ imports: [config({ cache: true }), virtual(), shop()] })
      const [service, zk] = [app.get(ConfigService), app.get<Client<unknown>>(Client)]
      expect(service.get('shop.tls.port')).to.equal(443)
      for (const port of [8443, 'not a port']) {
        await zk.set('/shop', { tls: { port } }, { upsert: true })
        await app.get(Ensemble).advance(100)
        expect(service.get('shop')).to.deep.equal({ retries: 2, tls: { port: 8443 } })
      }
      expect(service.get('shop.other', 'fallback')).to.equal('fallback')
      expect(Object.keys(process.env).filter(name => name.startsWith('shop'))).to.deep.equal([])
    })

    it('needs no ConfigModule', async () => {
      const app = await boot({ imports: [virtual(), shop()] })
      expect(app.get(getSettingsToken('shop')).value).to.deep.equal(defaults)
    })

    it('tells a factory that reads ConfigService too early what to inject', async () => {
      const early = {
        provide: 'early',
        inject: [ConfigService],
        useFactory: (config: ConfigService) => config.get('shop.retries', 0),
      }
      const error = await refused(boot({ imports: [config(), virtual(), shop()], providers: [early] }), 'BAD_ARGUMENTS')
      expect(error.message).to.match(/'shop' are still opening.*getSettingsToken\('shop'\)/)
    })

    it('refuses a name that is taken, or that ConfigService would split', async () => {
      const other = VivariumModule.registerSettings('shop', '/other', { defaults })
      const twice = await refused(boot({ imports: [virtual(), shop(), other] }), 'BAD_OPTIONS')
      expect(twice.message).to.match(/registerSettings\('shop'\) is imported twice/)
      const loaded = await refused(
        boot({ imports: [config({ load: [() => ({ shop: 1 })] }), virtual(), shop()] }),
        'BAD_ARGUMENTS',
      )
      expect(loaded.message).to.match(/'shop' is the name of live settings/)
      expect(() => VivariumModule.registerSettings('a.b', '/shop', { defaults })).to.throw(/^BAD_ARGUMENTS/)
    })
  })

  it('has an indicator for Terminus: without a quorum an instance is alive, and not ready', async () => {
    await using ensemble = await openEnsemble(3)
    const app = await boot({ imports: [TerminusModule, VivariumTestingModule.forRoot({ ensemble })] })
    const [health, indicator] = [app.get(HealthCheckService), app.get(VivariumHealthIndicator)]
    const { info } = await health.check([() => indicator.isReady('vivarium')])
    expect(info).to.deep.equal({ vivarium: { status: 'up', causes: [] } })
    await ensemble.advance(3000)
    expect(indicator.isReady('ready', { stayReadyWithoutQuorum: true }).ready.status).to.equal('up')
    ensemble.kill(2)
    ensemble.kill(3)
    await ensemble.advance(30_000)
    const failed = await health.check([() => indicator.isReady('ready'), () => indicator.isLive('live')]).catch(e => e)
    expect(failed.getStatus()).to.equal(503)
    expect(failed.getResponse()).to.nested.include({ 'error.ready.causes[0]': 'no-quorum', 'info.live.status': 'up' })
    const { ready } = indicator.isReady('ready', { stayReadyWithoutQuorum: true })
    expect(ready).to.nested.include({ status: 'up', 'causes[0]': 'no-quorum' })
  })

  describe('for tests', () => {
    it('closes an ensemble of its own with the application', async () => {
      const app = await boot({ imports: [virtual()] })
      await app.close()
      expect(app.get(Ensemble).peers.size).to.equal(0)
    })

    it("ends only its session on the test's ensemble", async () => {
      await using ensemble = await openEnsemble(3)
      const app = await boot({ imports: [VivariumTestingModule.forRoot({ ensemble, member: 2 })] })
      const zk = app.get<StartedClient>(Client)
      expect(zk.peer).to.equal(ensemble.peers.get(2))
      await zk.create('/here', 1, { ephemeral: true })
      await app.close()
      expect(zk.signal.aborted).to.equal(true)
      expect(await (await ensemble.client(2)).exists('/here')).to.equal(undefined)
    })
  })
})
