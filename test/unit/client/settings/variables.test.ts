/** The names and values of environment variables, and texts of the tree, which mean the same. */
import { type } from 'arktype'
import { expect } from 'chai'
import * as fc from 'fast-check'
import * as v from 'valibot'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { type World, world } from '../world.ts'

describe('a variable', () => {
  let w: World
  let count = 0
  beforeEach(async () => {
    w = await world()
  })
  afterEach(async () => {
    const closing = w.zk.close()
    await w.clock.advance(60_000)
    await closing
  })

  /** The settings, or the message of the error. `znodes` has texts by name; the name of the top znode is empty. */
  async function read(options: object, variables: Record<string, string>, znodes: Record<string, string> = {}) {
    const path = `/app${++count}`
    for (const [name, text] of Object.entries({ '': '', ...znodes })) w.ensemble.create(path + name, text)
    try {
      const opened = await settings(w.zk, path, { defaults: {}, env: 'APP', variables, ...options })
      await opened.close()
      return opened.value as unknown
    } catch (error) {
      return (error as Error).message
    }
  }

  it('sets nothing if Kubernetes has made it for a Service', async () => {
    const [defaults, service, link] = [{ port: '80' }, { APP_SERVICE_HOST: '10.0.0.7' }, 'tcp://10.0.0.7:80']
    expect(await read({ defaults }, { ...service, APP_PORT: link })).to.deep.equal(defaults)
    expect(await read({ defaults }, { ...service, APP_PORT: '81' })).to.deep.equal({ port: '81' })
    expect(await read({ defaults }, { APP_PORT: link })).to.deep.equal({ port: link })
  })

  it('sets its setting to any value, however the name is spelt', async () => {
    const spellings = ['baseUrl', 'baseURL', 'base_url', 'base-url', 'BASE_URL', 'BaseUrl', 'base.url', 'baseurl']
    const name = fc.constantFrom(...spellings)
    const value = fc.oneof(
      fc.tuple(fc.constant(''), fc.oneof(fc.string({ minLength: 1 }), fc.json())),
      fc.tuple(fc.constant(0), fc.double({ noNaN: true, noDefaultInfinity: true })),
      fc.tuple(fc.constant(0n), fc.bigInt()),
      fc.tuple(fc.constant(false), fc.boolean()),
      fc.tuple(fc.constant([]), fc.array(fc.jsonValue())),
    )
    const textOf = (value: unknown): string => (typeof value === 'object' ? JSON.stringify(value) : String(value))
    await fc.assert(
      fc.property(name, name, value, async (outer, inner, [before, after]) => {
        const variables = { APP_BASE_URL__BASE_URL: textOf(after) }
        const found = await read({ defaults: { [outer]: { [inner]: before } } }, variables)
        const set = (found as Record<string, Record<string, unknown>>)[outer]![inner]
        expect([typeof set, textOf(set)]).to.deep.equal([typeof after, textOf(after)])
      }),
      { seed: 1, numRuns: 100 },
    )
    expect(w.channel.warnings).to.deep.equal([])
  })

  const schemas = {
    zod: z.object({ baseURL: z.string(), my_db: z.object({ max_size: z.number().optional() }).optional() }),
    valibot: v.object({ baseURL: v.string(), my_db: v.optional(v.object({ max_size: v.optional(v.number()) })) }),
    arktype: type({ baseURL: 'string', 'my_db?': { 'max_size?': 'number' } }),
  }
  for (const [name, schema] of Object.entries(schemas))
    it(`finds a name that only a schema of ${name} has`, async () => {
      const found = await read({ schema }, { APP_BASE_URL: 'b', APP_MY_DB__MAX_SIZE: '3' })
      expect(found).to.deep.equal({ baseURL: 'b', my_db: { max_size: 3 } })
    })

  it('finds a name that only the tree has, and takes the type of the value that it replaces', async () => {
    const found = await read(
      { defaults: { flags: {} } },
      { APP_FLAGS__NEW_CART: 'false', APP_FLAGS__OLD_CART: 'x' },
      { '': '{ "flags": { "new-cart": true } }' },
    )
    expect(found).to.deep.equal({ flags: { 'new-cart': false, oldCart: 'x' } })
  })

  it('merges an object with the sources before it and the variables within it', async () => {
    const variables = { APP_TLS: '{"port":2,"ca":"a"}', APP_TLS__CA: 'b' }
    const tls = { port: 2, key: 'k', ca: 'b' }
    expect(await read({ defaults: { tls: { port: 1, key: 'k', ca: '' } } }, variables)).to.deep.equal({ tls })
    const schema = z.object({ tls: z.object({ port: z.number(), key: z.string().default('k'), ca: z.string() }) })
    expect(await read({ schema }, variables)).to.deep.equal({ tls })
  })

  it('means the same as a small znode with its text', async () => {
    const texts = ['yes', 'OFF', '1', '007', '1.10', ' 8 ', 'true\n', 'null', '[1]', '{"b":"2"}', '{}', '{', '1e999']
    const likes = ['', 0, 0n, true, [], {}, { b: 1, c: 1 }].map(a => ({ defaults: { a } }))
    const types = [z.string(), z.number(), z.boolean(), z.object({ b: z.number() })]
    for (const options of [...likes, ...types.map(a => ({ schema: z.object({ a }) }))])
      for (const text of [...texts, '12345678901234567890']) {
        const found = [await read(options, { APP_A: text }), await read(options, {}, { '/a': text })]
        const [variable, znode] = found.map(each => (typeof each === 'string' ? 'refused' : each))
        expect(variable, `${text}: ${found}`).to.deep.equal(znode)
      }
  })

  it('means the same as a string in the object of a znode, as from an .env file', async () => {
    const found = await read({ defaults: { PORT: 1, DEBUG: true } }, {}, { '': '{"PORT":"80","DEBUG":"no"}' })
    expect(found).to.deep.equal({ PORT: 80, DEBUG: false })
    const schema = z.object({ a: z.union([z.number(), z.string()]) })
    expect(await read({ schema, defaults: { a: 1 } }, {}, { '': '{"a":"2"}' })).to.deep.equal({ a: '2' })
    expect(await read({ schema: z.object({ a: z.string().min(2) }) }, {}, { '': '{"a":"2"}' })).to.match(/too small/i)
  })

  it('keeps all digits of a long number, or says why it cannot', async () => {
    const id = '12345678901234567890'
    const sources: readonly [Record<string, string>, Record<string, string>?][] = [
      [{ APP_A__ID: id }],
      [{ APP_A: `{"id":${id}}` }],
      [{}, { '': `{"a":{"id":${id}}}` }],
    ]
    for (const source of sources) {
      expect(await read({ defaults: { a: { id: 1 } } }, ...source)).to.include('JavaScript would change this number')
      expect(await read({ defaults: { a: { id: '' } } }, ...source)).to.deep.equal({ a: { id } })
      expect(await read({ defaults: { a: { id: 0n } } }, ...source)).to.deep.equal({ a: { id: BigInt(id) } })
    }
  })

  it('gets a warning, without its value, if it matches no setting', async () => {
    const schema = z.object({ max_size: z.number() }).transform(({ max_size }) => ({ size: max_size }))
    const variables = { APP_MAX_SIZE: '1', APP_MAX_SISE: 'hunter2', APP_EMPTY: '', APPLE: '1' }
    expect(await read({ schema }, variables)).to.deep.equal({ size: 1 })
    expect(w.channel.warnings).to.deep.equal(['environment variables match no setting, and set nothing: APP_MAX_SISE'])
  })

  it('costs no validation of its own', async () => {
    let validations = 0
    const validate = (value: unknown) => ({ value, validations: ++validations })
    const variables = Object.fromEntries(Array.from({ length: 2000 }, (_, n) => [`APP_T${n}__URL`, 'a']))
    const found = await read({ schema: { '~standard': { version: 1, vendor: 'test', validate } } }, variables)
    expect(Object.keys(found as object)).to.have.lengthOf(2000)
    expect(validations).to.be.at.most(12)
  })
})
