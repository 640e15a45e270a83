import { expect } from 'chai'
import * as v from 'valibot'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, type World, world } from '../world.ts'

describe('a word under a coercion', () => {
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/config', '{}')
  })
  afterEach(() => closeWorld(w))
  const open = (schema: object, variables: Record<string, string>) =>
    settings<object>(w.zk, '/config', { schema: schema as never, env: 'APP', variables })

  it('is false if it says so', async () => {
    const valibot = v.pipe(v.unknown(), v.transform(Boolean))
    for (const schema of [z.object({ on: z.coerce.boolean() }), v.object({ on: valibot })])
      for (const [text, on] of Object.entries({
        false: false,
        0: false,
        ' Off': false,
        no: false,
        true: true,
        1: true,
      }))
        expect((await open(schema, { APP_ON: text })).value, text).to.deep.equal({ on })
  })

  it('is false in the JSON of a znode, and if the schema renames its key', async () => {
    w.ensemble.set('/config', '{"debug":"false"}')
    const schema = z.object({ debug: z.coerce.boolean() })
    expect((await open(schema, {})).value).to.deep.equal({ debug: false })
    const renamed = schema.transform(({ debug }) => ({ verbose: debug }))
    expect((await open(renamed, {})).value).to.deep.equal({ verbose: false })
  })

  it('keeps the meaning that a schema gives it on purpose', async () => {
    const schema = z.object({
      coerced: z.coerce.boolean(),
      quiet: z.string().transform(text => text !== 'on'),
      muted: z.preprocess(text => text === 'off', z.boolean()),
      bit: z.boolean().transform(Number),
      text: z.coerce.string(),
    })
    const variables = Object.fromEntries(Object.keys(schema.shape).map(name => [`APP_${name.toUpperCase()}`, 'off']))
    const expected = { coerced: false, quiet: true, muted: true, bit: 0, text: 'off' }
    expect((await open(schema, variables)).value).to.deep.equal(expected)
  })

  it('may get a fallback of 0', async () => {
    w.ensemble.create('/config/limit', 'null')
    expect((await open(z.object({ limit: z.number().catch(0) }), {})).value).to.deep.equal({ limit: 0 })
  })

  it('is refused as a number, in a variable and in a znode', async () => {
    const schema = z.object({ limit: z.coerce.number().default(100) })
    for (const text of ['off', 'null', 'yes']) {
      const { message } = await refused(open(schema, { APP_LIMIT: text }), 'INVALID_DATA')
      expect(message).to.include('would turn into 0 or 1 (from APP_LIMIT)')
    }
    expect((await open(schema, { APP_LIMIT: '0' })).value).to.deep.equal({ limit: 0 })
    const config = await open(schema, {})
    w.ensemble.create('/config/limit', 'yes')
    await settled()
    expect(config.value).to.deep.equal({ limit: 100 })
  })
})
