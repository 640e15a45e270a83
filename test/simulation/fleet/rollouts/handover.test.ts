/** The pause of writes in a rollout. Virtual time counts messages and timers, and no processor time. */
import { expect } from 'chai'
import type { Instance } from '../store/instance.ts'
import { storeRun } from '../store/store-run.ts'
import type { StoredFleet } from '../store/stored-fleet.ts'

/** The other instances write every 20 ms meanwhile. */
async function longestWriteAtStop(fleet: StoredFleet, stopping: Instance): Promise<number> {
  let [longestMs, isWriting] = [0, true]
  const write = async ({ zk }: Instance): Promise<void> => {
    while (isWriting) {
      const since = fleet.time.now()
      await zk!.set('/a', 1, { upsert: true })
      longestMs = Math.max(longestMs, fleet.time.now() - since)
      await fleet.pass(20)
    }
  }
  const writers = fleet.wanted.filter(each => each !== stopping).map(write)
  await stopping.stop()
  await fleet.pass(300)
  isWriting = false
  await Promise.all(writers)
  return longestMs
}

describe('a leader that stops gracefully', function () {
  this.timeout(120_000)

  for (const [what, size, hasDisks] of [
    ['in memory, with a standby', 4, false],
    ['with a disk, and without a standby', 3, true],
  ] as const)
    it(`pauses writes only for messages, and waits for no timer and no store: ${what}`, async () => {
      let longestMs = Number.NaN
      const play = async (fleet: StoredFleet): Promise<void> => {
        await fleet.begin(size)
        longestMs = await longestWriteAtStop(fleet, fleet.leader)
      }
      const setting = { hasDisks, networkMs: 1, diskMs: 0.1, storeMs: 100, durable: false }
      expect((await storeRun({ name: 'P7', setting, play }, 1)).violation?.message).to.equal(undefined)
      expect(longestMs).to.be.below(60)
    })
})
