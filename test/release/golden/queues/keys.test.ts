/** The znodes of a queue's keys and of its pause, as release 0.12 writes them. */
import { expect } from 'chai'
import { text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { refused } from '../../../support/refusal.ts'

const KEY = 'album 7'
const HASH = 'lIkt2PZTcvIgRC5euli2-M'
const ENTRY = `entry-100-0000000003-5f0c19ab~${HASH}`
const DELAYED = `entry-100-0000000000-004102444800000-5f0c19ab~${HASH}`
const DELAY = `004102444800000-${DELAYED}`

async function queueWith(znodes: Record<string, string | undefined>) {
  const ensemble = await openEnsemble(1, { seed: 1 })
  const zk = await ensemble.client(1, { codec: text })
  for (const [path, value] of Object.entries(znodes)) await zk.create(`/jobs/${path}`, value, { parents: true })
  return { zk, queue: new Queue(zk, '/jobs'), [Symbol.asyncDispose]: () => ensemble.close() }
}

describe("the znodes of a queue's keys", () => {
  for (const [pointer, priority] of [
    [undefined, 100],
    ['{"put":"4294967298"}', 100],
    ['{"priority":7,"delay":0,"until":0}', 7],
    ['{"priority":8,"delay":5000,"until":1600000000000}', 8],
    ['damaged', 100],
  ] as const)
    it(`deliver an item whose pointer has ${pointer}`, async () => {
      await using made = await queueWith({ [`entries/${ENTRY}`]: 'resize', [`keys/${HASH}/${ENTRY}`]: pointer })
      expect(await made.queue.status(KEY)).to.equal('waiting')
      const item = await made.queue.take({ timeout: 1000 })
      expect([item.value, item.priority, item.lease.path.slice(-6)]).to.deep.equal(['resize', priority, '-keyed'])
      await item.done()
      expect(await made.zk.getChildren('/jobs/keys')).to.deep.equal([])
    })

  // Release 0.11 has left the lock without data.
  for (const lock of [DELAY, undefined])
    it(`name a delay, with ${lock === undefined ? 'no data' : 'its name'} in the lock`, async () => {
      await using made = await queueWith({
        [`entries/${DELAYED}`]: 'resize',
        [`keys/${HASH}/${DELAYED}`]: undefined,
        [`taken/${DELAYED}`]: lock,
        [`delayed/${DELAY}`]: undefined,
      })
      expect([await made.queue.status(KEY), await made.queue.cancel(KEY)]).to.deep.equal(['delayed', true])
      expect(await made.zk.getChildren('/jobs/delayed')).to.deep.equal([])
    })

  it('have a pause', async () => {
    await using made = await queueWith({ 'entries/entry-100-0000000000': 'resize', paused: undefined })
    await refused(made.queue.take({ timeout: 1000 }), 'OPERATION_TIMEOUT')
    await made.queue.resume()
    expect((await made.queue.take({ timeout: 1000 })).value).to.equal('resize')
  })
})
