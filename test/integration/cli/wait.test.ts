/** `--wait` and `vivarium settings`, with instances in the peer's process and at its client port. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { z } from 'zod'
import { type Client, connect, json, type Peer, settings } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, later, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('W16: a change with --wait', function () {
  this.timeout(60_000)
  let peer: Peer
  let gateway: Client<unknown>
  let orders: Client<unknown>
  let warnings: string[]

  const run = (...words: string[]) => vivarium(words, { env: { VIVARIUM_SERVER: serversOf([peer]) } })
  const set = (path: string, value: unknown) => run('set', path, JSON.stringify(value), '--upsert', '-p', '--wait')
  async function ends(command: ReturnType<typeof run>, code: number, pattern = /applied/): Promise<string> {
    const ended = await command
    const output = ended.lines.join('\n')
    expect(ended.code, output).to.equal(code)
    expect(output).to.match(pattern)
    return output
  }

  beforeEach(async () => {
    warnings = []
    const logger = loggerWith({ warn: (...line) => void warnings.push(JSON.stringify(line)) })
    peer = (await openPeers(1, { clientPort: { port: 0, host: '127.0.0.1' }, logger }))[0]!
    gateway = await peer.client({ codec: json, service: 'gateway' })
    orders = await connect(serversOf([peer]), { codec: json, service: 'orders', logger: loggerWith() })
    later(() => orders.close())
  })
  afterEach(cleanUp)

  it('names the service that refuses, which health and metrics show until the value is gone', async () => {
    const codes = () => peer.health().causes.map(({ code }) => code)
    const zxid = await gateway.sync()
    await settings(gateway, '/config', { defaults: { retries: 2 } })
    const own = await settings(orders, '/config', { defaults: { poolSize: 5 } })
    expect(await orders.sync(), 'following writes nothing').to.equal(zxid)
    await ends(set('/config', { poolSize: 50 }), 0)
    expect(own.value.poolSize).to.equal(50)
    await ends(set('/config', { poolSize: 'many' }), 1, /orders at .* refuses poolSize: must be a number/)
    await ends(run('settings'), 1, /\/config +orders .* 0 +refused/)
    expect([peer.health().ok, codes().includes('setting-refused')]).to.deep.equal([true, true])
    expect(await peer.metrics({ format: 'prometheus' })).to.match(/cause="setting-refused".*} 1/)
    await ends(run('delete', '/config', '--wait'), 0)
    expect([own.value.poolSize, codes().includes('setting-refused')]).to.deep.equal([5, false])
  })

  it('warns of settings whose session has ended, until they are closed', async () => {
    const defaults = { poolSize: 5 }
    const [ended] = await Promise.all([gateway, orders].map(zk => settings(zk, '/config', { defaults })))
    await gateway.addAuth('unknown', 'x').catch(() => undefined)
    const warning = /at .*member 1\)?, settings, flags or mirrors of \/config get no changes/
    const listed = async (path: string) => (await run('settings', path)).lines.join()
    expect(await listed('/config')).to.match(warning)
    expect(await listed('/other')).not.to.include('get no changes')
    expect(warnings.join()).to.include('settings-ended')
    await ended!.close()
    expect(await listed('/config')).not.to.match(warning)
  })

  it('refuses to empty an object, except with --allow-empty and without --wait', async () => {
    await gateway.create('/config', { retries: 3 })
    await ends(run('set', '/config', ''), 64, /Write '{}', or add --allow-empty/)
    await ends(run('set', '/config', '', '--allow-empty', '--wait'), 64, /write '{}'/)
    expect((await gateway.get('/config')).stat.version).to.equal(0)
    await ends(run('set', '/config', '', '--allow-empty'), 0, /^/)
    expect((await gateway.exists('/config'))!.dataLength).to.equal(0)
  })

  const clientPort = { port: 0, host: '127.0.0.1' }
  const withLogin = { clientPort: { ...clientPort, sasl: { users: { ada: 'right' } } }, enforceAuthSchemes: ['sasl'] }
  for (const [name, options, refused, accepted] of [
    ['no login', withLogin, [], ['--sasl=ada:right']],
    ['a wrong password', withLogin, ['--sasl=ada:wrong'], ['--sasl=ada:right']],
    ['a login at a member without users', { clientPort }, ['--sasl=ada:right'], []],
  ] as const)
    it(`does not wait for a client that was refused for ${name}`, async () => {
      peer = (await openPeers(1, { ...options, logger: loggerWith() }))[0]!
      await settings(await peer.client({ codec: json }), '/config', { defaults: { retries: 2 } })
      await ends(run('ls', '/', ...refused), 77, /AUTH/)
      await ends(run('set', '/config', '{"retries":3}', '--upsert', '--wait', ...accepted), 0)
    })

  it('fails if no instance follows the znode', async () => {
    const own = await settings(gateway, '/config/gateway', { defaults: { retries: 2 } })
    await ends(set('/config', { retries: 3 }), 1, /no instance follows \/config/)
    await own.close()
    await ends(set('/config/gateway', { retries: 3 }), 1, /no instance follows/)
  })

  it('fails for a key that no instance uses, which is logged once, and not for one that a schema renames', async () => {
    const schema = z.object({ max: z.number().default(1) }).transform(({ max }) => ({ limit: max }))
    await settings(gateway, '/config', { schema })
    await ends(set('/config', { max: 2, mxa: 3 }), 1, /no instance uses mxa of \/config/)
    await ends(set('/config', { max: 3, mxa: 3 }), 0)
    const logged = warnings.filter(line => line.includes('set nothing'))
    expect(logged.map(line => JSON.parse(line)[1].keys)).to.deep.equal([['mxa']])
  })

  it('tells a misspelt key from a right one among more unused keys than a report has', async () => {
    const others = Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`key${index}`, index]))
    await gateway.create('/config', others)
    await settings(orders, '/config', { defaults: { max: 1 } })
    await ends(set('/config', { ...others, max: 2 }), 0)
    await ends(set('/config', { ...others, mxa: 3 }), 1, /no instance uses mxa/)
  })

  it('fails if a variable or a deeper znode overrides what has changed, also when it is repeated', async () => {
    await settings(orders, '/config', { defaults: { a: 0, b: 0 }, env: 'APP', variables: { APP_A: '1' } })
    await ends(set('/config', { a: 1 }), 0)
    for (const _ of [1, 2]) await ends(set('/config', { a: 2 }), 1, /orders at .* overrides a with APP_A/)
    await ends(set('/config', { a: 2, b: 1 }), 0, /overrides a with APP_A/)
    await ends(set('/config/b', 2), 0)
    await ends(set('/config', { a: 2, b: 3 }), 1, /overrides b with \/config\/b/)
  })

  it('fails if a later change replaces it', async () => {
    const own = await settings(gateway, '/config', { defaults: { retries: 2 } })
    own.invalid$.subscribe(error => error && void gateway.set('/config', { retries: 3 }))
    await ends(set('/config', { retries: 'many' }), 1, /a later change of \/config has replaced this one/)
  })

  it('fails if an instance may not read the znode', async () => {
    await gateway.create('/config', {}, { acl: [{ scheme: 'ip', id: '127.0.0.1', perms: 31 }] })
    await settings(await peer.client({ identities: [] }), '/config', { defaults: { retries: 2 }, wait: false })
    await ends(set('/config', { retries: 3 }), 1, /may not read \/config/)
  })

  it('shows no part of a value that a validator quotes, whether or not it is declared a secret', async () => {
    const quoting = z.string().refine(url => url === '', { error: ({ input }) => `${input}`.slice(8).toUpperCase() })
    const schema = z.object({ url: quoting, key: quoting, size: z.number().max(9, 'at most nine') })
    await settings(orders, '/config', { schema, defaults: { url: '', key: '', size: 1 }, secrets: ['key'] })
    const output = await ends(set('/config', { url: 'db://me:hunter2', key: 'private:hunter3', size: 10 }), 1, /nine/)
    expect(output + JSON.stringify(peer.health())).not.to.match(/hunter/i)
  })

  it('shows no key inside a secret, also if its znode cannot be decoded', async () => {
    const schema = z.object({ tokens: z.record(z.string(), z.string()).default({}) })
    await settings(orders, '/config', { schema, codec: json, secrets: ['tokens'] })
    const command = run('set', '/config/tokens/hunter2', '{', '--upsert', '-p', '--wait')
    await ends(command, 1, /refuses tokens/)
    expect(JSON.stringify(peer.health())).not.to.match(/hunter/)
  })

  it('fails for a broken flag or value of a mirror, and not for the one beside it', async () => {
    const flag = { state: 'ENABLED', variants: { on: true }, defaultVariant: 'on' }
    await new VivariumProvider(orders, '/flags').initialize()
    await gateway.mirror('/flags')
    const output = await ends(run('set', '/flags/a', '{', '--upsert', '-p', '--wait'), 1, /orders at .* refuses a/)
    expect(output).to.match(/gateway at .* refuses a/)
    await ends(set('/flags/b', flag), 0, /refuses a/)
    await ends(set('/flags', { flags: { b: flag } }), 1, /overrides b with \/flags\/b/)
  })

  it('confirms a folder, also below a chroot and without a change', async () => {
    const folder = testFolder()
    await gateway.create('/shop')
    await settings(orders.chroot('/shop'), '/config/orders.json', { defaults: { poolSize: 5 } })
    const sync = (poolSize: unknown, ...words: string[]) => {
      writeFileSync(join(folder, 'orders.json'), JSON.stringify({ poolSize }))
      return run('sync', folder, '/config', '--wait', '--server', `${serversOf([peer])}/shop`, ...words)
    }
    await ends(sync(6), 0)
    for (const _ of [1, 2]) await ends(sync('many'), 1, /orders at .* refuses poolSize/)
    await ends(sync(6, '--dry-run'), 64, /--wait excludes/)
  })

  it('writes nothing if it may not ask the instances', async () => {
    await gateway.create('/config', 1)
    await gateway.setAcl('/', [{ scheme: 'world', id: 'anyone', perms: 1 }])
    await ends(set('/config', 2), 77, /needs every permission on \//)
    expect((await gateway.get('/config')).value).to.equal(1)
  })
})
