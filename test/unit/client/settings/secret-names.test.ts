import { expect } from 'chai'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { refused } from '../../../support/refusal.ts'
import { closeWorld, type World, world } from '../world.ts'

describe('a name in secrets', () => {
  let w: World
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))
  const open = (options: object, name: string) =>
    settings<object>(w.zk, '/config', { defaults: {}, ...options, secrets: [name] })
  const defaults = { db: { apiKey: 'k' } }
  const optional = z.object({ db: z.object({ apiKey: z.string().optional() }).optional() })

  it('is refused if it is misspelt, with the setting that it resembles', async () => {
    for (const options of [{ defaults }, { defaults, schema: optional }])
      for (const name of ['db.apikey', 'db.api_key', 'bd.apiKey', 'apiKey', 'DB.API_KEY'])
        expect((await refused(open(options, name), 'BAD_ARGUMENTS')).message).to.include('Did you mean db.apiKey?')
    await refused(open({ schema: optional }, 'db.apiKy'), 'BAD_ARGUMENTS')
    await refused(open({ defaults }, 'token'), 'BAD_ARGUMENTS')
  })

  it('may be a setting without a value', async () => {
    await open({ schema: optional }, 'db.apiKey')
    await open({ schema: z.object({ pin: z.string().default('1'), pins: z.string().default('') }) }, 'pin')
    await open({ defaults: { token: undefined, tokens: 1 } }, 'token')
    await open({ defaults: { keys: {} } }, 'keys.stripe')
    expect(w.channel.warnings).to.deep.equal([])
  })

  it('may be missing in its section, beside a setting of that name elsewhere', async () => {
    const store = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('memory') }),
      z.object({ kind: z.literal('postgres'), url: z.string() }),
    ])
    const schema = z.object({ url: z.string(), store })
    await open({ schema, defaults: { url: 'a', store: { kind: 'memory' } } }, 'store.url')
  })

  it('may belong to another case of a union', async () => {
    const schema = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('none') }),
      z.object({ kind: z.literal('basic'), password: z.string() }),
    ])
    expect((await open({ schema, defaults: { kind: 'none' } }, 'password')).value).to.deep.equal({ kind: 'none' })
  })
})
