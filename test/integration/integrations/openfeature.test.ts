/** The provider on a remote client, with flags that come from a file. The unit test has its rules and events. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OpenFeature, ProviderEvents } from '@openfeature/server-sdk'
import { expect } from 'chai'
import { connect, syncFolder } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { PortFixture } from '../client-port/port-fixture.ts'

const fileWith = (variant: string) => `
flags:
  colour:
    state: ENABLED
    variants: { red: c00, blue: 00c }
    defaultVariant: ${variant}
`

describe('VivariumProvider over connect()', () => {
  const fixture = new PortFixture()
  afterEach(() => OpenFeature.clearProviders())

  it('follows a flagd file in YAML, and is stale when its server has gone', async () => {
    const peer = await fixture.open({ port: 0 })
    const writer = await peer.client()
    const publish = (variant: string) => {
      writeFileSync(join(fixture.folder, 'flags.yaml'), fileWith(variant))
      return syncFolder(writer, fixture.folder, '/shop/config', { once: true })
    }
    await publish('red')
    const zk = await connect(`127.0.0.1:${peer.clientPort!.port}/shop`, { timeout: 1000 })
    try {
      await OpenFeature.setProviderAndWait('remote', new VivariumProvider(zk, '/config/flags.yaml'))
      const features = OpenFeature.getClient('remote')
      const next = (event: ProviderEvents) => new Promise(resolve => features.addHandler(event, resolve))
      expect(await features.getStringValue('colour', '')).to.equal('c00')
      await Promise.all([next(ProviderEvents.ConfigurationChanged), publish('blue')])
      await Promise.all([next(ProviderEvents.Stale), peer.close()])
      expect(await features.getStringValue('colour', '')).to.equal('00c')
    } finally {
      await zk.close({ timeout: 1 }).catch(() => undefined)
    }
  })
})
