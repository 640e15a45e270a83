/** A reset of the last stored key of a section. */
import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import type { StandardSchema } from '../../../../lib/client/values/schema.ts'
import { type Client, json, settings } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

const tls = { port: 443, verify: true }
const zodTls = z.object({ port: z.number().default(443), verify: z.boolean().default(false) })
const schema = z.object({ tls: zodTls.default(tls) })
const off = { tls: { verify: false } }

describe('W25: a reset that empties a section', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let path: string
  let count = 0
  const open = (schema: StandardSchema<unknown>, options = {}) => settings(zk, path, { schema, ...options })
  const stored = async () => (await zk.get(path)).value

  before(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1, { codec: json })
  })
  beforeEach(() => {
    path = `/config${++count}`
  })
  after(() => ensemble.close())

  const schemas: Record<string, StandardSchema<unknown>> = {
    zod: schema,
    'zod, with a transform that renames the section': schema.transform(all => ({ https: all.tls })),
    valibot: v.object({ tls: v.optional(v.object({ port: v.optional(v.number(), 443), verify: v.boolean() }), tls) }),
    arktype: type({ tls: type({ port: 'number = 443', 'verify?': 'boolean' }).default(() => tls) }),
  }
  for (const [name, each] of Object.entries(schemas))
    it(`brings back the default of ${name}`, async () => {
      const config = await open(each)
      const before = config.value
      await config.change(off, { replace: 'tls' })
      await config.reset('tls.verify')
      expect([config.value, await stored()]).to.deep.equal([before, {}])
    })

  it('brings it back beside a variable, also for a new instance', async () => {
    const options = { env: 'X', variables: { X_TLS__PORT: '9' } }
    const config = await open(schema, options)
    await config.change(off)
    await config.reset('tls.verify')
    for (const { value } of [config, await open(schema, options)])
      expect(value).to.deep.equal({ tls: { port: 9, verify: true } })
  })

  it('brings back the default of an outer section', async () => {
    const config = await open(z.object({ http: z.object({ tls: zodTls }).default({ tls }) }))
    await config.change({ http: off })
    await config.reset('http.tls.verify')
    expect(config.value).to.deep.equal({ http: { tls } })
  })

  it('brings it back inside a secret, and keeps the entry of a record around it', async () => {
    await zk.create(path, { accounts: { ada: off } })
    const config = await open(z.object({ accounts: z.record(z.string(), schema) }), { secrets: ['accounts'] })
    await config.reset('accounts.ada.tls.verify')
    expect(config.value).to.deep.equal({ accounts: { ada: { tls } } })
  })

  const layouts = {
    'the key has a znode': { '/tls/verify': false },
    'the section has a znode': { '/tls': off.tls },
    'each znode has a part': { '': { tls: {} }, '/tls': {}, '/tls/verify': false },
  }
  for (const [name, znodes] of Object.entries(layouts))
    for (const options of [{}, { codec: json }])
      it(`brings it back if ${name}${'codec' in options ? ', with a codec' : ''}`, async () => {
        for (const [below, value] of Object.entries(znodes)) await zk.create(path + below, value, { parents: true })
        const config = await open(schema, options)
        await config.reset('tls.verify')
        expect(config.value).to.deep.equal({ tls })
        expect(await zk.getChildren(path)).to.deep.equal(['tls'])
      })

  const staying = {
    'a required section': [z.object({ tls: z.object({ verify: z.boolean().optional() }) })],
    'an optional section': [z.object({ tls: zodTls.optional() })],
    'a record': [z.object({ tls: z.record(z.string(), z.boolean()).default({ verify: true }) })],
    'a section that another service requires': [schema, z.object({ tls: zodTls })],
  }
  for (const [name, all] of Object.entries(staying))
    it(`leaves ${name} in the tree`, async () => {
      await zk.create(path, off)
      const [config] = await Promise.all(all.map(each => open(each)))
      await config!.reset('tls.verify')
      expect(await stored()).to.deep.equal({ tls: {} })
    })

  it("gives a key its own default while the tree has another of the section's keys", async () => {
    const config = await open(schema)
    await config.change({ tls: { port: 8443, verify: true } })
    await config.reset('tls.verify')
    expect(config.value).to.deep.equal({ tls: { port: 8443, verify: false } })
  })
})
