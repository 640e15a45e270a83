/** Settings, mirrors and flags of a new instance whose join or restore is slow. */
import { expect } from 'chai'
import { loadSettings, settings } from '../../../lib/client/settings/settings.ts'
import { sharedMap } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { Readiness } from '../../../lib/monitoring/readiness.ts'
import { StartedFirstLoad } from '../../../lib/start/first-load.ts'
import type { StartedClient } from '../../../lib/start/started-client.ts'
import { refused } from '../../support/refusal.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import type { Instance } from './store/instance.ts'
import { storeRun } from './store/store-run.ts'
import type { StoredFleet } from './store/stored-fleet.ts'
import { storeFaults } from './store/virtual-store.ts'

const defaults = { poolSize: 5 }

interface Scene {
  readonly fleet: StoredFleet
  /** Its join or restore goes on at `fleet.heal()`. */
  readonly instance: Instance
  readonly zk: StartedClient
  sinceStartMs(): number
}

const mutants = {
  'does not wait': () => replaceMethod(StartedFirstLoad.prototype, 'wait', () => async () => undefined),
  'is always ready': () => replaceMethod(StartedFirstLoad.prototype, 'addTo', () => health => health),
}

function story(
  name: string,
  mutant: keyof typeof mutants,
  act: (scene: Scene) => Promise<void>,
  by: 'join' | 'restore' = 'join',
): void {
  const play = async (fleet: StoredFleet): Promise<void> => {
    const [first] = (await fleet.begin(1)) as [Instance]
    await first.zk!.create('/valid', { poolSize: 50 })
    await first.zk!.create('/invalid', { poolSize: 'many' })
    const flag = { state: 'ENABLED', variants: { on: true }, defaultVariant: 'on' }
    await first.zk!.create('/flags/new', flag, { parents: true })
    if (by === 'restore') await first.stop()
    const [instance, startedAt] = [fleet.prepare(), fleet.time.now()]
    fleet.failStore(storeFaults.refusing, instance)
    instance.start()
    await fleet.until('C28', () => instance.zk === undefined && 'start() has not resolved')
    await act({ fleet, instance, zk: instance.zk!, sinceStartMs: () => fleet.time.now() - startedAt })
    fleet.heal()
  }
  const violation = async (options = {}) => (await storeRun({ name: `C28: ${name}`, play }, 1, options)).violation
  it(name, async () => expect(await violation()).to.equal(undefined))
  it(`… and kills the mutant that ${mutant} @mutant`, async () => {
    expect(await violation({ apply: mutants[mutant] })).to.not.equal(undefined)
  })
}

const isOn = async (flags: VivariumProvider) => (await flags.resolveBooleanEvaluation('new', false, {}, console)).value
const missing = (zk: StartedClient) => zk.health().causes.find(({ code }) => code === 'not-loaded')?.message

describe('C28: a new instance of start()', function () {
  this.timeout(120_000)
  before(loadSettings)

  for (const by of ['join', 'restore'] as const)
    story(
      `begins with the fleet's values after a slow ${by}, and refuses invalid ones`,
      'does not wait',
      async ({ fleet, zk }) => {
        const flags = new VivariumProvider(zk, '/flags')
        const [config, mirror, flag] = await Promise.all([
          settings(zk, '/valid', { defaults }).then(({ state, value }) => [state, value.poolSize]),
          zk
            .chroot('/valid')
            .mirror('/')
            .then(mirror => [mirror.state, mirror.get()?.poolSize]),
          flags.initialize().then(() => isOn(flags)),
          refused(settings(zk, '/invalid', { defaults }), 'INVALID_DATA'),
          fleet.pass(3000).then(() => fleet.heal()),
        ])
        expect([config, mirror, flag, zk.health().ok]).to.deep.equal([['live', 50], ['live', 50], true, true])
      },
      by,
    )

  story('throws after a timeout, and is unready until all values are valid', 'is always ready', async scene => {
    const { fleet, instance, zk } = scene
    const flags = new VivariumProvider(zk, '/flags')
    const flag = flags.initialize().then(() => isOn(flags))
    const revoked = sharedMap(zk, '/flags').then(map => map.has('new'))
    const calledAtMs = scene.sinceStartMs()
    const config = await settings(zk, '/invalid', { defaults, timeout: 20_000 })
    const mirror = await zk.mirror('/valid', { timeout: 100 })
    expect(scene.sinceStartMs() - calledAtMs).to.be.within(20_000, 21_000)
    for (const read of [() => config.value, () => mirror.get()]) expect(read).to.throw('CONNECTION_LOSS')
    expect(missing(zk)).to.include('/flags').and.include('/invalid').and.include('/valid')
    fleet.hasWarned('C28', /\/invalid is not loaded/)

    fleet.heal()
    await fleet.takeWrites('C28', [instance])
    expect([await flag, await revoked, mirror.get()]).to.deep.equal([true, true, { poolSize: 50 }])
    expect(missing(zk)).to.match(/for \/invalid$/)
    const verdicts = () => [zk.health().ok, zk.peer!.health().ok, new Readiness().of(zk.health(), {}).ok]
    expect(verdicts()).to.deep.equal([false, false, false])
    for (const poolSize of [60, 'many']) {
      await zk.set('/invalid', { poolSize })
      expect([config.value.poolSize, ...verdicts()]).to.deep.equal([60, true, true, true])
    }
  })

  story('obeys wait, timeout and signal of a call, and stops without an error', 'does not wait', async scene => {
    const { fleet, instance, zk } = scene
    await settings(zk, '/valid', { defaults, wait: false })
    await refused(settings(zk, '/valid', { defaults, wait: true, timeout: 100 }), 'CONNECTION_LOSS')
    await refused(new VivariumProvider(zk, '/flags', { timeout: 100 }).initialize(), 'CONNECTION_LOSS')
    const call = new AbortController()
    void fleet.pass(100).then(() => call.abort())
    await refused(zk.mirror('/valid', { signal: call.signal }), 'ABORTED')
    expect(missing(zk)).to.equal(undefined)

    const early = await settings(zk, '/valid', { defaults, timeout: 100 })
    expect(missing(zk)).to.include('/valid')
    await early.close()
    expect(missing(zk)).to.equal(undefined)

    let hasSettled = false
    const settle = () => (hasSettled = true)
    settings(zk, '/valid', { defaults }).then(settle, settle)
    await fleet.pass(100).then(() => instance.stop())
    expect(hasSettled).to.equal(false)
    expect(scene.sinceStartMs()).to.be.below(8000)
  })
})
