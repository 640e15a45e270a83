import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { Peer, text } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { textOf } from '../../docs/page-list.ts'
import { vivarium } from '../../support/command-line.ts'
import { backedUp } from '../../support/stores/backed-up.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('docs/operating/backup.md', function () {
  this.timeout(60_000)

  it('has the commands that undo a delete which has left both backups', async () => {
    const [folder, secret] = [testFolder(), 'the secret of this page']
    const store = pathToFileURL(join(folder, 'store')).href
    const open = (options = {}) =>
      Peer.open({
        store,
        bootstrap: 'single',
        dataDir: ':memory:',
        transport: tcp({ host: '127.0.0.1', port: 0, secret }),
        ...options,
      })
    writeFileSync(join(folder, 'secret'), secret, { mode: 0o600 })
    {
      // The next instance makes the first copy, as this one would after an hour.
      await using first = await open({ storeCopies: false })
      const zk = await first.client({ codec: text })
      for (const path of ['/config', '/config/a', '/config/b']) await zk.create(path, 'needed')
    }
    const before = new Date().toISOString()
    {
      await using second = await open()
      const zk = await second.client({ codec: text })
      await zk.delete('/config/a')
      await zk.set('/config/b', 'newer')
    }
    await using peer = await open()
    await backedUp(peer)
    const ours = new Map([
      ['s3://bucket/shop', store],
      ['/etc/shop/secret', join(folder, 'secret')],
      ['old.backup', join(folder, 'old.backup')],
      ['10m', before],
    ])
    const section = textOf('docs/operating/backup.md').split('### Undo a mistaken delete')[1]!.split('\n#')[0]!
    for (const [, line] of section.matchAll(/^npx vivarium (.*)$/gm)) {
      const { code, stderr } = await vivarium(line!.split(' ').map(word => ours.get(word) ?? word))
      expect(code, stderr).to.equal(0)
    }
    const zk = await peer.client({ codec: text })
    expect([(await zk.get('/config/a')).value, (await zk.get('/config/b')).value]).to.eql(['needed', 'newer'])
  })
})
