/** A sync or a command that is repeated after a timeout finds its change made, and still waits for the store (A20). */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { json, Peer, syncFolder } from '../../../lib/index.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { serversOf } from '../../support/peers/admin-site.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a write that finds nothing to do', () => {
  let isDown = false
  let peer: Peer

  beforeEach(async () => {
    const real = new MemoryStore().open()
    const store: Store = {
      ...real,
      write: (...given) => (isDown ? Promise.reject(new Error('down')) : real.write(...given)),
    }
    const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this test' })
    const clientPort = { host: '127.0.0.1', port: 0 }
    peer = await Peer.open({ store, transport, clientPort, dataDir: ':memory:', bootstrap: 'single' })
  })

  afterEach(() => {
    isDown = false
    return peer.close()
  })

  it('A20: waits in syncFolder, but only for its own subtree', async () => {
    const [zk, folder] = [await peer.client(), testFolder()]
    const sync = (path: string, timeout?: number) => syncFolder(zk, folder, path, { once: true, timeout })
    writeFileSync(join(folder, 'a.json'), '1')
    for (const path of ['/stored', '/config']) await sync(path)
    isDown = true
    await (await peer.client({ durable: false, codec: json })).create('/unrelated')
    await sync('/stored')
    writeFileSync(join(folder, 'a.json'), '2')
    for (const _ of [1, 2]) await assert.rejects(sync('/config', 300), { message: /wait for the store/ })
    isDown = false
    assert.deepEqual((await sync('/config')).changes, [])
  })

  it('A20: waits in a command', async () => {
    const zk = await peer.client({ durable: false, codec: json })
    const run = (...words: string[]) => vivarium([...words, '--server', serversOf([peer])])
    await zk.create('/config', { a: 1 })
    isDown = true
    await zk.set('/config', { a: 2 })
    const ended = await run('settings', 'set', '/config', 'a=2', '--force', '--timeout', '1000')
    assert.match(ended.stderr, /the store has not confirmed/)
    assert.equal(ended.code, 76)
    isDown = false
    assert.equal((await run('settings', 'set', '/config', 'a=2', '--force')).code, 0)
  })
})
