/** The round trips and socket writes of one call at a follower, with three instances and a file store. */
import assert from 'node:assert/strict'
import { type Client, json } from '../../../../../lib/index.ts'
import { Lock, Queue } from '../../../../../lib/recipes/index.ts'
import { Wire } from '../../../../../lib/testing/virtual/wire.ts'
import { replaceMethod } from '../../../mutants/mutant.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'

const ROUND_TRIP_MS = 4
const CALLS = 15
/** Longer than the leader's promise to a busy learner. Most such pauses have no heartbeat. */
const SPARSE_MS = 270

let socketWrites = 0

/** Gives each socket write the same delay, and counts it. */
const evenNetwork = () =>
  replaceMethod(Wire, 'pair', pair => (network, one, two) => {
    const delayMs = () => {
      socketWrites += 1
      return ROUND_TRIP_MS / 2
    }
    return pair({ ...network, delayMs, cut: (_, bytes) => bytes }, one, two)
  })

/** Prepares a call of the first follower. It ends when its caller, or the other follower, has the result. */
type Prepare = (zk: Client<unknown>, other: Client<unknown>) => Promise<(n: number) => Promise<unknown>>

const calls = {
  'a lock with its release': async zk => () => new Lock(zk, '/locks/report').run(() => undefined),
  'a write': async zk => n => zk.set('/a', n, { upsert: true }),
  'a write of /config': async zk => n => zk.set('/config', n, { upsert: true }),
  'a setting, until the other follower has it': async (zk, other) => {
    let seen = Promise.withResolvers<void>()
    await zk.create('/setting', -1)
    await other.sync()
    other.data$('/setting').subscribe({ next: () => seen.resolve(), error: String })
    await seen.promise
    return n => {
      seen = Promise.withResolvers()
      zk.set('/setting', n).catch(String)
      return seen.promise
    }
  },
  "an item, until the other follower's idle worker has it": async (zk, other) => {
    let taken = Promise.withResolvers<void>()
    new Queue(other, '/queue').work(() => taken.resolve()).catch(String)
    const queue = new Queue(zk, '/queue')
    return n => {
      taken = Promise.withResolvers()
      queue.put(n).catch(String)
      return taken.promise
    }
  },
} satisfies Record<string, Prepare>

const median = (list: number[]): number => list.toSorted((a, b) => a - b)[list.length >> 1]!

async function costOf(fleet: StoredFleet, call: (n: number) => Promise<unknown>, pauseMs: number): Promise<Cost> {
  const [times, writes]: [number[], number[]] = [[], []]
  await Promise.all([call(0), fleet.pass(SPARSE_MS)])
  for (let n = 0; n < CALLS; n++) {
    const [since, before] = [fleet.time.now(), socketWrites]
    await call(n)
    times.push(fleet.time.now() - since)
    if (pauseMs > 0) await fleet.pass(pauseMs)
    writes.push(socketWrites - before)
  }
  const ms = pauseMs > 0 ? Math.max(...times) : median(times)
  return [Math.round(ms / ROUND_TRIP_MS), median(writes)]
}

type Cost = readonly [roundTrips: number, socketWrites: number]

/** The most that a call may cost, in a series and after a pause. An item's series overlaps the end of the last item. */
const limits: readonly (readonly [place: string, call: keyof typeof calls, busy: Cost, sparse: Cost])[] = [
  ['in memory', 'a lock with its release', [2, 8], [2, 10]],
  ['in memory', 'a write', [2, 6], [2, 6]],
  ['in memory', 'a setting, until the other follower has it', [1, 6], [1, 6]],
  ['in memory', "an item, until the other follower's idle worker has it", [4, 19], [2, 37]],
  ['on disks', 'a lock with its release', [2, 14], [2, 14]],
  ['on disks', 'a write', [1, 7], [1, 7]],
  ['on disks with a history of /config', 'a write', [1, 7], [1, 7]],
  ['on disks with a history of /config', 'a lock with its release', [2, 14], [2, 14]],
  ['on disks with a history of /config', 'a write of /config', [2, 7], [2, 7]],
  ['on disks with a history of /locks', 'a lock with its release', [2, 14], [2, 14]],
]

describe('at a follower', function () {
  this.timeout(120_000)

  for (const [place, name, ...most] of limits)
    it(`${place}, ${name} takes ${most[1][0]} round trips and ${most[1][1]} socket writes @recorded`, async () => {
      const play = async (fleet: StoredFleet) => {
        await fleet.begin(3)
        fleet.application.isIdle = true
        await fleet.pass(2000)
        const [zk, other] = await Promise.all(fleet.followers.map(({ machine }) => machine.client({ codec: json })))
        const call = await calls[name](zk!, other!)
        const costs = [await costOf(fleet, call, 0), await costOf(fleet, call, SPARSE_MS)]
        const isMore = costs.some((cost, pace) => cost.some((figure, at) => figure > most[pace]![at]!))
        assert.ok(!isMore, `it costs ${JSON.stringify(costs)}`)
      }
      const hasDisks = place.startsWith('on disks')
      const history = place.includes('history') && { historyKept: { paths: [place.split(' ').at(-1)!] } }
      const setting = { hasJournal: true, storeMs: 0.1, diskMs: hasDisks ? 0.1 : 0, hasDisks, ...history }
      const { violation } = await storeRun({ name: 'round trips', setting, prepare: evenNetwork, play }, 1)
      assert.equal(violation, undefined)
    })
})
