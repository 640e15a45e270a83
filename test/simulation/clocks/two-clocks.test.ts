/** C32: while two clocks disagree, no majority decides, and nothing is deleted by the one that is ahead. */
import { expect } from 'chai'
import { openMap } from '../../../lib/client/shared/open-shared.ts'
import { HostScript } from '../scripted/host-script.ts'

const [MINUTE, HOUR] = [60_000, 3_600_000]
const EPOCH_MS = 1_800_000_000_000

describe('two clocks that disagree', function () {
  this.timeout(60_000)
  let script: HostScript
  const count = () => script.chain.now('/codes')!.children.length
  const stepLeader = (ms: number) => script.leader.process!.stepWall(ms)

  async function begin(aheadMs: number) {
    const pace = (id: number) => ({ wallMs: EPOCH_MS + (id === 2 ? aheadMs : 0), sleeps: true })
    script = await HostScript.begin({ voters: 2, pace, peer: { tickMs: 2000 } })
    await script.pass(1000)
    script.reached('the second clock leads', script.leader.id === 2)
    const zk = await script.client(script.leader)
    const codes = await script.of(openMap(zk, '/codes', { ttl: 10 * MINUTE }))
    await script.of(Promise.all(['a', 'b'].map(key => codes.set(key, key))))
    return zk
  }

  for (const aheadMs of [HOUR / 2, 2 * HOUR])
    it(`C32: keep entries and the time of txns when the leader's jumps by ${aheadMs} ms`, async () => {
      const zk = await begin(0)
      stepLeader(aheadMs)
      await script.pass(2 * MINUTE)
      const { mtime } = await script.of(zk.set('/', ''))
      expect([count(), mtime - EPOCH_MS - script.time.now() < 1000]).to.deep.equal([2, true])
    })

  it('C32: delete nothing under a leader that was ahead from its start, until they agree', async () => {
    await begin(HOUR)
    await script.pass(12 * MINUTE)
    expect(count()).to.equal(2)
    script.peer(1).process!.stepWall(HOUR)
    await script.soon('C31', 'the expired entries are deleted', () => count() === 0, 2 * MINUTE)
  })
})
