/** Every later release must read the last error of the item in directory/. Never change it. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

const ERROR = 'fetch failed: connect ECONNREFUSED'

describe("the golden directory of an item's last error", function () {
  this.timeout(60_000)

  it('lists the error, counts the failure, and keeps the error for the dead letter', async () => {
    const dataDir = testFolder()
    await cp(join(import.meta.dirname, 'directory'), dataDir, { recursive: true })
    await using peer = await Peer.open({ id: 1, dataDir })
    await using zk = await peer.client({ codec: text })
    const queue = new Queue(zk, '/jobs', { attempts: 2 })
    expect((await queue.items())[0]).to.include({ value: 'failed', lastError: ERROR })
    const item = await queue.take({ timeout: 10_000 })
    expect(item.failures).to.equal(1)
    await item.retry()
    expect((await queue.dead())[0]!.reason).to.include(ERROR)
  })
})
