import { expect } from 'chai'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.js'
import { settled } from '../../../support/virtual-clock.js'
import { closeWorld, type World, world } from '../world.js'

describe('a list in settings', () => {
  let w: World
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))

  const rows: [like: unknown[], list: unknown[], warnings: number][] = [
    [[80], [1, '443'], 1],
    [['a'], [null], 1],
    [[[1]], [['1']], 1],
    [[{ port: 1 }], [{ port: '1' }], 1],
    [[{ port: 1 }], [[]], 1],
    [[{ port: 1 }], [{ host: 'a' }], 0],
    [[1, 'a'], ['b', 2], 0],
    [[], [1, 'a'], 0],
    [[1], [], 0],
  ]
  for (const [like, list, warnings] of rows)
    it(`takes ${JSON.stringify(list)} for ${JSON.stringify(like)}, with ${warnings} warnings`, async () => {
      w.ensemble.create('/config', JSON.stringify({ tls: { list } }))
      const config = await settings(w.zk, '/config', { defaults: { tls: { list: like } } })
      expect(config.value.tls.list).to.deep.equal(list)
      expect(w.channel.warnings).to.have.length(warnings)
    })

  it('is reported once for each mistake, and not if a schema accepts it', async () => {
    w.ensemble.create('/config', '{}')
    const defaults = { ports: [80] }
    await settings(w.zk, '/config', { defaults })
    await settings(w.zk, '/config', { defaults, schema: z.object({ ports: z.array(z.unknown()) }) })
    for (const port of ['hunter2', 'b', 1, 'c']) {
      w.ensemble.set('/config', JSON.stringify({ ports: [port] }))
      await settled()
    }
    expect(w.channel.warnings).to.have.length(2)
    expect(JSON.stringify(w.channel.warnings)).to.include('ports').and.not.include('hunter2')
  })
})
