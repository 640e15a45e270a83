/** A write that is repeated after a timeout may find nothing to do. No crash takes that answer back (A20). */
import assert from 'node:assert/strict'
import type { Client } from '../../../../../lib/client/client.ts'
import { durable } from '../../../../../lib/client/durable.ts'
import { json, settings, sharedMap } from '../../../../../lib/index.ts'
import { Barrier, Latch, Queue, Schedule } from '../../../../../lib/recipes/index.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'
import { clientAt, crash, type Place } from './waiting-writes.ts'

const LIMIT = { timeout: 500 }
const historyKept = { paths: ['/restoreAt'] }

// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
type JsonClient = Client<any>

interface Write {
  /** Makes what the write changes, and resolves with the write. */
  prepare(zk: JsonClient, path: string): Promise<() => Promise<unknown>>
  hasEffect(zk: JsonClient, path: string): Promise<boolean>
  /** The error of a call whose own limit ends it, which does not name the store. */
  readonly timedOut?: RegExp
}

const isGone: Write['hasEffect'] = async (zk, path) => !(await zk.exists(path))
const isOne: Write['hasEffect'] = async (zk, path) => (await zk.get(path).catch(() => undefined))?.value === 1

/** Two containers, and a persistent znode in the inner one. */
async function createInContainers(zk: JsonClient, path: string): Promise<void> {
  for (const each of [path, `${path}/a`]) await zk.create(each, undefined, { container: true })
  await zk.create(`${path}/a/b`, 0)
}

/** A schedule whose first run never ends, so a request for another run stays. */
async function busySchedule(zk: JsonClient, path: string): Promise<Schedule> {
  const schedule = await Schedule.open(zk, path, '* * * * * *')
  // Only the crash ends that call.
  await new Promise(begun => schedule.run(run => new Promise(() => begun(run))).catch(() => {}))
  return schedule
}

const writes: Readonly<Record<string, Write>> = {
  create: { prepare: async (zk, path) => () => zk.create(path, 1, { ifMissing: true, ...LIMIT }), hasEffect: isOne },
  update: {
    prepare: (zk, path) => zk.create(path, 0).then(() => () => zk.update(path, () => 1, LIMIT)),
    hasEffect: isOne,
  },
  'recursive-delete': {
    async prepare(zk, path) {
      await zk.create(`${path}/a`, 0, { parents: true })
      return () => zk.delete(path, { recursive: true, version: 0, ifExists: true, ...LIMIT })
    },
    hasEffect: isGone,
  },
  'delete-of-containers': {
    async prepare(zk, path) {
      await createInContainers(zk, path)
      return () => zk.delete(path, { recursive: true, ifExists: true, ...LIMIT })
    },
    hasEffect: isGone,
  },
  'delete-of-an-emptied-container': {
    async prepare(zk, path) {
      await createInContainers(zk, path)
      // The first call ends before it has reached the containers.
      const first = [() => zk.delete(`${path}/a/b`, LIMIT)]
      return () => first.shift()?.() ?? zk.delete(path, { recursive: true, ifExists: true, ...LIMIT })
    },
    hasEffect: isGone,
  },
  'transaction-on-containers': {
    async prepare(zk, path) {
      await createInContainers(zk, path)
      const remove = () => zk.delete(path, { recursive: true, ...LIMIT })
      return async () => (await zk.transact(view => view.exists(path), LIMIT)) && remove()
    },
    hasEffect: isGone,
  },
  restoreAt: {
    async prepare(zk, path) {
      await zk.create(path, 1)
      const { mzxid } = await zk.set(path, 0)
      return () => zk.restoreAt(path, mzxid - 1n, LIMIT)
    },
    hasEffect: isOne,
  },
  'shared-map': {
    async prepare(zk, path) {
      const map = await sharedMap(zk, path)
      await map.set('key', 0)
      return () => map.delete('key', LIMIT)
    },
    hasEffect: (zk, path) => isGone(zk, `${path}/key`),
  },
  barrier: {
    prepare: (zk, path) => new Barrier(zk, path).set().then(() => () => new Barrier(zk, path).remove(LIMIT)),
    hasEffect: isGone,
  },
  latch: {
    prepare: async (zk, path) => () => new Latch(zk, path, { count: 1 }).countDown({ part: 'a', ...LIMIT }),
    hasEffect: async (zk, path) => !(await isGone(zk, `${path}/open`)),
  },
  'change-of-settings': {
    async prepare(zk, path) {
      const config = await settings(zk, path, { defaults: { batch: 0 } })
      return () => config.change({ batch: 1 }, LIMIT)
    },
    hasEffect: async (zk, path) => (await zk.get(path).catch(() => undefined))?.value.batch === 1,
    timedOut: /not done after 500 ms/,
  },
  trigger: {
    prepare: (zk, path) => busySchedule(zk, path).then(schedule => () => schedule.trigger(LIMIT)),
    hasEffect: async (zk, path) => !(await isGone(zk, `${path}/trigger`)),
  },
  // The store has an earlier request. The run must still find what the caller has seen before its own trigger.
  'trigger-beside-a-request': {
    async prepare(zk, path) {
      const schedule = await busySchedule(zk, `${path}/schedule`)
      await schedule.trigger()
      const first = [() => zk.set(path, 1, LIMIT)]
      return () => first.shift()?.() ?? schedule.trigger(LIMIT)
    },
    hasEffect: isOne,
  },
  'removal-of-an-item': {
    async prepare(zk, path) {
      const queue = new Queue(zk, path)
      await queue.put(0)
      const [item] = await queue.items()
      return () => queue.remove(item!, LIMIT)
    },
    hasEffect: async (zk, path) => (await new Queue(zk, path).items()).length === 0,
  },
}

