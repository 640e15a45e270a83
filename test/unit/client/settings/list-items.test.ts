import { expect } from 'chai'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, type World, world } from '../world.ts'

describe('a list in settings', () => {
  let w: World
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))

  const rows: [like: unknown[], list: unknown[], refusals: number][] = [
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
  for (const [like, list, refusals] of rows)
    it(`opens with ${JSON.stringify(list)} for ${JSON.stringify(like)}, and ${refusals ? 'refuses' : 'takes'} such a change`, async () => {
      const defaults = { tls: { list: like }, other: 0 }
      w.ensemble.create('/config', '{}')
      const running = await settings(w.zk, '/config', { defaults })
      w.ensemble.set('/config', JSON.stringify({ tls: { list } }))
      await settled()
      expect(running.value.tls.list).to.deep.equal(refusals ? like : list)
      expect(w.channel.warnings).to.have.length(refusals)

      const opened = await settings(w.zk, '/config', { defaults })
      w.ensemble.set('/config', JSON.stringify({ tls: { list }, other: 1 }))
      await settled()
      expect(opened.value).to.deep.equal({ tls: { list }, other: 1 })
    })

  it('is refused without its items in the log, and not if a schema accepts it', async () => {
    w.ensemble.create('/config', '{}')
    const defaults = { ports: [80] }
    await settings(w.zk, '/config', { defaults })
    const own = await settings(w.zk, '/config', { defaults, schema: z.object({ ports: z.array(z.unknown()) }) })
    w.ensemble.set('/config', '{"ports":["hunter2"]}')
    await settled()
    expect(own.value.ports).to.deep.equal(['hunter2'])
    expect(w.channel.warnings).to.have.length(1)
    expect(JSON.stringify(w.channel.warnings)).to.include('ports').and.not.include('hunter2')
  })
})
