import { expect } from 'chai'
import { z } from 'zod'
import { formatOf, jsonOf } from '../../../../lib/client/folder/file-formats.ts'
import { settings } from '../../../../lib/client/settings/settings.ts'
import { closeWorld, type World, world } from '../world.ts'

describe('settings from a synced file', () => {
  let w: World
  let count = 0
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))

  /** The settings, or the code of the error. */
  async function read(name: string, text: string, options: object, isBelow = false): Promise<unknown> {
    const folder = `/config${++count}`
    w.ensemble.create(folder, '')
    w.ensemble.create(`${folder}/${name}`, await jsonOf(Buffer.from(text), formatOf(name)!))
    return settings<object>(w.zk, isBelow ? folder : `${folder}/${name}`, { defaults: {}, ...options }).then(
      ({ value }) => value,
      ({ code }) => code,
    )
  }

  describe('in the format .env', () => {
    const defaults = { dryRun: false, base_url: '', tls: { port: 443 }, limits: {} }
    const text = 'DRY_RUN=true\nBASE_URL=007\nTLS__PORT=8443\nLIMITS__ACME=x\n'
    const expected = { dryRun: true, base_url: '007', tls: { port: 8443 }, limits: { acme: 'x' } }

    it('take its names as those of variables', async () => {
      for (const name of ['shop.env', '.env', '.env.production'])
        expect(await read(name, text, { defaults })).to.deep.equal(expected)
      expect(await read('a.env', text, { defaults: { 'a.env': defaults } }, true)).to.deep.equal({ 'a.env': expected })
      const schema = z.strictObject({ dryRun: z.coerce.boolean() })
      expect(await read('.env', 'DRY_RUN=false\n', { schema })).to.deep.equal({ dryRun: false })
    })

    it('take the prefix or the table of env, below the variables themselves', async () => {
      const prefixed = text.replace(/^(?=\w)/gm, 'SHOP_')
      const variables = { SHOP_BASE_URL: 'own' }
      const found = await read('.env', prefixed, { defaults, env: 'SHOP', variables })
      expect(found).to.deep.equal({ ...expected, base_url: 'own' })
      const table = { defaults, env: { 'tls.port': 'HTTPS_PORT' }, variables: {} }
      expect(await read('.env', 'HTTPS_PORT=1\n', table)).to.deep.equal({ ...defaults, tls: { port: 1 } })
    })

    it('keep a name that is a setting or matches none, and the default of an empty one', async () => {
      const both = { port: 1, PORT: 2 }
      expect(await read('.env', 'PORT=3\n', { defaults: both })).to.deep.equal({ port: 1, PORT: 3 })
      expect(await read('.env', 'ANY_NAME=3\n', {})).to.deep.equal({ ANY_NAME: '3' })
      expect(await read('.env', 'DRY_RUN=\n', { defaults })).to.deep.equal(defaults)
      expect(await read('a.json', '{"DRY_RUN":true}', { defaults })).to.deep.equal(defaults)
    })
  })

  describe('in YAML', () => {
    const defaults = { tls: { port: 443, host: 'a' }, hosts: ['a'], retries: 2, proxy: null }
    const port = z.number().default(443)

    it('keep the defaults of a key whose content is commented out', async () => {
      for (const text of [
        'tls:\n  # port: 1\n',
        'tls:\n#  port: 1\nretries: 2\n',
        'tls: # later\n',
        'hosts:\n  # - b\n',
        'retries: # 5\n',
        'proxy:\n  # host: b\n',
      ])
        expect(await read('a.yaml', text, { defaults }), text).to.deep.equal(defaults)
    })

    it('keep those of a schema too', async () => {
      const rows: [z.ZodType, unknown][] = [
        [z.object({ port }), { port: 443 }],
        [z.object({ port: z.number() }).default({ port: 80 }), { port: 80 }],
        [z.object({ port: z.number() }).optional(), undefined],
      ]
      for (const [tls, expected] of rows)
        for (const text of ['tls:\n  # port: 1\n', 'tls:\n'])
          expect(await read('a.yml', text, { schema: z.object({ tls }) }), text).to.deep.equal(
            expected ? { tls: expected } : {},
          )
      const coerced = z.object({ limit: z.coerce.number().default(9) })
      expect(await read('a.yml', 'limit:\n', { schema: coerced })).to.deep.equal({ limit: 9 })
    })

    it('take a commented section for null, if they accept that', async () => {
      const options = { schema: z.object({ tls: z.object({ port }).nullable() }), defaults: { tls: { port: 1 } } }
      expect(await read('a.yaml', 'tls:\n  # port: 2\n', options)).to.deep.equal({ tls: null })
      expect(await read('a.yaml', 'tls: null\n  # port: 2\n', options)).to.deep.equal({ tls: null })
      expect(await read('a.json', '{"tls":null}', { defaults })).to.equal('INVALID_DATA')
    })

    it('keep the defaults for the {} that 0.12 has stored of such a section', async () => {
      expect(await read('a.yaml', 'tls: {}\nproxy: {}\nhosts: {}\n', { defaults })).to.deep.equal(defaults)
    })

    it('let a variable set one key of an empty section', async () => {
      const found = await read('a.yaml', 'tls:\n', { defaults, env: 'APP', variables: { APP_TLS__PORT: '1' } })
      expect(found).to.deep.equal({ ...defaults, tls: { port: 1, host: 'a' } })
    })
  })
})
