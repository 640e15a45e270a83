/** Mistakes with which no new fleet begins, and with which one that exists goes on. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { Peer, start } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard, refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const [GOOD, PLACEHOLDER] = ['the secret of this test', '$SECRET_OF_THE_SHOP']
const newStore = () => pathToFileURL(join(testFolder(), 'store')).href
const member = (env: Record<string, string>) =>
  start({ env: { VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_THREAD: '0', ...env }, wait: true, logger: new Heard() })
const refusalOf = async (opening: Promise<unknown>) => (await refused(opening, 'BAD_OPTIONS')).message

describe('a new fleet', () => {
  it('is refused with a secret that others can guess, in the variable or in its file', async () => {
    const VIVARIUM_SECRET_FILE = join(testFolder(), 'secret')
    writeFileSync(VIVARIUM_SECRET_FILE, `${PLACEHOLDER}\n`)
    for (const [env, why] of [
      [{ VIVARIUM_SECRET: '/run/secrets/no-such-file' }, 'is the name of a file'],
      [{ VIVARIUM_SECRET: 'a'.repeat(16), VIVARIUM_THREAD: '1' }, 'repeats a few characters'],
      [{ VIVARIUM_SECRET_FILE }, 'is a placeholder'],
    ] as const)
      expect(await refusalOf(member({ VIVARIUM_STORE: newStore(), ...env })))
        .to.include(why)
        .and.include('openssl rand')
  })

  it('is refused with such a secret also without a store, and with a fixed list', async () => {
    const [port] = await freePorts(1)
    const seeds = { VIVARIUM_JOIN: `127.0.0.1:${port}`, VIVARIUM_VOTERS: '1', VIVARIUM_DATA_DIR: ':memory:' }
    expect(await refusalOf(member({ ...seeds, VIVARIUM_SECRET: PLACEHOLDER }))).to.include('is a placeholder')
    const fixed = { id: 1, members: { 1: `tcp://127.0.0.1:${port}` }, dataDir: testFolder() }
    const open = (secret: string) => Peer.open({ ...fixed, transport: tcp({ port: port!, secret }) })
    expect(await refusalOf(open(PLACEHOLDER))).to.include('is a placeholder')
    for (const secret of [GOOD, PLACEHOLDER]) await (await open(secret)).close()
  })

  it('begins from seeds and an empty store on one host, where each instance sees that the others run', async function () {
    this.timeout(60_000)
    const ports = await freePorts(3)
    const seeds = { VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(), VIVARIUM_DATA_DIR: ':memory:' }
    const env = { ...seeds, VIVARIUM_STORE: newStore(), VIVARIUM_SECRET: GOOD }
    const all = await Promise.all(ports.map(port => member({ ...env, VIVARIUM_PEER_PORT: `${port}` })))
    await all[0]!.create('/a').finally(() => Promise.all(all.map(zk => zk.close())))
  })

  it('is refused with such a storeSecret', async () => {
    const options = { store: newStore(), bootstrap: 'single', dataDir: ':memory:', storeSecret: PLACEHOLDER } as const
    expect(await refusalOf(Peer.open({ ...options, transport: tcp({ port: 0 }) }))).to.include('storeSecret is a')
  })

  it('is refused with a stray character in the URL of its store', async () => {
    const VIVARIUM_STORE = `${newStore()};`
    expect(await refusalOf(member({ VIVARIUM_STORE, VIVARIUM_SECRET: GOOD }))).to.include('has the character ;')
  })

  it('is not what begins in a store that has a fleet', async () => {
    const store = newStore()
    const first = await member({ VIVARIUM_STORE: `${store}%3B`, VIVARIUM_SECRET: GOOD })
    await first.create('/a', 1)
    await first.close()
    await using next = await member({ VIVARIUM_STORE: `${store};`, VIVARIUM_SECRET: `${GOOD}\n${PLACEHOLDER}` })
    expect((await next.get('/a')).value).to.equal(1)
  })
})
