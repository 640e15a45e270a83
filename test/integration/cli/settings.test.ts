/** `settings set`, `unset` and `--check`, with instances in the peer's process and at its client port. */
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createConnection, createServer } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { z } from 'zod'
import {
  type Client,
  connect,
  digestOf,
  json,
  type Peer,
  Permission,
  settings,
  text,
  withSchema,
} from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, later, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('W18: a change that the instances check', function () {
  this.timeout(60_000)
  let peer: Peer
  let gateway: Client<string>
  let orders: Client<string>
  let logged: string[]

  async function run(line: string, code = 0, pattern = /applied/): Promise<string> {
    const ended = await vivarium(line.split(' '), { env: { VIVARIUM_SERVER: serversOf([peer]) } })
    const output = ended.lines.join('\n')
    expect(ended.code, output).to.equal(code)
    expect(output).to.match(pattern)
    return output
  }
  const stored = async (path = '/config') => (await gateway.get(path, { fresh: true })).value

  beforeEach(async () => {
    logged = []
    const log = (...line: unknown[]) => void logged.push(JSON.stringify(line))
    const logger = loggerWith({ debug: log, info: log, warn: log, error: log })
    peer = (await openPeers(1, { clientPort: { port: 0, host: '127.0.0.1' }, logger }))[0]!
    gateway = await peer.client({ codec: text, service: 'gateway' })
    orders = await connect(serversOf([peer]), { codec: text, service: 'orders', logger })
    later(() => orders.close())
  })
  afterEach(cleanUp)

  it('prints what the manual shows', async () => {
    await settings(gateway, '/config', { defaults: { tls: { port: 443 } } })
    await settings(orders, '/config', { defaults: { poolSize: 5 } })
    const page = readFileSync(new URL('../../../docs/guide/configuration.md', import.meta.url), 'utf8')
    const examples = [...page.matchAll(/^\$ vivarium (settings .*)\n([^$`]*)\n/gm)]
    const unnamed = (output: string) => output.replace(/ at .*\)/, '')
    expect(examples).to.have.length(2)
    for (const [, line = '', shown = ''] of examples)
      expect(unnamed(await run(line, shown.startsWith('refused') ? 1 : 0, /./))).to.equal(unnamed(shown))
  })

  it('changes only its keys, each by the type of its setting', async () => {
    await gateway.create('/config', '{ "id": 9007199254740993, "tls": {"port":1,"key":"k"} }')
    await settings(gateway, '/config', { defaults: { beta: false, pin: '', both: '', tls: { port: 0, key: '' } } })
    const schema = z.object({
      pool: z.number(),
      hosts: z.array(z.string()),
      both: z.number(),
      max: z.number().nullable(),
    })
    await settings(orders, '/config', { schema: schema.partial() })
    await run('settings set /config pool=20 beta=on pin=1.10 tls={"port":2} hosts=["a=b"] both=7 max=null')
    expect(await stored()).to.equal(
      '{ "id": 9007199254740993, "tls": {"port":2,"key":"k"}, ' +
        '"pool": 20, "beta": true, "pin": "1.10", "hosts": ["a=b"], "both": "7", "max": null }',
    )
    await run('settings set /config hosts.0=x', 64, /as a whole/)
    await run('settings unset /config tls.port pool beta pin hosts both max')
    await run('settings unset /config beta', 0, /has no key beta/)
    expect(await stored()).to.equal('{ "id": 9007199254740993, "tls": {"key":"k"} }')
  })

  it('changes a type only with --force, and stores a bare false as a boolean', async () => {
    await gateway.create('/config', '{"free":{"beta":true,"limit":5}}')
    await run('settings set /config free.new=false free.beta=x --force', 0, /free.beta has the type boolean.*string/)
    const own = await settings(orders, '/config', { defaults: { free: {} } })
    await run('settings set /config free.beta=false free.limit=unlimited', 1, /beta has the type string.*limit has/s)
    await run('settings set /config free.beta=false free.limit=unlimited --force')
    expect(own.value.free).to.deep.equal({ beta: false, limit: 'unlimited', new: false })
    expect(await run('settings set /config free.beta=on')).not.to.include('has the type')
  })

  it('refuses a word that a coercion would turn into a number', async () => {
    const limit = z.coerce.number().default(100)
    await settings(orders, '/config', { schema: z.object({ a: limit, b: limit }) })
    await run('settings set /config a=off b=null --force', 1, /refuses a.*refuses b/s)
    expect(await run('settings set /config a=0 b=1')).not.to.include('has the type')
  })

  it('does not call null a change of type', async () => {
    await gateway.create('/config', '{"most":1}')
    const most = z.nullable(z.number()).transform(count => count ?? 'unlimited')
    await settings(orders, '/config', { schema: z.object({ most }) })
    expect(await run('settings set /config most=null')).not.to.include('has the type')
    expect(await stored()).to.equal('{"most":null}')
  })

  it('stores false as a text that a coercion reads too, if another service needs text', async () => {
    const own = await settings(orders, '/config', { schema: z.object({ pay: z.coerce.boolean().default(true) }) })
    const other = await settings(gateway, '/config', { defaults: { pay: '' } })
    await run('settings set /config pay=false')
    expect([own.value.pay, other.value.pay]).to.deep.equal([false, 'false'])
  })

  it('stores an empty value only with --force', async () => {
    const own = await settings(orders, '/config', { defaults: { prefix: 'a' } })
    await run('settings set /config prefix=', 64, /is empty/)
    await run('settings set /config prefix= --force')
    expect(own.value.prefix).to.equal('')
  })

  it('replaces and removes a name of an .env file by its setting', async () => {
    await gateway.create('/shop.env', '{"DRY_RUN":"true","TLS__PORT":"1"}')
    const own = await settings(orders, '/shop.env', { defaults: { dryRun: false, tls: { port: 443 } } })
    await run('settings set /shop.env dryRun=false')
    await run('settings unset /shop.env tls.port')
    expect(own.value).to.deep.equal({ dryRun: false, tls: { port: 443 } })
    expect(await stored('/shop.env')).to.equal('{"dryRun":false}')
  })

  it('gets the values that each service uses, without secrets and the texts of variables', async () => {
    await gateway.create('/config', '{"retries":5,"password":"hunter2"}')
    const defaults = { retries: 2, password: '', url: '', tls: { port: 443 } }
    const variables = { APP_RETRIES: '7', APP_URL: 'postgres://ada:sesame@db' }
    await settings(gateway, '/config', { defaults, secrets: ['password'], env: 'APP', variables })
    const schema = z
      .object({ retries: z.number(), password: z.string(), hosts: z.set(z.string()).default(new Set(['a'])) })
      .transform(all => ({ ...all, dsn: `ada:${all.password}` }))
    await settings(orders, '/config', { schema, secrets: ['password'] })
    const output = await run('settings get /config', 0, /./)
    expect(
      output
        .replace(/ at .*/g, '')
        .replace(/ +/g, ' ')
        .split('\n'),
    ).to.deep.equal([
      '/config of gateway',
      ' retries 7 APP_RETRIES',
      ' password [secret] /config',
      ' url [hidden] APP_URL',
      ' tls.port 443 default',
      '/config of orders',
      ' retries 5 /config',
      ' password [secret] /config',
      ' hosts ["a"] schema',
      ' dsn [hidden] schema',
    ])
    const { keys } = JSON.parse(await run('settings get /config tls --json', 0, /./))
    expect(keys).to.deep.equal([{ name: 'tls.port', type: 'number', from: 'default', value: '443' }])
    await run('settings get /config missing', 1, /no instance has settings at \/config with missing/)
    await run('settings get /other', 1, /no instance has settings at \/other/)
  })

  it('shows no default that has the text of a variable', async () => {
    const { PATH } = process.env
    await settings(gateway, '/config', { defaults: { dsn: `db://${PATH}@host`, all: [PATH], host: 'db' } })
    expect(await run('settings get /config', 0, /dsn +\[hidden].*all +\[hidden].*host +"db"/s)).not.to.include(PATH)
  })

  it('gives a new znode the ACL of its nearest ancestor', async () => {
    const acl = [{ perms: Permission.ALL, scheme: 'ip', id: '127.0.0.1' }]
    await orders.create('/private', undefined, { acl })
    await run('settings set /private/app/config password=hunter2 --force', 0, /./)
    for (const path of ['/private/app', '/private/app/config'])
      expect((await orders.getAcl(path)).acl).to.deep.equal(acl)
  })

  it('writes no refused value, and shows it to no subscriber or log', async () => {
    const schema = z.object({ pin: z.string().refine(pin => pin.length < 5, { error: ({ input }) => `not ${input}` }) })
    await gateway.create('/config', '{"pin":"1"}')
    const seen: unknown[] = []
    for (const zk of [gateway, orders]) {
      const own = await settings(zk, '/config', { schema })
      own.value$.subscribe(each => seen.push(each))
      own.invalid$.subscribe(each => seen.push(each))
      zk.events$('/', { recursive: true }).subscribe(each => seen.push(each))
      const whole = await zk.mirror('/')
      whole.snapshot$.subscribe(each => seen.push(each))
    }
    seen.length = 0
    const refused = /^refused: \w+ at .* and \w+ at .* refuse pin: does not fit the schema\nnothing was written$/
    await run('settings set /config pin=hunter2 --force', 1, refused)
    await run('set /config {"pin":"hunter2"} --check', 1, refused)
    await run('settings unset /config pin', 1, /refuses? pin/)
    await run('settings set /config pin=hunt --dry-run', 0, /no instance refuses the change \(2 asked\)/)
    expect([await stored(), seen]).to.deep.equal(['{"pin":"1"}', []])
    expect(logged.join()).not.to.match(/hunt|vivarium-peer|not valid/)
  })

  it('needs --force for a path or a key that has no effect', async () => {
    await run('settings set /app/config pool=1', 1, /no instance follows \/app\/config\n.*--force/)
    await run('settings set /app/config pool=1 __proto__.a=1 --force', 0, /no instance follows/)
    expect(await stored('/app/config')).to.equal('{"pool":"1","__proto__":{"a":"1"}}')
    await settings(orders, '/config', { defaults: { poolSize: 1, port: 1 }, env: 'A', variables: { A_PORT: '2' } })
    const mistyped = /overrides port with A_PORT.*no instance uses poolsize.*uses port.*Did you mean poolSize\?/s
    await run('settings set /config poolsize=2 port=x', 1, mistyped)
    await run('settings unset /config prot', 1, /Did you mean port\?/)
    await gateway.mirror('/config')
    await run('settings set /config prot=1 --dry-run', 0, /only a mirror gets it/)
    expect(await gateway.exists('/config')).to.equal(undefined)
  })

  it('changes a key in the znode that gives it its value', async () => {
    await gateway.create('/config', '\ufeff{\r\n  "host": "a"\r\n}\r\n')
    await gateway.create('/config/host', 'b')
    await gateway.create('/config/db.yaml', '{"pool":1}')
    const own = await settings(gateway, '/config', { defaults: { host: '' } })
    await settings(orders, '/config/db.yaml', { defaults: { pool: 0 } })
    await run('settings set /config host=c db.yaml.pool=2')
    expect([await stored('/config/host'), await stored('/config/db.yaml')]).to.deep.equal(['c', '{"pool":2}'])
    await run('settings set /config/host a=1', 65, /has no JSON object/)
    await run('settings unset /config host')
    expect(own.value.host).to.equal('')
  })

  for (const [name, change] of Object.entries({
    changed: () => gateway.set('/config', '{"pool":3}'),
    recreated: () => Promise.all([gateway.delete('/config'), gateway.create('/config', '{"pool":3}')]),
  }))
    for (const line of ['settings set /config pool=2', 'set /config {"pool":2} --check'])
      it(`keeps a znode that is ${name} during the check of ${line}`, async () => {
        await gateway.create('/config', '{"pool":1}')
        await settings(orders, '/config', { schema: z.object({ pool: z.number().refine(n => n !== 2 || !!change()) }) })
        await run(line, 4, /another client has changed/)
        expect(await stored()).to.equal('{"pool":3}')
      })

  it('writes nothing after an instance has left with its first question unanswered', async () => {
    // Only the second question has data to decode.
    const decode = (bytes: Uint8Array) => {
      void orders.close()
      return json.decode(bytes)
    }
    await settings(gateway, '/config', { defaults: { pool: 1 }, codec: { ...json, decode } })
    const consumer = { kind: 'settings', path: '/config', release: '0.6.0', findings: [] }
    const report = btoa(JSON.stringify({ number: 1, total: 1, id: 1, consumer, answers: true }))
    await orders.get(`/zookeeper/vivarium-peer/consumer/${report.replaceAll('/', '_')}`)
    await run('settings set /config pool=2 --wait-timeout 300', 1, /did not answer/)
  })

  it('checks the files of a sync together, with flags and mirrors', async () => {
    const folder = testFolder()
    const provider = new VivariumProvider(gateway, '/config/flags.json')
    await provider.initialize()
    await orders.mirror('/config/a.yaml', { codec: withSchema(json, z.object({ pool: z.number() })) })
    writeFileSync(join(folder, 'a.yaml'), 'pool: many\n')
    writeFileSync(join(folder, 'flags.json'), '{"flags":{"beta":3}}')
    const output = await run(`sync ${folder} /config --once --check`, 1, /gateway at .* refuses beta/)
    expect(output).to.match(/orders at .* refuses a value/)
    expect(await gateway.exists('/config')).to.equal(undefined)
    writeFileSync(join(folder, 'a.yaml'), 'pool: 2\n')
    writeFileSync(join(folder, 'flags.json'), '{"flags":{}}')
    await run(`sync ${folder} /config --wait --check`)
    expect(logged.join()).not.to.match(/not valid|last valid/)
  })

  async function proxy(edit: (request: string) => string, accepts = () => true): Promise<string> {
    const server = createServer(client => {
      if (!accepts()) return void client.destroy()
      const upstream = createConnection(peer.clientPort!.port!, '127.0.0.1')
      client.on('data', bytes => upstream.write(edit(bytes.toString('latin1')), 'latin1'))
      client.on('error', () => undefined).on('close', () => upstream.destroy())
      upstream.on('error', () => client.destroy()).pipe(client)
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    later(async () => void server.close())
    return `127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  it('finds the server that can ask, also below a chroot', async () => {
    await gateway.create('/app')
    await settings(orders.chroot('/app'), '/config', { defaults: { pool: 1 } })
    let hasUsedFormer = false
    // Like a member of 0.5, it does not know the path of a check.
    const former = await proxy(request => {
      hasUsedFormer = true
      return request.replace('/check/', '/other/')
    })
    // The first server is a random one, so this one refuses until the command has its session at the other.
    const current = await proxy(String, () => hasUsedFormer)
    const servers = `${current},${former}/app`
    await run(`settings set /config pool=many --force -s ${servers}`, 1, /refuses pool.*\nnothing was written/)
    hasUsedFormer = false
    await run(`settings set /config pool=2 -s ${servers}`)
    await run(`settings set /config pool=3 -s ${former}/app`, 1, /cannot ask/)
    expect(await stored('/app/config')).to.equal('{"pool":2}')
  })

  it('lists an instance from which an ACL hides the path as without access', async () => {
    const acl = [{ perms: Permission.ALL, scheme: 'digest', id: digestOf('alice:secret') }]
    await gateway.create('/config', '{}', { acl })
    await settings(orders, '/config', { defaults: { pool: 1 }, wait: false })
    await run('settings /config', 1, /no access +may not read .*ACL/)
  })

  it('needs --force for a key that no flag has', async () => {
    const flag = '{"state":"ENABLED","variants":{"on":true,"off":false},"defaultVariant":"on"}'
    await gateway.create('/flags', `{"flags":{"g":${flag}}}`)
    await gateway.create('/flags/f', flag)
    await new VivariumProvider(gateway, '/flags').initialize()
    await run('settings set /flags flags.g.stat=x flag=1', 1, /uses flags.g.stat .*uses flag /s)
    await run('settings set /flags/f defaultVarient=off --force', 0, /no instance uses defaultVarient/)
    await run('settings set /flags/f defaultVariant=off')
  })

  it('reads a value whose default has no type', async () => {
    await gateway.create('/config', '{"limits":{"a":5},"tags":{"a":"x"}}')
    await settings(orders, '/config', { defaults: { limits: {}, tags: {}, opt: null, name: '' } })
    await run('settings set /config limits.b=7 tags.b=7 opt=null name=null')
    expect(await stored()).to.equal('{"limits":{"a":5,"b":7},"tags":{"a":"x","b":"7"},"opt":null,"name":"null"}')
  })

  it('refuses a changed list with items unlike its default, and no change beside a stored one', async () => {
    await gateway.create('/config', '{"ports":["a"]}')
    await settings(orders, '/config', { defaults: { ports: [80], pool: 1 } })
    await run('settings set /config ports=["b"] --force', 1, /refuses ports: has items of another type/)
    await run('settings set /config pool=2 --dry-run', 0, /^no instance refuses/)
  })

  it('writes no file beside an invalid one, and names the unused keys of a .env file', async () => {
    const folder = testFolder()
    await settings(orders, '/config/b.env', { defaults: { retries: 1 } })
    writeFileSync(join(folder, 'b.env'), 'RETRYS=2')
    await run(`sync ${folder} /config --once --check`, 1, /no instance uses RETRYS/)
    writeFileSync(join(folder, 'a.yaml'), 'retries: [')
    await run(`sync ${folder} /config --wait --check --force`, 1, /a\.yaml: line.*\n.*until all are valid$/)
    expect(await gateway.exists('/config')).to.equal(undefined)
    await run(`sync ${folder} /config --once`, 1, /b\.env created/)
  })

  for (const [cause, content] of Object.entries({
    'UTF-16': Buffer.from('\ufeff{}', 'utf16le'),
    'For YAML': 'pool: 2',
    'cannot hold this number exactly': '{"pool":9007199254740993}',
    'Write nested objects': '{"tls.port":2}',
  }))
    it(`names the cause: ${cause}`, async () => {
      const file = join(testFolder(), 'a.yaml')
      writeFileSync(file, content)
      await settings(orders, '/config', { defaults: { pool: 1, tls: { port: 1 } } })
      await run(`set /config --upsert --check --file ${file}`, 1, new RegExp(cause))
    })

  it('W25: drops no default of the schema, unless it replaces the object', async () => {
    const tls = z.object({ port: z.number(), verify: z.boolean().optional() }).default({ port: 443, verify: true })
    const own = await settings(orders, '/config', { schema: z.object({ tls }) })
    const drop = "refuses tls: a part of it would drop the schema's default of tls.verify"
    await run('settings set /config tls.port=1 --force', 1, new RegExp(`${drop}\n.*--replace`))
    await run('set /config {"tls":{"port":1}} --upsert --check', 1, new RegExp(`${drop}\n.*--force`))
    await run('settings set /config tls={"port":1} --replace')
    expect(own.value).to.deep.equal({ tls: { port: 1 } })
    await run('settings set /config tls.verify=true')
    await run('settings set /config tls={"port":2} --replace')
    expect(await stored()).to.equal('{"tls":{"port":2}}')
    await run('settings unset /config tls')
    await run('set /config {"tls":{"port":3}} --check --force --wait')
  })

  it('W26: refuses a key that only the output of the schema has, and removes it', async () => {
    const schema = z.object({ seconds: z.number().default(1) }).transform(({ seconds }) => ({ ms: seconds * 1000 }))
    await settings(orders, '/config', { schema })
    await run('settings set /config ms=5', 1, /no instance uses ms .*The instances read seconds/s)
    await run('set /config {"ms":5} --upsert --wait', 1, /not confirmed: no instance uses ms/)
    await run('settings unset /config ms seconds')
  })

  it('W25: unsets the last key of a section together with the section', async () => {
    const tls = z.object({ verify: z.boolean().default(false) }).default({ verify: true })
    const own = await settings(orders, '/config', { schema: z.object({ tls }) })
    await run('settings set /config tls.verify=false')
    await run('settings unset /config tls.verify')
    expect([own.value, await stored()]).to.deep.equal([{ tls: { verify: true } }, '{}'])
  })

  it('W27: writes nothing after a change since the revision that it has printed', async () => {
    await settings(orders, '/config', { defaults: { pool: 1 } })
    const [, revision] = /, revision (\S+)/.exec(await run('settings get /config', 0, /pool/))!
    await run(`settings set /config pool=2 --revision ${revision}`)
    await run(`settings set /config pool=3 --revision ${revision}`, 4, /have changed since that revision/)
    await run(`settings unset /config pool --revision ${revision}`, 4, /have changed since that revision/)
    expect(await stored()).to.equal('{"pool":2}')
  })

  it('W24: repeats a change whose connection is lost', async () => {
    await gateway.create('/config', '{}')
    await settings(orders, '/config', { defaults: { pool: 1 } })
    let losses = 0
    // The server closes a connection whose frame has a negative length.
    const server = await proxy(request =>
      request.includes('{"pool":2}') && losses++ === 0 ? '\xff'.repeat(4) : request,
    )
    await run(`settings set /config pool=2 -s ${server}`)
    expect([await stored(), losses]).to.deep.equal(['{"pool":2}', 2])
  })

  it('refuses wrong arguments without repeating a value', async () => {
    for (const words of ['set /a hunter2', 'set /a a..b=1', 'set /a a=1 a.b=2', 'unset /a a=hunter2', 'set /a', 'set'])
      expect(await run(`settings ${words}`, 64, /./)).not.to.include('hunter2')
    await run('set /a 1 --force', 64, /needs --check/)
  })
})
