/** A client in another process asks for an ephemeral znode while its member cannot write the record. */
import { withoutStoreWait } from '../../../../../lib/client/calls/recipe-calls.ts'
import { op } from '../../../../../lib/client/calls/transaction.ts'
import { PersistentNode, Queue, RateLimiter, Semaphore, Topic } from '../../../../../lib/recipes/index.ts'
import { makesProgress } from '../checkers/progress.ts'
import { playPartialFault } from '../random/partial-faults.ts'
import { connectWorker, crashAndLock, SESSION_MS } from '../services/leases.ts'
import { beginIdle } from '../services/service-story.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, NEVER, nextRecordWrite, storeFaults } from '../virtual-store.ts'
import type { ProgressStory } from './progress-story.ts'
import { limited, objects } from './store-faults.ts'

const SESSIONS = 'lib/fleet/store/sessions/outside-sessions.ts'
const GATE = 'lib/fleet/store/sessions/request-gate.ts'
const CHANNEL = 'lib/fleet/store/sessions/guarded-channel.ts'
const CREATES_FIRST = { file: CHANNEL, from: 'if (!readOnly)', to: 'if (false)' }
const EPHEMERAL = { ephemeral: true }
const REFUSED = 'THROTTLED_OP not-applied'
const noWrites = limited(storeFaults.refusing, { kind: 'write' })

/** Checks how these calls end, in the order of their answers. */
async function endWith(fleet: StoredFleet, calls: Promise<unknown>[], expected: string[], withinMs = 5000) {
  const ends: string[] = []
  for (const call of calls)
    call.then(
      () => ends.push('ok'),
      error => ends.push(`${error.code} ${error.outcome}`),
    )
  await fleet.until('A33', () => `${ends}` !== `${expected}` && `the calls end with [${ends}]`, withinMs)
}

/** The worker's member creates its contender, and is killed before the answer arrives. */
async function loseAnswer(fleet: StoredFleet) {
  await beginIdle(fleet, 3)
  const member = fleet.followers[0]!
  const { worker, lock } = await connectWorker(fleet, member)
  await (await lock()).release()
  const { sessions, tree } = fleet.leader.machine.host!.core.replica
  const hasContender = () => [...sessions.all()].some(({ session }) => [...tree.ephemerals.of(session)].length > 0)
  fleet.failStore(noWrites)
  const lease = lock()
  await fleet.ends(() => !hasContender() && 'no contender', 1000, 0.01)
  member.kill()
  return { worker, lease }
}

