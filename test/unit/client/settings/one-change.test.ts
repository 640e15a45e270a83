/** Without a schema, one changed znode is merged alone. The result must be that of merging all sources. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, type World, world } from '../world.ts'

describe('a change of one znode below settings', () => {
  let w: World
  let count = 0
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))

  const defaults = { free: {}, tls: { port: 1, name: 'a' }, any: null }
  const initial = {
    '': '{"free":{"a":{"x":1,"z":1}},"tls":{"port":2}}',
    '/any': '1',
    '/free': '',
    '/free/a': '1',
    '/free/b': '',
    '/free/b/x': '1',
    '/free/__proto__': '1',
    '/free/c.yaml': '1',
    '/free/d.env': '1',
    '/free/fixed': '1',
    '/other': '1',
    '/tls': '',
    '/tls/name': 'b',
    '/tls/port': '3',
  }
  const options = { defaults, env: 'APP', variables: { APP_FREE__FIXED: '9' } }
  const texts = ['', '5', '"5"', 'text', 'null', '{}', '[1]', '{"x":2}', '{"y":{"z":null}}', '{"X":"3"}', '{"port":7}']

  function create(): string {
    const path = `/config${++count}`
    for (const [name, text] of Object.entries(initial)) w.ensemble.create(path + name, text)
    return path
  }

  it('gives the settings that a new instance gets', () => {
    const change = fc.tuple(fc.constantFrom(...Object.keys(initial)), fc.constantFrom(...texts))
    const property = fc.property(fc.array(change, { minLength: 6, maxLength: 12 }), async changes => {
      const path = create()
      await using running = await settings(w.zk, path, options)
      for (const [name, text] of changes) {
        const before = running.value
        w.ensemble.set(path + name, text)
        await settled()
        await using opened = await settings(w.zk, path, options).catch(() => undefined)
        expect(running.value).to.deep.equal(opened?.value ?? before)
        if (opened !== undefined) expect(running.explain()).to.deep.equal(opened.explain())
      }
    })
    return fc.assert(property, { seed: 1, numRuns: 60 })
  })

  it('keeps the other parts, and warns of a new key that sets nothing', async () => {
    const path = create()
    const config = await settings(w.zk, path, options)
    const before = config.value
    w.ensemble.set(`${path}/tls/port`, '4')
    await settled()
    expect(config.value.tls).to.be.frozen.and.deep.equal({ port: 4, name: 'b' })
    expect(config.value.free).to.equal(before.free)
    w.channel.warnings.length = 0
    w.ensemble.set(`${path}/other`, '{"new":1}')
    await settled()
    expect(JSON.stringify(w.channel.warnings)).to.include('other.new')
  })
})
