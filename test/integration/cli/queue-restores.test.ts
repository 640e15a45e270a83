/** K21: `vivarium import`, `vivarium undo` and `restoreAt` beside the items that a queue has got since. */
import { join } from 'node:path'
import { expect } from 'chai'
import { type Client, text } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { upTo } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('K21: an import or undo of a queue', function () {
  this.timeout(60_000)
  const file = join(testFolder(), 'queue.jsonl')
  let zk: Client<string>
  let env: NodeJS.ProcessEnv
  let queue: Queue<string>
  const run = (...words: string[]) => vivarium(words, { env })
  const save = async () => expect((await run('export', '/q', file, '--force')).code).to.equal(0)
  const restore = (...words: string[]) => run('import', file, '--yes', ...words)
  const values = async () => (await queue.items()).map(({ value }) => value)

  beforeEach(async () => {
    const peers = await openPeers(1, { clientPort: { host: '127.0.0.1', port: 0 }, historyKept: {} })
    env = { VIVARIUM_SERVER: serversOf(peers) }
    zk = await peers[0]!.client({ codec: text, sessionTimeoutMs: 40_000 })
    queue = new Queue(zk, '/q')
  })
  afterEach(cleanUp)

  for (const flags of [['--missing'], [], ['--overwrite']])
    it(`leaves out each znode of an item whose key has another one, with the flags [${flags}]`, async () => {
      await queue.put('dead', { key: 'a' })
      await (await queue.take()).fail('no')
      await queue.put('delayed', { key: 'b' })
      await (await queue.take()).retry({ delay: 600_000 })
      await queue.put('lost', { key: 'c' })
      const ids = await zk.getChildren('/q/entries')
      await save()
      await Promise.all([queue.purge(), queue.discardAll()])
      for (const key of ['a', 'b']) await queue.put(`new ${key}`, { key })
      const { code, stderr } = await restore(...flags)
      expect([code, await values()], stderr).to.deep.equal([0, ['lost', 'new a', 'new b']])
      expect(ids.map(id => stderr.includes(`/q/entries/${id} is left out`))).to.deep.equal([true, true, false])
      for (const folder of ['taken', 'dead', 'delayed', 'returned'])
        expect(await zk.getChildren(`/q/${folder}`), folder).to.deep.equal([])
    })

  it('replaces the item of a key with --prune, unless that is running', async () => {
    await queue.put('old', { key: 'a' })
    await save()
    for (const isRunning of [false, true]) {
      await queue.purge()
      await queue.put('new', { key: 'a' })
      const item = isRunning ? await queue.take() : undefined
      expect([(await restore('--prune')).code, await values()]).to.deep.equal([0, [isRunning ? 'new' : 'old']])
      expect(await queue.status('a')).to.equal(item ? 'running' : 'waiting')
    }
  })

  for (const key of [undefined, 'a'])
    it(`leaves out the former delay of an item ${key ? 'with' : 'without'} a key`, async () => {
      await queue.put('a', { key, delay: 1 })
      await save()
      const [former] = await zk.getChildren('/q/delayed')
      await (await queue.take()).retry({ delay: 600_000 })
      const [before] = await queue.items()
      const { code, stderr } = await restore('--overwrite')
      expect([code, stderr.includes(`/q/delayed/${former} is left out`)], stderr).to.deep.equal([0, true])
      const [ended] = (await zk.history(`/q/delayed/${former}`)).map(({ zxid }) => zxid)
      const undone = await run('undo', '/q', `${ended}`, '--force')
      expect([undone.code, undone.stderr.includes(`/q/delayed/${former} is left out`)]).to.deep.equal([3, true])
      expect([await queue.items(), (await zk.getChildren('/q/delayed')).length]).to.deep.equal([[before], 1])
    })

  it('gives each item to a running worker whole', async () => {
    await Promise.all(upTo(300).map(n => queue.put(`${n}`, { key: `${n}`, delay: n % 2 })))
    await save()
    await queue.purge()
    const [runs, stop] = [new Set<unknown>(), new AbortController()]
    const handle = ({ value }: { value: unknown }) => runs.add(value).size === 300 && stop.abort()
    const working = queue.work(handle, { signal: stop.signal, concurrency: 8, timeout: 20_000 })
    await restore('--missing')
    await working
  })

  it('takes back a purge for the keys that have no item, and names the others', async () => {
    for (const key of ['a', 'b']) await queue.put(`old ${key}`, { key })
    const path = `/q/entries/${(await queue.items())[0]!.id}`
    await queue.purge()
    const [{ zxid }] = (await zk.history(path)) as [{ zxid: bigint }] & unknown[]
    await queue.put('new a', { key: 'a' })
    expect((await refused(zk.restoreAt(path, zxid - 1n), 'NODE_EXISTS')).path).to.equal(path)
    const { code, stderr } = await run('undo', '/q', `${zxid}`)
    expect([code, stderr.includes(`${path} is left out`)], stderr).to.deep.equal([0, true])
    expect(await values()).to.deep.equal(['old b', 'new a'])
    await zk.restoreAt('/q', zxid - 1n, { recursive: true })
    expect(await values()).to.deep.equal(['old a', 'old b'])
  })
})