/** Lets each write time out while the store is down. The result repeats them, and names those that succeed. */
async function failOnce(fleet: StoredFleet, place: Place): Promise<() => Promise<string[]>> {
  const remote = await clientAt(fleet, 'remote')
  const { machine } = place === 'leader' ? fleet.leader : fleet.followers[0]!
  const zk: JsonClient = place === 'remote' ? remote : await machine.client({ codec: json })
  const calls = new Map<string, () => Promise<unknown>>()
  for (const [name, { prepare }] of Object.entries(writes)) calls.set(name, await prepare(zk, `/${name}`))
  await durable(zk)
  fleet.failStore(storeFaults.refusing)
  const answered = async (): Promise<string[]> => {
    const ends = await Promise.allSettled([...calls.values()].map(call => call()))
    for (const [at, { timedOut = /wait for the store/ }] of Object.values(writes).entries())
      if (ends[at]!.status === 'rejected') assert.match(ends[at]!.reason.message, timedOut)
    return [...calls.keys()].filter((_, at) => ends[at]!.status === 'fulfilled')
  }
  assert.deepEqual(await answered(), [])
  return answered
}

/** The checker: after a crash, each write that has got its answer has its effect. */
async function keepsAnswers(fleet: StoredFleet, answered: readonly string[]): Promise<void> {
  const zk = await crash(fleet, 1)
  for (const name of answered) assert.ok(await writes[name]!.hasEffect(zk, `/${name}`), `a crash has undone ${name}`)
}

function repeated(place: Place): Story {
  return {
    name: `A20: a crash undoes no write that was repeated after a timeout, and has found nothing to do: ${place}`,
    setting: { historyKept },
    async play(fleet) {
      const repeat = await failOnce(fleet, place)
      await keepsAnswers(fleet, [...(await repeat()), ...(await repeat())])
    },
  }
}

export const repeatedWrites = {
  repeatedAtFollower: repeated('follower'),
  repeatedRemote: repeated('remote'),
  repeatedAfterOutage: {
    name: 'A20: each repeated write has its answer once the store is back',
    setting: { historyKept },
    async play(fleet) {
      const repeat = await failOnce(fleet, 'leader')
      await repeat()
      fleet.heal()
      await fleet.pass(3000)
      const answered = await repeat()
      assert.deepEqual(answered, Object.keys(writes))
      await keepsAnswers(fleet, answered)
    },
  },
} satisfies Record<string, Story>
