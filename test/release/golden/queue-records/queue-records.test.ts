/** Every later release must read the record of the postponed item in directory/. Never change it. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe("the golden directory of a queue's records", function () {
  this.timeout(60_000)

  async function withQueue(use: (queue: Queue<string>, putAt: bigint) => Promise<void>): Promise<void> {
    const dataDir = testFolder()
    await cp(join(import.meta.dirname, 'directory'), dataDir, { recursive: true })
    await using peer = await Peer.open({ id: 1, dataDir })
    await using zk = await peer.client({ codec: text })
    const { czxid } = (await zk.exists('/jobs/entries/entry-100-0000000001'))!
    await use(new Queue(zk, '/jobs', { deliveriesMax: 1 }), czxid)
  }

  it('delivers the postponed item at its new position, and counts no delivery for it', () =>
    withQueue(async queue => {
      const take = async () => (await queue.take({ timeout: 10_000 })).value
      expect([await take(), await take()]).to.deep.equal(['earlier', 'postponed'])
    }))

  it('tells a purge that the item was waiting before its first delivery', () =>
    withQueue(async (queue, putAt) => {
      expect(await queue.purge({ upTo: putAt })).to.equal(2)
    }))
})
