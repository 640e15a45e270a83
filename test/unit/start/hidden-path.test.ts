/** An instance of `start()` that may not read its settings or flags, on virtual time. */
import { OpenFeature, ProviderStatus } from '@openfeature/server-sdk'
import { expect } from 'chai'
import { loadSettings, settings } from '../../../lib/client/settings/settings.ts'
import { type Client, digestOf, json, OPEN_ACL_UNSAFE, Permission } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'
import { startIn } from './virtual-start.ts'

const defaults = { dryRun: false }
const ignore = (): void => undefined

describe('C28: an instance from which an ACL hides a path', () => {
  let ensemble: Ensemble
  let owner: Client<unknown>
  let warnings: string[]
  before(loadSettings)
  beforeEach(async () => {
    warnings = []
    const logger = { debug: ignore, info: ignore, error: ignore, warn: (line: string) => void warnings.push(line) }
    ensemble = await openEnsemble(1, { logger: () => logger })
    owner = await ensemble.client(1, { codec: json })
    const acl = [{ perms: Permission.ALL, scheme: 'digest', id: digestOf('alice:secret') }]
    await owner.create('/config', { dryRun: true }, { acl })
    await owner.create('/flags', {}, { acl })
  })
  afterEach(async () => {
    await OpenFeature.clearProviders()
    await ensemble.close()
  })

  const start = (wait?: boolean) => startIn(ensemble, wait)
  const aclWarnings = () => warnings.filter(line => line.includes('an ACL hides'))

  it('waits without a limit, and is unready from 8 s on, until it may read them', async () => {
    const zk = await start()
    const features = OpenFeature.getClient('shop')
    const flags = OpenFeature.setProviderAndWait('shop', new VivariumProvider(zk, '/flags'))
    await ensemble.advance(10)
    const config = settings(zk, '/config', { defaults })
    await ensemble.advance(7900)
    expect(zk.health().ok).to.equal(true)
    await ensemble.advance(60_000)
    expect([features.providerStatus, zk.health().ok]).to.deep.equal([ProviderStatus.NOT_READY, false])
    expect(zk.health().causes[0]!.message).to.include('/flags').and.include('/config')
    expect(zk.health().causes[0]!.next).to.include('An ACL hides /')
    expect(aclWarnings()).to.have.length(2)
    for (const path of ['/config', '/flags']) await owner.setAcl(path, OPEN_ACL_UNSAFE)
    await ensemble.run(flags)
    expect([(await config).value.dryRun, zk.health().ok, features.providerStatus]).to.deep.equal([true, true, 'READY'])
  })

  it('goes on after a timeout, with reads that throw', async () => {
    const zk = await start()
    const config = await settings(zk, '/config', { defaults, timeout: 100 })
    const mirror = await zk.mirror('/config', { timeout: 100 })
    for (const read of [() => config.value, () => mirror.has('a'), () => mirror.size, () => [...mirror]])
      expect(read).to.throw('NO_AUTH')
  })

  it('never gets the defaults with wait: true', async () => {
    const zk = await start(true)
    await refused(settings(zk, '/config', { defaults }), 'NO_AUTH')
    await refused(OpenFeature.setProviderAndWait(new VivariumProvider(zk, '/flags')), 'NO_AUTH')
  })

  it("fails at the provider's timeout", async () => {
    await refused(new VivariumProvider(await start(), '/flags', { timeout: 100 }).initialize(), 'NO_AUTH')
  })

  for (const [ofStart, wait] of [
    [false, undefined],
    [true, false],
  ])
    it(`only warns with wait: false for ${ofStart ? 'the call' : 'start()'}`, async () => {
      const zk = await start(ofStart)
      const config = await settings(zk, '/config', { defaults, wait })
      expect([config.state, zk.health().ok, aclWarnings().length]).to.deep.equal(['loading', true, 1])
    })
})