export const workerStories: readonly ProgressStory[] = [
  ...[noWrites, storeFaults.down].map<ProgressStory>(fault => ({
    name: `A33: the lock of a worker blocks no other call while the store is ${fault.name}`,
    mutants: [CREATES_FIRST],
    isLong: fault !== noWrites,
    async play(fleet) {
      const instances = await beginIdle(fleet, 1)
      const { zk } = await connectWorker(fleet)
      fleet.failStore(fault)
      await makesProgress(fleet, 'A33', { instances, workers: [zk], isDurable: false, withinMs: 5000 })
    },
  })),
  {
    name: 'A33: an ephemeral create is refused in order, also in a multi, and succeeds when the store is back',
    mutants: [
      { file: GATE, from: 'this.#held.size === 0 && ', to: '' },
      { file: GATE, from: '? request.steps', to: '? []' },
      { file: GATE, from: 'this.#hasRefused = true', to: '' },
      { file: SESSIONS, from: 'URGENT_RETRY_MS = 100', to: 'URGENT_RETRY_MS = 1000' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const zk = withoutStoreWait((await connectWorker(fleet)).zk)
      const create = () => zk.create('/own', undefined, EPHEMERAL)
      fleet.failStore(noWrites)
      const multi = () => zk.multi([op.create('/plain'), op.create('/other', undefined, EPHEMERAL)])
      await endWith(
        fleet,
        [zk.create('/first'), create(), multi(), zk.create('/plain')],
        ['ok', REFUSED, REFUSED, 'ok'],
      )
      await endWith(fleet, [create(), zk.get('/plain')], [REFUSED, 'ok'], 500)
      // The last create arrives during a write that fails.
      const last = nextRecordWrite(fleet.leader.machine, { effectMs: NEVER, answerMs: 100, fails: true })
      fleet.heal()
      fleet.failStore(last)
      await fleet.until('A33', () => !last.hasStruck && 'the member does not try again')
      await endWith(fleet, [create(), zk.get('/own')], ['ok', 'ok'])
    },
  },
  {
    name: 'A33: an ephemeral create outlasts a write of the record that takes 3 s, whenever the heartbeat comes',
    mutants: [
      { file: GATE, from: '|| hasFailed()', to: '|| true' },
      { file: GATE, from: 'HEARTBEAT_SHARE = 0.3', to: 'HEARTBEAT_SHARE = 0.25' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const { worker } = await connectWorker(fleet)
      fleet.failStore(limited(() => ({ effectMs: 1500, answerMs: 3000 }), { kind: 'write', object: objects.record }))
      for (const ms of [0, 1200, 2200]) {
        const zk = await worker.open({ sessionTimeoutMs: 10_000 })
        await fleet.pass(ms)
        await endWith(fleet, [zk.create(`/worker-${ms}`, undefined, EPHEMERAL)], ['ok'])
      }
    },
  },
  {
    name: 'A33: a create that waits for a store that hangs costs no connection, whenever the heartbeat comes',
    mutants: [{ file: GATE, from: 'HEARTBEAT_SHARE = 0.3', to: 'HEARTBEAT_SHARE = 0.5' }],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const { worker } = await connectWorker(fleet)
      const clients = []
      for (const ms of [1200, 1000, 200]) {
        clients.push(await worker.open({ sessionTimeoutMs: 10_000 }))
        await fleet.pass(ms)
      }
      fleet.failStore(storeFaults.down)
      const creates = clients.map((zk, at) => zk.create(`/worker-${at}`, undefined, EPHEMERAL))
      await endWith(fleet, creates, [REFUSED, REFUSED, REFUSED], 5100)
    },
  },
  {
    name: 'A33: recipes try again for longer than the session timeout, on one connection',
    mutants: [{ file: GATE, from: 'Math.min(WAIT_SHARE * timeoutMs, WAIT_MS_MAX)', to: 'timeoutMs' }],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const { worker } = await connectWorker(fleet)
      const zk = await worker.open<Uint8Array>({ sessionTimeoutMs: 4000 })
      fleet.failStore(storeFaults.down)
      const queue = new Queue(zk, '/queue')
      const calls = Promise.allSettled([
        new Semaphore(zk, '/permits', { permits: 2 }).acquire(),
        queue.put(Uint8Array.of(1)),
        queue.take(),
        new Topic(zk, '/topic').publish(Uint8Array.of(1)),
        new PersistentNode(zk, '/online').present(),
      ])
      await fleet.never('A33', () => fleet.warnings.find(each => each.includes('the client has lost')), 10_000)
      fleet.heal()
      for (const result of await calls) fleet.check('A33', result.status === 'rejected' && result.reason.message)
    },
  },
  {
    name: 'A33: workers that compete for a rate limit need no store',
    isLong: true,
    mutants: [{ file: 'lib/recipes/rate-limiter/writer-queue.ts', from: '|| this.#isThrottled', to: '' }],
    async play(fleet) {
      await beginIdle(fleet, 1)
      const { worker } = await connectWorker(fleet)
      const clients = await Promise.all([1, 2, 3, 4].map(() => worker.open({ sessionTimeoutMs: 4000 })))
      fleet.failStore(noWrites)
      const calls = clients.map(async zk => {
        const limiter = new RateLimiter(zk, '/limit', { limit: 100, windowMs: 60_000 })
        for (let count = 0; count < 10; count++) await limiter.take('key', { timeout: 3000 })
      })
      await endWith(fleet, calls, ['ok', 'ok', 'ok', 'ok'])
    },
  },
  {
    name: 'A33: a worker that has moved needs no store for a further znode, unless it is deleting its last one',
    mutants: [
      { file: SESSIONS, from: '!isDeleting(path)', to: 'true' },
      { file: SESSIONS, from: '!isDeleting(path)', to: 'false' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 3)
      const member = fleet.followers[0]!
      const { zk } = await connectWorker(fleet, member)
      const swap = (old: string, next: string) => [zk.delete(old), zk.create(next, undefined, EPHEMERAL)]
      await zk.create('/a', undefined, EPHEMERAL)
      fleet.failStore(noWrites)
      member.kill()
      await fleet.pass(3000)
      await endWith(fleet, [zk.create('/b', undefined, EPHEMERAL)], ['ok'])
      await endWith(fleet, swap('/a', '/c'), ['ok', 'ok'])
      await endWith(fleet, [zk.delete('/b'), ...swap('/c', '/d')], ['ok', 'ok', REFUSED])
    },
  },
  {
    name: 'A33: a contender whose answer is lost gives no lease, and goes with its session',
    mutants: [
      { file: CHANNEL, from: 'timeoutMs !== undefined', to: 'false' },
      { file: SESSIONS, from: '!isAfter(oldest, client.covered)', to: 'true' },
    ],
    async play(fleet) {
      const { lease } = await loseAnswer(fleet)
      const { zk, running } = fleet.leader
      const next = fleet.application.hold(zk!, '/job', 'the leader', running!.mainThread)
      lease.catch(() => undefined)
      await endWith(fleet, [next], ['ok'], SESSION_MS + 4000)
    },
  },
  {
    name: 'A33: a contender whose answer is lost gives a lease when the store is back',
    mutants: [{ file: CHANNEL, from: 'release() gate?.release()', to: 'gate?.release()' }],
    async play(fleet) {
      const { worker, lease } = await loseAnswer(fleet)
      await fleet.pass(300)
      fleet.heal()
      await endWith(fleet, [lease], ['ok'], 1000)
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A33: the first lease of a local session waits for a second entry, because the leader may remove the first',
    mutants: [{ file: SESSIONS, from: 'writtenAt !== undefined &&', to: 'false &&' }],
    async play(fleet) {
      fleet.application.isIdle = true
      fleet.add(1, { localSessionsEnabled: true, localSessionsUpgradingEnabled: true })
      await fleet.pass(3000)
      const { worker, lock } = await connectWorker(fleet)
      const writes = () => fleet.store.written.filter(isRecordWrite).length
      const before = writes()
      const lease = lock().then(() => fleet.check('A33', writes() < before + 2 && 'the lease rests on the first entry'))
      await endWith(fleet, [lease], ['ok'], 1000)
      await crashAndLock(fleet, worker)
    },
  },
  {
    name: 'A33: a worker moves away from a follower that alone has lost the store',
    mutants: [{ file: CHANNEL, from: 'receiver.draining?.()', to: '{}' }],
    async play(fleet) {
      await beginIdle(fleet, 2)
      const { lock } = await connectWorker(fleet, fleet.followers[0])
      fleet.failStore(storeFaults.refusing, fleet.followers[0])
      await endWith(fleet, [lock()], ['ok'], 10_000)
    },
  },
  {
    name: 'A33: a fleet comes through a series of the random event partOfTheStore',
    isLong: true,
    mutants: [CREATES_FIRST],
    async play(fleet) {
      await fleet.begin(2)
      for (let count = 0; count < 12; count++) await playPartialFault(fleet, 'partOfTheStore')
    },
  },
]
