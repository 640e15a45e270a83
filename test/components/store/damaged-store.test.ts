/** What the commands and the log say of a store that is damaged, or gets a new secret. */
import { randomBytes } from 'node:crypto'
import { readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { durable, Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const [OLD, NEW] = ['the old secret of this test', 'the new secret of this test']

describe('the store of a fleet that has stopped', function () {
  this.timeout(60_000)
  let store: string
  const newStore = () => pathToFileURL(join(testFolder(), 'store')).href
  const open = (options = {}) => {
    const transport = tcp({ host: '127.0.0.1', port: 0, secret: OLD })
    return Peer.open({ store, bootstrap: 'single', dataDir: ':memory:', transport, ...options })
  }
  const names = () => readdirSync(fileURLToPath(store)).sort()
  const lastPart = () => names().findLast(name => name.startsWith('backup-'))!
  const pathOf = (name: string) => join(fileURLToPath(store), name)
  const cut = (name: string) => truncateSync(join(pathOf(name), readdirSync(pathOf(name))[0]!), 100)
  const run = (words: string[], secret = OLD) =>
    vivarium(words, { env: { VIVARIUM_SECRET: secret }, stdin: names().join('\n') })

  beforeEach(async () => {
    store = newStore()
    await using peer = await open()
    const zk = await peer.client()
    for (const [path, bytes] of [
      ['/base', 100_000],
      ['/changes', 10_000],
    ] as const) {
      await zk.create(path, randomBytes(bytes))
      await durable(zk)
    }
  })

  it('makes `vivarium store` exit with 65 for a truncated part, and for a missing index', async () => {
    cut(lastPart())
    expect((await run(['store', store])).code).to.equal(65)
    rmSync(pathOf('backup.object'), { recursive: true })
    expect((await run(['store', store])).code).to.equal(65)
  })

  it('gives its data to a new fleet without the index and the last base', async () => {
    for (const name of ['backup.object', lastPart()]) cut(name)
    expect((await refused(open(), 'STORE_DAMAGED')).message).to.include('--salvage')
    const [file, [port]] = [join(testFolder(), 'saved'), await freePorts(1)]
    const saved = await run(['backup', file, '--store', store, '--salvage', '-'])
    expect(saved.code, saved.stderr).to.equal(0)
    await using peer = await open({ store: newStore(), clientPort: { host: '127.0.0.1', port } })
    const imported = await run(['import', file, '--server', `127.0.0.1:${port}`, '--overwrite', '--yes'])
    expect(imported.code, imported.stderr).to.equal(0)
    expect(await (await peer.client()).getChildren('/')).to.include.members(['base', 'changes'])
  })

  it('opens with a new secret alone once the leader has logged that', async () => {
    const lines: string[] = []
    const log = (line: string) => void lines.push(line)
    await using _ = await open({ storeSecret: [OLD, NEW], logger: { debug: log, info: log, warn: log, error: log } })
    await until('it is logged', () => lines.includes('the store is encrypted for the current secrets'))
    expect((await run(['store', store], NEW)).code).to.equal(0)
  })

  it('has no backup before 30 February', async () => {
    expect((await run(['backup', '-', '--store', store, '--before', '2026-02-30T10:00Z'])).code).to.equal(64)
  })
})
