/** A change or a variable for one key, beside the defaults, transforms and unions of three schema libraries. */
import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import * as z from 'zod'
import type { StandardSchema } from '../../../../lib/client/values/schema.ts'
import { type Client, json, type Settings, settings } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { refused } from '../../../support/refusal.ts'

type Schemas = Record<string, StandardSchema<unknown>>
interface Case {
  readonly schemas: Schemas
  /** The given keys, as a change and as variables. */
  readonly given: object
  /** What a change would drop. */
  readonly drops?: readonly string[]
  /** With those kept. Absent if a variable cannot keep them. */
  readonly value?: object
}

const tls = { port: 443, verify: true }
const zodTls = z.object({ port: z.number(), verify: z.boolean().optional() })
const valibotTls = v.object({ port: v.number(), verify: v.optional(v.boolean()) })
const arkTls = type({ port: 'number', 'verify?': 'boolean' })
const s3 = { kind: 's3', bucket: 'covers' } as const
const disk = { kind: 'disk', folder: '/srv' } as const
const unionOf = (object: typeof z.object | typeof z.strictObject) =>
  [
    object({ kind: z.literal('s3'), bucket: z.string() }),
    object({ kind: z.literal('disk'), folder: z.string() }),
  ] as const
const zodStorage = z.discriminatedUnion('kind', unionOf(z.strictObject))
const valibotStorage = v.variant('kind', [
  v.strictObject({ kind: v.literal('s3'), bucket: v.string() }),
  v.strictObject({ kind: v.literal('disk'), folder: v.string() }),
])
const arkStorage = type({ '+': 'reject', kind: "'s3'", bucket: 'string' }).or({
  '+': 'reject',
  kind: "'disk'",
  folder: 'string',
})
const toMs = (seconds: number) => seconds * 1000
const withUrl = <T extends { port: number }>(all: T) => ({ ...all, url: `host:${all.port}` })
const zodDb = z.object({ host: z.string().default('localhost'), port: z.number().default(5432) })
const looseTls = { zod: zodTls.partial(), valibot: v.partial(valibotTls), arktype: arkTls.partial() }
const toHttps = <T extends { tls: unknown }>(all: T) => ({ https: all.tls })
const renaming = (given: Partial<typeof tls>): Schemas => ({
  zod: z.object({ tls: looseTls.zod.default(given) }).transform(toHttps),
  valibot: v.pipe(v.object({ tls: v.optional(looseTls.valibot, given) }), v.transform(toHttps)),
  arktype: type({ tls: looseTls.arktype.default(() => given) }).pipe(toHttps),
})
const toDsn = ({ host, port }: z.output<typeof zodDb>) => `${host}:${port}`

