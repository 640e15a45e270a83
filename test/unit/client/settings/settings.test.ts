import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import { z } from 'zod'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { cbor } from '../../../../lib/peer.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

describe('settings', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/config')
  })
  afterEach(() => closeWorld(w))
  const defaults = { retries: 2, name: 'gateway', on: true, tls: { port: 443, hosts: ['a'] } }

  it('W15: keep the last valid object as a whole, and say why', async () => {
    const gateway = await settings(w.zk, '/config/gateway', { defaults: { low: 1, high: 2 } })
    const values = record(gateway.value$)
    const invalid = record(gateway.invalid$)
    w.ensemble.create('/config/gateway', '{ "low": 10, "high": "twenty" }')
    await settled()
    expect(gateway.value).to.deep.equal({ low: 1, high: 2 })
    for (const broken of ['{ "low": 1', '[1]', '7']) {
      w.ensemble.set('/config/gateway', broken)
      await settled()
      expect(gateway.value, broken).to.deep.equal({ low: 1, high: 2 })
    }
    w.ensemble.set('/config/gateway', '{ "low": 10, "high": 20 }')
    await settled()
    expect(values.values).to.deep.equal([
      { low: 1, high: 2 },
      { low: 10, high: 20 },
    ])
    const messages = invalid.values.map(error => error?.message)
    expect(messages[0]).to.equal(undefined)
    expect(messages[1]).to.match(/INVALID_DATA.*\/config\/gateway.*high: must be a number.*from \/config\/gateway\)/)
    expect(messages[2]).to.match(/has no object/)
    expect(messages.at(-1)).to.equal(undefined)
    expect(w.channel.warnings).to.have.length(4)
  })

  class Opaque {
    readonly #text: string
    constructor(text: string) {
      this.#text = text
    }
    toString(): string {
      return this.#text
    }
  }
  for (const [name, make] of Object.entries<(text: string) => unknown>({
    'a URL': text => new URL(`https://localhost/${text}`),
    'a date': text => new Date(text),
    'a set': text => new Set([text]),
    'a map': text => new Map([['key', { list: [new Date(text)] }]]),
    'a regular expression': text => new RegExp(text),
    bytes: text => Buffer.from(text),
    'an object with private fields': text => new Opaque(text),
  }))
    it(`select misses no change of ${name}, and emits no other if it can compare them`, async () => {
      w.ensemble.set('/config', '{ "part": "2030", "other": 0 }')
      const schema = z.object({ part: z.string().transform(make), other: z.number() })
      const own = await settings(w.zk, '/config', { schema })
      const parts = [record(own.select(({ part }) => part)), record(own.select(({ part }) => ({ part })))]
      const first = own.value.part
      const isOpaque = first instanceof Opaque
      w.ensemble.set('/config', '{ "part": "2030", "other": 1 }')
      await settled()
      expect(own.value.part === first).to.equal(!isOpaque)
      w.ensemble.set('/config', '{ "part": "2031", "other": 1 }')
      await settled()
      for (const { values } of parts) expect(values).to.have.length(isOpaque ? 3 : 2)
    })

  it('reject at the start if they do not fit, and leave nothing', async () => {
    const schema = z.object({ url: z.string(), retries: z.number() })
    const variables = { RETRIES: 'three' }
    const call = settings(w.zk, '/config/gateway', { schema, env: { retries: 'RETRIES' }, variables })
    const error = await refused(call, 'INVALID_DATA')
    expect(error.message).to.match(/url: .*; retries: .*\(from RETRIES\)/)
    expect(error.issues?.map(({ path }) => path.join())).to.deep.equal(['url', 'retries'])
    await settled()
    expect([...w.channel.current!.watches.persistentRecursive]).to.deep.equal([])
  })

  const schemas = {
    zod: z.object({ port: z.number(), zone: z.string(), on: z.boolean(), hosts: z.array(z.string()).default(['x']) }),
    valibot: v.object({
      port: v.number(),
      zone: v.string(),
      on: v.boolean(),
      hosts: v.optional(v.array(v.string()), ['x']),
    }),
    arktype: type({ port: 'number', zone: 'string', on: 'boolean', hosts: type('string[]').default(() => ['x']) }),
  }
  for (const [name, schema] of Object.entries(schemas)) {
    it(`turn text into what a schema of ${name} requires, and only that`, async () => {
      w.ensemble.create('/config/gateway')
      w.ensemble.create('/config/gateway/zone', '007')
      const variables = { G_PORT: '80', G_ON: 'true' }
      const gateway = await settings(w.zk, '/config/gateway', { schema, env: 'G', variables })
      expect(gateway.value).to.deep.equal({ port: 80, zone: '007', on: true, hosts: ['x'] })
      expect(gateway.explain().find(({ name }) => name === 'hosts')?.from).to.equal('schema')
      w.ensemble.set('/config/gateway/zone', '12')
      await settled()
      expect(gateway.value.zone).to.equal('12')
    })

    it(`C24: never show a secret in errors, warnings or explain(), whatever ${name} quotes`, async () => {
      const secret = 'hunter2-"quoted"'
      const both = {
        zod: z.object({ tls: z.object({ port: z.number() }) }),
        valibot: v.object({ tls: v.object({ port: v.number() }) }),
        arktype: type({ tls: { port: 'number' } }),
      }
      const options = { schema: both[name as 'zod'], env: { 'tls.port': 'PORT' }, secrets: ['tls'] }
      const failed = settings(w.zk, '/config/gateway', { ...options, variables: { PORT: secret } })
      const error = await refused(failed, 'INVALID_DATA')
      const gateway = await settings(w.zk, '/config/gateway', {
        ...options,
        env: {},
        defaults: { tls: { port: 4711 } },
      })
      w.ensemble.create('/config/gateway', JSON.stringify({ tls: { port: secret } }))
      await settled()
      w.ensemble.set('/config/gateway', `{ "tls": { "port": "${secret}`)
      await settled()
      const invalid = record(gateway.invalid$).values[0]!
      const reported = [error, error.stack, error.issues, error.cause, invalid, invalid.cause, invalid.message]
      const shown = JSON.stringify([...reported, w.channel.warnings, gateway.explain(), gateway])
      expect(w.channel.warnings).to.have.length(2)
      expect(shown).not.to.match(/hunter|4711/)
      expect(gateway.explain()).to.deep.equal([{ name: 'tls.port', value: '[secret]', from: 'default' }])
    })
  }

  it('read the usual spellings of booleans in the environment, only where one is expected', async () => {
    const read = async (variables: Record<string, string>) =>
      (await settings(w.zk, '/config/gateway', { defaults, env: 'G', variables })).value
    for (const G_ON of ['0', 'FALSE', 'No', 'off']) expect((await read({ G_ON })).on, G_ON).to.equal(false)
    for (const G_ON of ['1', 'True', 'yes', 'ON']) expect((await read({ G_ON })).on, G_ON).to.equal(true)
    expect(await read({ G_RETRIES: '1', G_NAME: 'no' })).to.include({ retries: 1, name: 'no' })
    expect((await read({ G_RETRIES: 'off' }).catch(error => error)).message).to.include('a number, and is a string')
  })

  it('C24: hide a secret in a list and under a misspelt name', async () => {
    const gateway = await settings(w.zk, '/config/gateway', {
      defaults: { db: { password: '', port: 1 }, users: [{ key: 'hunter2' }] },
      ...{ env: 'G', variables: { G_DB_PASSWORD: 'hunter2' }, secrets: ['db.password', 'users.key'] },
    })
    expect(gateway.explain().map(({ name, value }) => `${name} ${value}`)).to.deep.equal([
      'db.password [secret]',
      'db.port 1',
      'dbPassword [secret]',
      'users [secret]',
    ])
    expect(() => gateway.select('db' as never)).to.throw('BAD_ARGUMENTS')
  })

  it('start without the tree on request', async () => {
    w.ensemble.create('/config/gateway', '{ "retries": 3 }')
    w.channel.hold()
    const gateway = await settings(w.zk, '/config/gateway', { defaults, wait: false })
    const states = record(gateway.state$)
    expect(gateway.value.retries).to.equal(2)
    w.channel.release()
    await settled()
    expect([gateway.value.retries, states.values]).to.deep.equal([3, ['loading', 'live']])
  })

  it('read other codecs', async () => {
    const data = cbor.encode({ retries: 4 })
    w.ensemble.write({
      kind: 'create',
      path: '/config/gateway',
      data,
      acl: [],
      mode: { ephemeral: false, sequential: false },
    })
    const gateway = await settings(w.zk, '/config/gateway', { defaults, codec: cbor })
    expect(gateway.value.retries).to.equal(4)
    w.ensemble.set('/config/gateway', 'no cbor')
    await settled()
    expect(gateway.value.retries).to.equal(4)
    expect(record(gateway.invalid$).values[0]?.message).to.match(/is not cbor/)
  })

  it('refuse wrong options', async () => {
    const wrong: [unknown, string][] = [
      [{}, 'BAD_ARGUMENTS'],
      [{ defaults: [] }, 'BAD_ARGUMENTS'],
      [{ defaults, prefix: 'G' }, 'BAD_ARGUMENTS'],
      [{ defaults, env: 'a b' }, 'BAD_ARGUMENTS'],
      [{ defaults, env: { retries: 1 } }, 'BAD_ARGUMENTS'],
      [{ defaults, secrets: 'password' }, 'BAD_ARGUMENTS'],
      [{ defaults, codec: {} }, 'BAD_ARGUMENTS'],
      [{ schema: {} }, 'BAD_OPTIONS'],
    ]
    for (const [options, code] of wrong)
      await refused(settings(w.zk, '/config/gateway', options as never), code as never)
    await refused(settings({} as never, '/config/gateway', { defaults }), 'BAD_ARGUMENTS')
    await refused(settings(w.zk, 'config', { defaults }), 'BAD_ARGUMENTS')
  })
})
