/** The leases of clients that find the fleet in its store. Each story has the mutants that it must catch. */
import type { Lease } from '../../../../../lib/recipes/index.ts'
import { RuleRun } from '../../../store-rules/rule-test.ts'
import type { Instance } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, nextRecordWrite, storeFaults } from '../virtual-store.ts'
import { beginIdle, type ServiceStory } from './service-story.ts'
import { StoreClient } from './store-client.ts'

const SESSIONS = 'lib/fleet/store/sessions/outside-sessions.ts'
export const SESSION_MS = 20_000
/** By then a member has removed the entry of a session without ephemeral znodes. */
const CLEARED_MS = 37_000

const entriesOf = (fleet: StoredFleet) => new RuleRun(fleet, []).record.sessions ?? []
const writesOf = (fleet: StoredFleet) => fleet.store.written.filter(isRecordWrite).length

/** @param at the member that serves it first */
export async function connectWorker(fleet: StoredFleet, at = fleet.leader) {
  const worker = new StoreClient(fleet, 'the worker')
  worker.cutFrom(fleet.wanted.filter(each => each !== at).map(({ machine }) => machine.addressNumber))
  const zk = await worker.open<Uint8Array>({ sessionTimeoutMs: SESSION_MS })
  fleet.heal()
  return { worker, zk, lock: () => fleet.application.hold(zk, '/job', worker.name, worker.process) }
}

function keeps(fleet: StoredFleet, lease: Lease, forMs: number): Promise<void> {
  return fleet.never('A31', () => lease.signal.aborted && 'the worker has lost its lease', forMs)
}

/** All members crash, and the worker hears nothing of it. The checker of A8 sees a second holder. */
export async function crashAndLock(fleet: StoredFleet, worker: StoreClient): Promise<void> {
  worker.cutFrom()
  for (const each of fleet.wanted) each.kill()
  const next = fleet.add(1)[0]!
  await fleet.until('A31', () => !(next.serves && next.zk) && 'the restore waits too long', SESSION_MS + 8000)
  await fleet.application.hold(next.zk!, '/job', `${next}`, next.running!.mainThread)
}

async function isRestoredAtOnce(fleet: StoredFleet): Promise<void> {
  for (const each of fleet.wanted) each.kill()
  const [next] = fleet.add(1)
  await fleet.until('A31', () => !next!.serves && 'the restore waits for a client without leases', 5000)
}

async function replace(fleet: StoredFleet, old: Instance): Promise<void> {
  await beginIdle(fleet, 1)
  await old.stop()
}

export const leaseStories: readonly ServiceStory[] = [
  {
    name: 'A31: a restore waits for a lease that a follower has just granted',
    mutants: [{ file: SESSIONS, from: 'this.context.store.last?.hasClientPort === true', to: 'true' }],
    async play(fleet) {
      await beginIdle(fleet, 2)
      const { worker, lock } = await connectWorker(fleet, fleet.followers[0])
      fleet.failStore(storeFaults.slow)
      await lock()
      fleet.heal()
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A31: a lease outlasts a rollout, and the record has it all the time',
    mutants: [{ file: 'lib/fleet/store/sessions/kept-sessions.ts', from: 'holders.has(entry.id) ||', to: '' }],
    async play(fleet) {
      const old = await beginIdle(fleet, 2)
      const { worker, lock } = await connectWorker(fleet)
      const lease = await lock()
      const watching = fleet.never('A31', () => entriesOf(fleet).length !== 1 && 'the record has not one entry', 15_000)
      for (const each of old) await replace(fleet, each)
      await watching
      await keeps(fleet, lease, 1000)
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A31: a client keeps its lease when its leader is killed while the store takes no write',
    mutants: [
      { file: SESSIONS, from: '!isAfter(oldest, client.covered)', to: 'false' },
      { file: 'lib/compose.ts', from: 'embedded: false, atPeerPort', to: 'embedded: true, atPeerPort' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 3)
      const lease = await (await connectWorker(fleet)).lock()
      fleet.failStore((call, usual) => (call.kind === 'write' ? storeFaults.refusing(call, usual) : undefined))
      fleet.leader.kill()
      await keeps(fleet, lease, SESSION_MS + 2000)
    },
  },
  {
    name: 'A31: a series of locks costs two writes, and no restore waits afterwards',
    mutants: [
      { file: SESSIONS, from: 'this.#recorded.has(session) && this.#isListed', to: 'false' },
      { file: SESSIONS, from: 'IDLE_MS = 30_000', to: 'IDLE_MS = Infinity' },
      { file: 'lib/fleet/store/leader-rules.ts', from: 'each.incarnation === by', to: 'false' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const [{ lock }, before] = [await connectWorker(fleet), writesOf(fleet)]
      for (let count = 0; count < 10; count++) {
        await (await lock()).release()
        await fleet.pass(4000)
      }
      await fleet.pass(CLEARED_MS)
      fleet.check('A31', writesOf(fleet) !== before + 2 && `the record is written ${writesOf(fleet) - before} times`)
      await isRestoredAtOnce(fleet)
    },
  },
  {
    name: 'A31: the leader removes the entry of a former member after the last lease',
    mutants: [{ file: 'lib/fleet/store/leader-rules.ts', from: 'each.incarnation === by', to: 'true' }],
    async play(fleet) {
      const [old] = await beginIdle(fleet, 1)
      const lease = await (await connectWorker(fleet)).lock()
      await replace(fleet, old!)
      await lease.release()
      await fleet.pass(3000)
      await isRestoredAtOnce(fleet)
    },
  },
  {
    name: 'A31: a removal that takes effect late does not uncover the next lease',
    mutants: [{ file: SESSIONS, from: 'this.#recorded.delete(session)', to: '' }],
    async play(fleet) {
      const [member] = await beginIdle(fleet, 1)
      const { worker, lock } = await connectWorker(fleet)
      await (await lock()).release()
      const late = nextRecordWrite(member!.machine, { effectMs: 2000, answerMs: 500, fails: true })
      fleet.failStore(late)
      await fleet.until('A31', () => !late.hasStruck && 'the entry stays', CLEARED_MS)
      await lock()
      await fleet.pass(2000)
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A31: a member writes an entry again that the record has lost',
    mutants: [{ file: SESSIONS, from: 'needsEntry && ', to: 'false && ' }],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const { worker, lock } = await connectWorker(fleet)
      await lock()
      new RuleRun(fleet, []).write({ sessions: undefined })
      await fleet.pass(8000)
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A31: a client without ephemeral znodes writes no record, and delays no restore',
    mutants: [
      { file: SESSIONS, from: 'path === undefined ? undefined', to: 'path === undefined ? { epoch: 1, counter: 0 }' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const before = writesOf(fleet)
      await (await connectWorker(fleet)).zk.create('/plain')
      fleet.check('A31', writesOf(fleet) > before && 'the record is written')
      await isRestoredAtOnce(fleet)
    },
  },
]