const cases: Record<string, Case> = {
  'an optional key': {
    schemas: {
      zod: z.object({ tls: zodTls.default(tls) }),
      'zod, prefault': z.object({ tls: zodTls.prefault(tls) }),
      'zod, another default inside': z.object({
        tls: zodTls.extend({ verify: z.boolean().default(false) }).default(tls),
      }),
      valibot: v.object({ tls: v.optional(valibotTls, tls) }),
      arktype: type({ tls: arkTls.default(() => tls) }),
    },
    given: { tls: { port: 8443 } },
    drops: ['tls.verify'],
    value: { tls: { port: 8443, verify: true } },
  },
  'required keys': {
    schemas: {
      zod: z.object({ tls: zodTls.required().default(tls) }),
      valibot: v.object({ tls: v.optional(v.required(valibotTls), tls) }),
      arktype: type({ tls: arkTls.required().default(() => tls) }),
    },
    given: { tls: { port: 8443 } },
    drops: ['tls.verify'],
    value: { tls: { port: 8443, verify: true } },
  },
  'a record': {
    schemas: {
      zod: z.object({ limits: z.record(z.string(), z.number()).default({ free: 10, pro: 100 }) }),
      valibot: v.object({ limits: v.optional(v.record(v.string(), v.number()), { free: 10, pro: 100 }) }),
      arktype: type({ limits: type('Record<string, number>').default(() => ({ free: 10, pro: 100 })) }),
    },
    given: { limits: { pro: 200 } },
    drops: ['limits.free'],
    value: { limits: { pro: 200, free: 10 } },
  },
  'a record that becomes a Map': {
    schemas: {
      zod: z.object({
        limits: z
          .record(z.string(), z.number())
          .prefault({ free: 10, pro: 100 })
          .transform(all => new Map(Object.entries(all))),
      }),
    },
    given: { limits: { pro: 200 } },
    drops: ['limits.free'],
    value: {
      limits: new Map([
        ['pro', 200],
        ['free', 10],
      ]),
    },
  },
  'defaults at two depths': {
    schemas: {
      zod: z.object({
        web: z.object({ tls: zodTls.default(tls), name: z.string().optional() }).prefault({ name: 'a' }),
      }),
      valibot: v.object({
        web: v.optional(v.object({ tls: v.optional(valibotTls, tls), name: v.optional(v.string()) }), { name: 'a' }),
      }),
      arktype: type({
        web: type({ tls: arkTls.default(() => tls), 'name?': 'string' }).default(() => ({ name: 'a' })),
      }),
    },
    given: { web: { tls: { port: 8443 } } },
    drops: ['web.name', 'web.tls.verify'],
    value: { web: { tls: { port: 8443, verify: true }, name: 'a' } },
  },
  'two sections with required keys': {
    schemas: { zod: z.object({ a: zodTls.required().default(tls), b: zodTls.required().default(tls) }) },
    given: { a: { port: 1 }, b: { verify: false } },
    drops: ['a.verify', 'b.port'],
    value: { a: { port: 1, verify: true }, b: { port: 443, verify: false } },
  },
  'a key of the same variant': {
    schemas: {
      zod: z.object({ storage: zodStorage.default(s3) }),
      valibot: v.object({ storage: v.optional(valibotStorage, s3) }),
      arktype: type({ storage: arkStorage.default(() => s3) }),
    },
    given: { storage: { bucket: 'other' } },
    drops: ['storage.kind'],
    value: { storage: { kind: 's3', bucket: 'other' } },
  },
  'a derived value beside a dropped one': {
    schemas: {
      zod: z.object({ tls: zodTls.prefault(tls).transform(withUrl) }),
      valibot: v.object({ tls: v.pipe(v.optional(valibotTls, tls), v.transform(withUrl)) }),
      arktype: type({ tls: arkTls.pipe(withUrl).default(() => tls) }),
    },
    given: { tls: { port: 8443 } },
    drops: ['tls.verify'],
    value: { tls: { port: 8443, verify: true, url: 'host:8443' } },
  },
  'a converted key': {
    schemas: {
      zod: z.object({
        tls: z.object({ port: z.number(), wait: z.number().transform(toMs).optional() }).prefault({ port: 1, wait: 5 }),
      }),
      'zod, required': z.object({
        tls: z.object({ port: z.number(), wait: z.number().transform(toMs) }).prefault({ port: 1, wait: 5 }),
      }),
      valibot: v.object({
        tls: v.optional(v.object({ port: v.number(), wait: v.optional(v.pipe(v.number(), v.transform(toMs))) }), {
          port: 1,
          wait: 5,
        }),
      }),
      arktype: type({
        tls: type({ port: 'number', 'wait?': type('number').pipe(toMs) }).default(() => ({ port: 1, wait: 5 })),
      }),
    },
    given: { tls: { port: 8443 } },
    drops: ['tls.wait'],
  },
  'a key that may follow from a converted one': {
    schemas: {
      zod: z.object({
        wait: z
          .object({ min: z.number().transform(toMs), max: z.number().optional() })
          .prefault({ min: 1 })
          .transform(({ min, max = 2 * min }) => ({ min, max })),
      }),
    },
    given: { wait: { min: 5 } },
    drops: ['wait.max'],
  },
  'a renamed key': {
    schemas: {
      zod: z.object({ tls: zodTls.prefault(tls).transform(({ port, verify }) => ({ port, strict: verify })) }),
      'zod, with a fallback': z.object({
        tls: zodTls.prefault(tls).transform(({ port, verify = false }) => ({ port, strict: verify })),
      }),
    },
    given: { tls: { port: 8443 } },
    drops: ['tls.strict'],
  },
  'a renamed section': {
    schemas: { zod: z.object({ tls: zodTls.default(tls) }).transform(all => ({ ssl: all.tls })) },
    given: { tls: { port: 443 } },
    drops: ['ssl.verify'],
  },
  'another key of a renamed section': {
    schemas: renaming(tls),
    given: { tls: { verify: false } },
    drops: ['https.port'],
  },
  'a key of a renamed section that falls back on the given one': {
    schemas: {
      zod: z
        .object({ tls: z.object({ port: z.number(), admin: z.number().optional() }).default({ port: 443, admin: 9 }) })
        .transform(({ tls: { port, admin = port } }) => ({ admin: { port: admin }, https: { port } })),
    },
    given: { tls: { port: 443 } },
    drops: ['admin.port'],
  },
  'a section that becomes one value': {
    schemas: { zod: z.object({ db: zodDb.prefault({ host: 'db' }).transform(toDsn) }) },
    given: { db: { port: 1 } },
    drops: ['db'],
  },

  'a default for each key': {
    schemas: {
      zod: z.object({
        tls: z.object({ port: z.number().default(443), wait: z.number().transform(toMs).prefault(5) }).prefault({}),
      }),
      valibot: v.object({
        tls: v.optional(
          v.object({ port: v.optional(v.number(), 443), wait: v.pipe(v.optional(v.number(), 5), v.transform(toMs)) }),
          {},
        ),
      }),
      arktype: type({
        tls: type({ port: 'number = 443', wait: type('number').pipe(toMs).default(5) }).default(() => ({})),
      }),
    },
    given: { tls: { port: 8443 } },
    value: { tls: { port: 8443, wait: 5000 } },
  },
  'a default for each key of one value': {
    schemas: { zod: z.object({ db: zodDb.prefault({}).transform(toDsn) }) },
    given: { db: { port: 1 } },
    value: { db: 'localhost:1' },
  },
  'the only default of a renamed section': {
    schemas: renaming({ verify: true }),
    given: { tls: { verify: false } },
    value: { https: { verify: false } },
  },
  'a value that follows from a key of a renamed section': {
    schemas: {
      zod: z
        .object({ tls: zodTls.default({ port: 443 }), db: zodDb.prefault({ port: 1 }) })
        .transform(all => ({ db: all.db, https: withUrl(all.tls) })),
    },
    given: { tls: { port: 1 } },
    value: { db: { host: 'localhost', port: 1 }, https: { port: 1, url: 'host:1' } },
  },
  'all keys of a section': {
    schemas: { zod: z.object({ tls: zodTls.default(tls) }).transform(all => ({ ...all, url: withUrl(all.tls).url })) },
    given: { tls: { port: 1, verify: false } },
    value: { tls: { port: 1, verify: false }, url: 'host:1' },
  },
  'a value that only the given key decides': {
    schemas: {
      zod: z.object({
        wait: z
          .object({ seconds: z.number(), tries: z.number().default(3) })
          .prefault({ seconds: 5 })
          .transform(({ seconds, tries }) => ({ ms: toMs(seconds), tries })),
      }),
    },
    given: { wait: { seconds: 7 } },
    value: { wait: { ms: 7000, tries: 3 } },
  },
  'another variant': {
    schemas: {
      zod: z.object({ storage: zodStorage.default(s3) }),
      'zod, not strict': z.object({ storage: z.discriminatedUnion('kind', unionOf(z.object)).default(s3) }),
      'zod, a plain union': z.object({ storage: z.union(unionOf(z.strictObject)).default(s3) }),
      valibot: v.object({ storage: v.optional(valibotStorage, s3) }),
      arktype: type({ storage: arkStorage.default(() => s3) }),
      'arktype, not strict': type({
        storage: type({ kind: "'s3'", bucket: 'string' })
          .or({ kind: "'disk'", folder: 'string' })
          .default(() => s3),
      }),
    },
    given: { storage: disk },
    value: { storage: disk },
  },
  'an object in place of a default that is none': {
    schemas: {
      zod: z.object({ cors: z.union([z.boolean(), z.object({ origin: z.string() })]).default(true) }),
      valibot: v.object({ cors: v.optional(v.union([v.string(), v.object({ origin: v.string() })]), '*') }),
      arktype: type({ cors: type({ origin: 'string' }).or('boolean').default(true) }),
    },
    given: { cors: { origin: 'a' } },
    value: { cors: { origin: 'a' } },
  },
  'an optional section': {
    schemas: { zod: z.object({ proxy: zodTls.optional().transform(all => (all ? withUrl(all).url : null)) }) },
    given: { proxy: { port: 1 } },
    value: { proxy: 'host:1' },
  },
  'an optional section that the output lacks': {
    schemas: {
      zod: z
        .object({ proxy: zodTls.optional() })
        .transform(({ proxy }) => ({ url: proxy ? withUrl(proxy).url : null })),
    },
    given: { proxy: { port: 1 } },
    value: { url: 'host:1' },
  },
  'a new entry of a record': {
    schemas: {
      zod: z
        .object({ hosts: z.record(z.string(), zodTls).default({}) })
        .transform(all => ({ ...all, count: Object.keys(all.hosts).length })),
    },
    given: { hosts: { a: { port: 1 } } },
    value: { hosts: { a: { port: 1 } }, count: 1 },
  },
}

