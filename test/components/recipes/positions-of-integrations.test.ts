/** What is built on mirrors and on the bus has the order of C33 too. */
import { OpenFeature } from '@openfeature/server-sdk'
import { expect } from 'chai'
import { Server } from 'socket.io'
import { settings, sharedMap, sharedValue } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { createAdapter } from '../../../lib/integrations/socket.io/index.ts'
import { LaggingBench } from '../../simulation/messages/lagging-bench.ts'

describe('an event of Socket.IO', () => {
  const bench = new LaggingBench('in process')
  afterEach(() => OpenFeature.clearProviders())

  it('C33: comes after the changes of shared values, maps, settings and flags', async () => {
    const { ensemble, ahead, behind } = bench
    const { zk } = behind
    const [seats, shows] = [await sharedValue(zk, '/seats', { initial: 0 }), await sharedMap(zk, '/shows')]
    const config = await settings(zk, '/config', { defaults: { retries: 0 } })
    await ensemble.run(OpenFeature.setProviderAndWait(new VivariumProvider(zk, '/flags')))
    const sender = new Server({ adapter: await createAdapter(ahead.zk, '/io') })
    const receiver = new Server({ adapter: await createAdapter(zk, '/io') })
    const seen = new Promise(resolve =>
      receiver.on('changed', () => {
        const flag = OpenFeature.getClient().getBooleanValue('dark', false)
        resolve(Promise.all([seats.value, shows.get('late'), config.value.retries, flag]))
      }),
    )
    await bench.lag()
    const dark = { state: 'ENABLED', variants: { on: true }, defaultVariant: 'on' }
    const values = { '/seats': 1, '/shows/late': 2, '/config': { retries: 3 }, '/flags/dark': dark }
    for (const [path, value] of Object.entries(values)) await ahead.zk.set(path, value, { upsert: true, parents: true })
    sender.serverSideEmit('changed')
    ensemble.clock.schedule(300, () => ensemble.heal())
    expect(await ensemble.run(seen)).to.deep.equal([1, 2, 3, true])
  })
})
