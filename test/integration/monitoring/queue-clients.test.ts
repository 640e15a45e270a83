/** The metrics of the items that a client of `start()` has taken, with a peer and without one. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { digestOf, type StartedClient, start } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { cleanUp, later, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { Heard } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('O9: the metrics of a queue in a client of start()', function () {
  this.timeout(60_000)
  const store = pathToFileURL(join(testFolder(), 'store')).href
  afterEach(cleanUp)

  const ways: Record<string, () => Promise<StartedClient>> = {
    'with a peer': () =>
      start({
        env: { VIVARIUM_STORE: store, VIVARIUM_SECRET: 'the secret of this test', VIVARIUM_ADDRESS: '127.0.0.1' },
        logger: new Heard(),
      }),
    'without a peer': async () => {
      const peers = await openPeers(1, { clientPort: { host: '127.0.0.1', port: 0 } })
      return start({ env: { VIVARIUM_CONNECT: serversOf(peers) } })
    },
  }
  for (const [way, open] of Object.entries(ways))
    it(`count its items ${way}, and name no queue that an ACL hides`, async () => {
      const zk = await open()
      later(() => zk.close())
      for (const path of ['/open/mails', '/hidden/mails']) {
        const queue = new Queue(zk, path)
        await queue.put(1)
        await (await queue.take()).done()
      }
      await zk.setAcl('/hidden', [{ scheme: 'digest', id: digestOf('alice:secret'), perms: 31 }])
      const text = await zk.metrics({ format: 'prometheus' })
      expect(text.match(/^vivarium_queue_done_total.*/gm)).to.deep.equal([
        'vivarium_queue_done_total{queue="/open/mails"} 1',
        'vivarium_queue_done_total{queue="other"} 1',
      ])
      expect(text).to.not.include('/hidden')
    })
})