function variablesOf(value: unknown, name = 'APP'): Record<string, string> {
  if (typeof value !== 'object') return { [name]: String(value) }
  const inner = Object.entries(value!).map(([key, part]) =>
    variablesOf(part, `${name}${name === 'APP' ? '_' : '__'}${key.toUpperCase()}`),
  )
  return Object.assign({}, ...inner)
}

describe('one key of settings', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let opened = 0
  let path: string
  const open = (schema: StandardSchema<unknown>, options = {}): Promise<Settings<unknown>> =>
    settings(zk, path, { schema, ...options })
  const keysIn = ({ issues }: { issues?: readonly { path: readonly PropertyKey[] }[] | undefined }) =>
    issues!.map(each => each.path.join('.'))

  before(async () => {
    ensemble = await openEnsemble(1)
    zk = await ensemble.client(1, { codec: json })
  })
  beforeEach(() => {
    path = `/config${opened++}`
  })
  after(() => ensemble.close())

  for (const [name, { schemas, given, drops, value }] of Object.entries(cases))
    for (const [library, schema] of Object.entries(schemas))
      it(`W25: ${drops ? 'drops no default' : 'is accepted'} with ${name} (${library})`, async () => {
        const withVariables = open(schema, { env: 'APP', variables: variablesOf(given) })
        if (value === undefined) expect(keysIn(await refused(withVariables, 'INVALID_DATA'))).to.have.members(drops!)
        else {
          await using own = await withVariables
          expect(own.value).to.deep.equal(value)
        }
        await using config = await open(schema)
        if (drops === undefined) {
          await config.change(given)
          expect(config.value).to.deep.equal(value)
          expect((await zk.get(path)).value).to.deep.equal(given)
        } else {
          expect(keysIn(await refused(config.change(given), 'INVALID_DATA'))).to.have.members(drops)
          expect(await zk.exists(path)).to.equal(undefined)
        }
      })

  it('W25: drops no key of a renamed section that would take the new value of the given one', async () => {
    for (const retries of [0, 3]) {
      const calls = z.object({ retries: z.number(), ofUploads: z.number().optional() })
      const schema = z
        .object({ calls: calls.default({ retries, ofUploads: 9 }) })
        .transform(({ calls: { retries, ofUploads = retries } }) => ({ up: { retries: ofUploads }, down: { retries } }))
      await using config = await open(schema)
      expect(keysIn(await refused(config.change({ calls: { retries: 1 } }), 'INVALID_DATA'))).to.include('up.retries')
    }
  })

  it('W25: drops no key of a fallback for a section', async () => {
    for (const schema of [z.object({ tls: zodTls.catch(tls) }), v.object({ tls: v.fallback(valibotTls, tls) })]) {
      await using config = await open(schema)
      expect(keysIn(await refused(config.change({ tls: { port: 1 } }), 'INVALID_DATA'))).to.deep.equal(['tls.verify'])
    }
  })

  it('W25: names the remedy, and may drop defaults by replace and reset', async () => {
    const schema = z.object({ web: z.object({ tls: zodTls, name: z.string().optional() }).default({ tls, name: 'a' }) })
    const config = await open(schema)
    const web = { tls: { port: 1 } }
    const { message } = await refused(config.change({ web }), 'INVALID_DATA')
    expect(message).to.match(
      /would drop the schema's default of web.tls.verify, web.name. Give those keys too, or .* replace/,
    )
    await refused(config.change({ web }, { replace: 'web.tls' }), 'INVALID_DATA')
    await config.change({ web: { ...web, name: 'b' } }, { replace: 'web.tls' })
    await config.reset('web.name')
    expect(config.value).to.deep.equal({ web })
    await config.reset('web')
    expect(config.value).to.deep.equal({ web: { tls, name: 'a' } })
  })

  it('W25: keeps a default beside a variable, also through a change of a third key', async () => {
    const schema = z.object({ tls: zodTls.extend({ key: z.string().optional() }).default(tls) })
    const config = await open(schema, { env: 'APP', variables: { APP_TLS__PORT: '1' } })
    expect(config.explain().map(({ name, from }) => `${name} ${from}`)).to.deep.equal([
      'tls.port environment',
      'tls.verify schema',
    ])
    expect(keysIn(await refused(config.change({ tls: { key: 'k' } }), 'INVALID_DATA'))).to.deep.equal(['tls.verify'])
    await config.change({ tls: { key: 'k', verify: true } })
    await config.reset('tls')
    expect(config.value).to.deep.equal({ tls: { port: 1, verify: true } })
  })

  it('keeps the defaults inside a section that only variables give, and none beside a whole object', async () => {
    const schema = z.object({ db: z.object({ url: z.string(), tls: zodTls.default(tls) }), web: zodTls.default(tls) })
    const variables = { APP_DB__URL: 'u', APP_DB__TLS__PORT: '1', APP_WEB: '{"port":2}' }
    const { value } = await open(schema, { env: 'APP', variables })
    expect(value).to.deep.equal({ db: { url: 'u', tls: { port: 1, verify: true } }, web: { port: 2 } })
  })

  it('names no key inside a secret that it would drop', async () => {
    const schema = z.object({ tokens: z.record(z.string(), z.string()).default({ hunter2: 'x' }) })
    const config = await open(schema, { secrets: ['tokens'] })
    const error = await refused(config.change({ tokens: { other: 'y' } }), 'INVALID_DATA')
    expect(JSON.stringify([error.message, error.issues]))
      .to.include('tokens')
      .and.not.include('hunter2')
  })

  it('names no key inside a secret of a section, for a change or beside a variable', async () => {
    const tokens = z.record(z.string(), z.number().transform(toMs)).optional()
    const schema = z.object({
      web: z.object({ port: z.number(), tokens }).prefault({ port: 1, tokens: { hunter2: 1 } }),
    })
    const options = { secrets: ['web.tokens'] }
    const withVariable = () => open(schema, { ...options, env: 'APP', variables: { APP_WEB__PORT: '2' } })
    const config = await open(schema, options)
    const errors = [
      await refused(config.change({ web: { port: 2 } }), 'INVALID_DATA'),
      await refused(withVariable(), 'INVALID_DATA'),
    ]
    await config.change({ web: { port: 2 } }, { replace: 'web' })
    await withVariable()
    errors.push(await refused(config.reset('web'), 'INVALID_DATA'))
    for (const { message, issues } of errors)
      expect(JSON.stringify([message, issues]))
        .to.include('web.tokens')
        .and.not.include('hunter2')
  })

  it('names no key of a secret that the schema renames', async () => {
    const tokens = z.record(z.string(), z.string()).default({ hunter2: 'x' })
    const schema = z.object({ tokens }).transform(all => ({ auth: all.tokens }))
    const config = await open(schema, { secrets: ['tokens'] })
    const error = await refused(config.change({ tokens: { other: 'y' } }), 'INVALID_DATA')
    expect(JSON.stringify([error.message, error.issues])).not.to.include('hunter2')
  })

  const inMs = ({ seconds }: { seconds: number }) => ({ ms: toMs(seconds) })
  const converting: Schemas = {
    zod: z.object({ seconds: z.number().default(5) }).transform(inMs),
    'zod, loose': z.looseObject({ seconds: z.number().default(5) }).transform(inMs),
    valibot: v.pipe(v.object({ seconds: v.optional(v.number(), 5) }), v.transform(inMs)),
    arktype: type({ seconds: 'number = 5' }).pipe(inMs),
  }
  for (const [library, schema] of Object.entries(converting))
    it(`W26: is refused if only the output has its name, and reset still removes it (${library})`, async () => {
      const config = await open(schema)
      for (const ms of [5000, 7000]) {
        const { message } = await refused(config.change({ ms }), 'BAD_ARGUMENTS')
        expect(message).to.match(/no instance uses ms of .*\. The instances read seconds$/)
      }
      expect((await refused(config.change({ second: 1 }), 'BAD_ARGUMENTS')).message).to.include('Did you mean seconds?')
      await zk.create(path, { ms: 1, seconds: 2 })
      await config.reset('ms')
      expect([(await zk.get(path)).value, config.value]).to.deep.equal([{ seconds: 2 }, { ms: 2000 }])
    })

  it('W26: is refused if arktype only copies it, or a section that becomes one value ignores it', async () => {
    const copying = await open(type({ retries: 'number = 1', tls: arkTls.default(() => tls) }))
    for (const values of [{ retrys: 2 }, { tsl: { port: 1 } }, { tls: { ...tls, prot: 1 } }])
      expect((await refused(copying.change(values), 'BAD_ARGUMENTS')).message).to.include('Did you mean')
    await copying.close()
    await zk.create(path, { db: { host: 'db' } })
    const config = await open(z.object({ db: zodDb.prefault({}).transform(toDsn) }))
    expect((await refused(config.change({ db: { prot: 1 } }), 'BAD_ARGUMENTS')).message).to.include(
      'Did you mean db.port?',
    )
  })

  const reading: Schemas = {
    'any value': z.object({ a: z.any().optional() }),
    'a loose object': z.looseObject({ other: z.number().optional() }),
    'a record with a fallback': z.object({ a: z.record(z.string(), z.number().catch(0)).optional() }),
    'a record of coercions': z.object({ a: z.record(z.string(), z.coerce.string()).optional() }),
    'a key with a fallback': z.object({ a: z.object({ b: z.number().catch(0) }).prefault({ b: 0 }) }),
    'a preprocessor': z.preprocess(
      all => ({ ...(all as object) }),
      z.object({ a: z.object({ b: z.number().optional() }) }),
    ),
    'an object that a class keeps': z.object({ a: z.unknown().transform(kept => new Error('', { cause: kept })) }),
    'a record of valibot': v.object({ a: v.optional(v.record(v.string(), v.unknown())) }),
    'any object of arktype': type({ 'a?': 'object', other: 'number = 1' }),
    'a record of arktype': type({ 'a?': 'Record<string, unknown>', other: 'number = 1' }),
  }
  for (const [name, schema] of Object.entries(reading))
    it(`W26: is accepted by ${name}`, async () => {
      await zk.create(path, { a: {} })
      await using config = await open(schema)
      await config.change({ a: { b: 0 } })
    })

  it('W26: is accepted inside any object in a new entry of a record of arktype', async () => {
    const config = await open(type({ 'hosts?': { '[string]': { port: 'number', 'labels?': 'object' } } }))
    await config.change({ hosts: { a: { port: 1, labels: { zone: 'b' } } } })
  })

  it('W26: suggests no key inside a secret', async () => {
    const schema = z.object({ login: z.object({ hunter2: z.string().default('') }).prefault({}) })
    const config = await open(schema, { secrets: ['login'] })
    for (const values of [{ login: { hunter3: 'x' } }, { other: 1 }])
      expect((await refused(config.change(values), 'BAD_ARGUMENTS')).message).not.to.include('hunter')
  })

  const unions: Schemas = {
    zod: z.object({ storage: zodStorage }),
    valibot: v.object({ storage: valibotStorage }),
    arktype: type({ storage: arkStorage }),
  }
  for (const [library, schema] of Object.entries(unions))
    it(`replaces the variant of a strict union, with the checks (${library})`, async () => {
      await zk.create(path, { storage: s3, other: 1 })
      const config = await open(schema)
      await refused(config.change({ storage: disk }), 'INVALID_DATA')
      await refused(config.change({ storage: { kind: 'disk' } }, { replace: 'storage' }), 'INVALID_DATA')
      for (const _ of [1, 2]) await config.change({ storage: disk }, { replace: 'storage' })
      const { value, stat } = await zk.get(path)
      expect([value, stat.version]).to.deep.equal([{ storage: disk, other: 1 }, 1])
    })

  it('names the keys that the option defaults adds to a replaced object, if that is refused', async () => {
    const config = await open(z.object({ storage: zodStorage }), { defaults: { storage: s3 } })
    const { message } = await refused(config.change({ storage: disk }, { replace: 'storage' }), 'INVALID_DATA')
    expect(message).to.include('The option defaults still adds storage.bucket. To replace')
  })

  it('replaces an object whose keys have znodes, and leaves each remaining key in its znode', async () => {
    await zk.create(path, { storage: { region: 'eu' }, limits: { a: 1 } })
    for (const [key, value] of Object.entries({ 'storage/kind': 's3', 'storage/bucket': 'covers', 'limits/b': 2 }))
      await zk.create(`${path}/${key}`, value, { parents: true })
    const storage = z.discriminatedUnion('kind', unionOf(z.object))
    const config = await open(z.object({ storage, limits: z.record(z.string(), z.number()).default({ c: 3 }) }))
    await config.change({ storage: disk, limits: {} }, { replace: ['storage', 'limits'] })
    expect(config.value).to.deep.equal({ storage: disk, limits: {} })
    expect([await zk.getChildren(`${path}/storage`), config.explain().some(({ unused }) => unused)]).to.deep.equal([
      ['kind'],
      false,
    ])
    for (const replace of ['limits', 7, ['storage', 'storage.kind']])
      await refused(config.change({ storage: disk }, { replace: replace as never }), 'BAD_ARGUMENTS')
    await refused(config.change({ limit: {} }, { replace: 'limit' }), 'BAD_ARGUMENTS')
  })

  it('does not compile with a wrong key of reset or replace', async () => {
    const schema = z.object({
      storage: zodStorage.default(s3),
      limits: z.record(z.string(), z.number()).default({}),
      hosts: z.array(z.string()).default([]),
      'a.b': z.number().optional(),
    })
    const config = await settings(zk, path, { schema })
    await config.reset(['storage', 'limits.any', 'hosts', 'a\\.b'])
    await config.reset(['storage.bucket'].map(String))
    // @ts-expect-error misspelt
    await refused(config.reset('storage.buckt'), 'BAD_ARGUMENTS')
    // @ts-expect-error one of several
    await refused(config.reset(['hosts', 'limit']), 'BAD_ARGUMENTS')
    // @ts-expect-error misspelt
    await refused(config.change({ storage: disk }, { replace: 'storag' }), 'BAD_ARGUMENTS')
  })
})
