/** The messages of confirmed writes at followers, while the leader has a journal. */
import assert from 'node:assert/strict'
import { UnstoredWrites } from '../../../../../lib/host/durability/unstored-writes.ts'
import { json } from '../../../../../lib/index.ts'
import { replaceMethod } from '../../../mutants/mutant.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'

const setting = { hasJournal: true, storeMs: 1, networkMs: 0.3 }
const WRITES = 200

async function play(steps: (fleet: StoredFleet) => Promise<void>): Promise<void> {
  const begun = async (fleet: StoredFleet) => {
    await fleet.begin(3)
    fleet.application.isIdle = true
    await fleet.pass(5000)
    await steps(fleet)
  }
  assert.equal((await storeRun({ name: 'busy learners', setting, play: begun }, 1)).violation, undefined)
}

describe('the followers of a leader with a journal', function () {
  this.timeout(120_000)

  it('get one frame about the store for each write, and ask rarely', () =>
    play(async fleet => {
      const zk = await fleet.followers[0]!.machine.client({ codec: json })
      const write = async () => {
        for (let value = 0; value < WRITES; value++) await zk.set('/a', value, { upsert: true })
      }
      // The other follower's first question can be new to the leader, which then tells it for PROMISE_MS too.
      await write()
      const counts = { asked: 0, told: 0 }
      const undo = replaceMethod(UnstoredWrites.prototype, 'received', received => {
        return function (this: UnstoredWrites, link, frame) {
          if (frame.toStore !== undefined) counts.asked += 1
          if (frame.stored !== undefined) counts.told += 1
          received.call(this, link, frame)
        }
      })
      try {
        await write()
      } finally {
        undo()
      }
      assert.ok(counts.asked < WRITES / 10 && counts.told < 1.1 * WRITES, JSON.stringify(counts))
    }))

  it('never wait for a repeated question, whatever their pauses are', () =>
    play(async fleet => {
      let longestMs = 0
      const writers = fleet.wanted.flatMap(({ machine }, at) =>
        [0, 1].map(async lane => {
          const zk = await machine.client({ codec: json })
          for (let value = 0; value < 40; value++) {
            const began = fleet.time.now()
            await zk.set(`/${at}-${lane}`, value, { upsert: true })
            longestMs = Math.max(longestMs, fleet.time.now() - began)
            await fleet.pass(fleet.random.between(0, value % 4 === 0 ? 600 : 3))
          }
        }),
      )
      await Promise.all(writers)
      assert.ok(longestMs < 100, `a write has taken ${longestMs} ms`)
    }))
})
