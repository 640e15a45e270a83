/** Settings whose values come from the files that `*_FILE` variables name. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import * as v from 'valibot'
import { z } from 'zod'
import { type StartedClient, settings, start } from '../../../lib/index.ts'
import { Heard, refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a variable that ends in _FILE', () => {
  let folder: string
  let secret: string
  let logger: Heard
  let zk: StartedClient

  const open = (options: object, variables: Record<string, string>) =>
    settings<object>(zk, '/app', { defaults: {}, env: 'APP', variables, ...options })
  const read = async (options: object, variables: Record<string, string>) => (await open(options, variables)).value
  const warnings = () => logger.lines.filter(line => line.startsWith('warn') && !line.includes('"health"'))
  beforeEach(async () => {
    folder = testFolder()
    secret = join(folder, 'secret')
    writeFileSync(secret, '\uFEFF12345\r\n')
    logger = new Heard()
    zk = await start({ env: {}, logger })
  })
  afterEach(async () => {
    await zk.close()
  })

  it('sets the setting that the defaults or the schema have, by prefix or by table', async () => {
    const variables = { APP_DB__API_KEY_FILE: secret }
    for (const options of [
      { defaults: { db: { apiKey: '' } } },
      { schema: z.strictObject({ db: z.strictObject({ apiKey: z.string() }) }) },
      { schema: v.object({ db: v.object({ apiKey: v.string() }) }) },
      { defaults: { db: { apiKey: '' } }, env: { 'db.apiKey': 'APP_DB__API_KEY' } },
    ])
      expect(await read(options, variables)).to.deep.equal({ db: { apiKey: '12345' } })
    expect(warnings()).to.deep.equal([])
  })

  it('overrides the tree, is read once, and is hidden', async () => {
    const app = await open({ defaults: { password: '', port: 1 } }, { APP_PASSWORD_FILE: secret })
    rmSync(secret)
    await zk.create('/app', { password: 'tree', port: 2 })
    expect(app.value).to.deep.equal({ password: '12345', port: 2 })
    const shown = { name: 'password', value: '[secret]', from: 'environment', at: 'APP_PASSWORD_FILE' }
    expect(app.explain()[0]).to.deep.equal(shown)
  })

  it('gives the text of its file or a refusal, in any encoding', async () => {
    for (const password of ['grün', 'пароль', '5 €']) {
      const utf16 = ['', '\ufeff'].map(mark => Buffer.from(`${mark}${password}\r\n`, 'utf16le'))
      const utf32 = Buffer.from(Uint32Array.from(`\ufeff${password}`, sign => sign.codePointAt(0)!).buffer)
      const bigEndian = utf16.map(bytes => Buffer.from(bytes).swap16())
      for (const bytes of [Buffer.from(password), ...utf16, ...bigEndian, utf32, Buffer.from('grün', 'latin1')]) {
        writeFileSync(secret, bytes)
        const found = await read({ defaults: { password: '' } }, { APP_PASSWORD_FILE: secret }).then(
          value => Object.values(value)[0],
          error => (/APP_PASSWORD_FILE has bytes that are not UTF-8/.test(error.message) ? 'refused' : error),
        )
        expect(found, bytes.toString('hex')).to.be.oneOf([password, 'refused'])
        if (bytes.toString() === password) expect(found).to.equal(password)
      }
    }
  })

  it('is refused from an env file in Windows-1252, of which start() only warns', async () => {
    const { message } = await refused(
      open({ defaults: { password: '' } }, { APP_PASSWORD: 'gr\ufffdn' }),
      'BAD_ARGUMENTS',
    )
    expect(message).to.include('APP_PASSWORD has bytes that are not UTF-8')
    await zk.close()
    writeFileSync(secret, 'ada:grün-und-blau-und-rot', 'latin1')
    zk = await start({ env: { VIVARIUM_SASL_FILE: secret }, logger })
    expect(logger.has('VIVARIUM_SASL_FILE', 'not UTF-8')).to.equal(true)
  })

  it('is hidden in an error', async () => {
    const schema = v.object({ password: v.literal('other') })
    const { message } = await refused(open({ schema }, { APP_PASSWORD_FILE: secret }), 'INVALID_DATA')
    expect(message).to.include('APP_PASSWORD_FILE').and.not.include('1234')
  })

  it('stays the path for a setting whose own name ends in File', async () => {
    const variables = { APP_LOG_FILE: secret }
    const both = { log: 'info', logFile: secret }
    expect(await read({ defaults: { log: 'info', logFile: '' } }, variables)).to.deep.equal(both)
    const schema = z.object({ log: z.string().default('info'), logFile: z.string().optional() })
    expect(await read({ schema }, variables)).to.deep.equal(both)
    const env = { log: 'APP_LOG', logFile: 'APP_LOG_FILE' }
    expect(await read({ schema, env }, variables)).to.deep.equal(both)
    expect(await read({ schema: z.record(z.string(), z.string()) }, variables)).to.deep.equal({ logFile: secret })
    expect(warnings()).to.deep.equal([])
  })

  it('sets a value that is no text only if it is named as a secret', async () => {
    const [defaults, variables] = [
      { pin: 0, log: { key: '' } },
      { APP_PIN_FILE: secret, APP_LOG_FILE: secret },
    ]
    expect(await read({ defaults }, variables)).to.deep.equal(defaults)
    expect(await read({ defaults, secrets: ['pin', 'log.key'] }, variables)).to.deep.equal({ ...defaults, pin: 12345 })
  })

  it('is refused if its file is missing or empty, or if the plain variable is set', async () => {
    const why = async (variables: Record<string, string>) =>
      (await refused(open({ defaults: { password: 'default' } }, variables), 'BAD_ARGUMENTS')).message
    expect(await why({ APP_PASSWORD_FILE: join(folder, 'missing') })).to.include('cannot be read (ENOENT)')
    expect(await why({ APP_PASSWORD_FILE: secret, APP_PASSWORD: 'a' })).to.include('are both set. Unset one')
    writeFileSync(secret, '\n')
    expect(await why({ APP_PASSWORD_FILE: secret })).to.include('APP_PASSWORD_FILE names an empty file')
  })
})
