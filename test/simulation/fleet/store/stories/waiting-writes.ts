/** Which answers wait for the store, and what goes on without it (A20). docs/guide/crashes.md has the table. */

import assert from 'node:assert/strict'
import { firstValueFrom, of } from 'rxjs'
import { withoutStoreWait } from '../../../../../lib/client/calls/recipe-calls.ts'
import type { Client } from '../../../../../lib/client/client.ts'
import { json } from '../../../../../lib/client/values/codec.ts'
import { sharedValue, type ZooKeeperError } from '../../../../../lib/index.ts'
import {
  Barrier,
  Counter,
  Group,
  IdAllocator,
  Latch,
  Lock,
  lead$,
  Queue,
  RateLimiter,
  Schedule,
  Semaphore,
  Topic,
} from '../../../../../lib/recipes/index.ts'
import { StoreClient } from '../services/store-client.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { type StoreFault, storeFaults } from '../virtual-store.ts'

const ROW = 'A20'
const ALREADY = new Error('the value is there already')

// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
type JsonClient = Client<any>
type Calls = Record<string, () => Promise<unknown>>
export type Place = 'leader' | 'follower' | 'remote'

/** A client of an idle fleet of three. One in another process holds a lock, so the record has its session. */
export async function clientAt(fleet: StoredFleet, place: Place, durable = true): Promise<JsonClient> {
  fleet.application.isIdle = true
  if (fleet.wanted.length === 0) fleet.add(3)
  await fleet.until(ROW, () => fleet.wanted.some(each => !each.votes || !each.serves) && 'too few voters')
  const options = { codec: json, durable, onExpiry: 'renew' } as const
  if (place !== 'remote') return (place === 'leader' ? fleet.leader : fleet.followers[0]!).zk!.peer!.client(options)
  const zk = await new StoreClient(fleet, 'worker').open<unknown>(options)
  await new Lock(zk, `/held-${zk.session.id}`).acquire()
  return zk
}

/** Begins the calls. The result has how each one has ended so far. */
function begin(calls: Calls): Record<string, string> {
  const ends: Record<string, string> = {}
  for (const [name, call] of Object.entries(calls))
    call().then(
      () => (ends[name] = 'ok'),
      error => (ends[name] = error === ALREADY ? 'ok' : error.message),
    )
  return ends
}

function allEnd(fleet: StoredFleet, calls: Calls, withinMs: number, ends = begin(calls)): Promise<void> {
  const problem = () => Object.keys(calls).flatMap(name => (ends[name] === 'ok' ? [] : `${name}: ${ends[name]}`))[0]
  return fleet.until(ROW, problem, withinMs)
}

export async function crash(fleet: StoredFleet, count: number): Promise<JsonClient> {
  for (const each of fleet.wanted) each.kill()
  fleet.heal()
  fleet.add(count)
  await fleet.until(ROW, () => !fleet.wanted.every(each => each.serves && each.zk) && 'an instance does not serve')
  return fleet.wanted[0]!.zk!
}

function successesWait(place: Place): Story {
  return {
    name: `${ROW}: an answer that counts as success waits for the store, and delays no read: ${place}`,
    async play(fleet) {
      const zk = await clientAt(fleet, place)
      const other = await clientAt(fleet, 'leader', false)
      const latch = (client = zk) => new Latch(client, '/latch', { count: 1 })
      for (const path of ['/gone', '/value', '/old']) await zk.create(path, 0)
      await new Barrier(zk, '/barrier').set()
      await new Queue(zk, '/queue').put('stored').then(async () => (await new Queue(zk, '/queue').take()).done())
      const shared = await sharedValue(zk, '/value', { initial: 0 })
      fleet.failStore(storeFaults.refusing)
      await Promise.all([other.create('/new', 1), other.delete('/gone'), other.set('/value', 1)])
      await Promise.all([latch(other).countDown(), new Barrier(other, '/barrier').remove()])
      await new Queue(other, '/queue').put('unstored')
      await zk.sync('/')
      const refuse = (): never => {
        throw ALREADY
      }
      const calls: Calls = {
        create: () => zk.create('/own/child', 1, { parents: true }),
        setAcl: async () => zk.setAcl('/old', (await zk.getAcl('/old')).acl),
        ifMissing: () => zk.create('/new', 2, { ifMissing: true }),
        ifExists: () => zk.delete('/gone', { ifExists: true }),
        'an update that throws': () => zk.update('/value', refuse),
        'an update that changes nothing': () => zk.update('/new', value => value),
        'a transaction that reads': () => zk.transact(view => view.get('/value')),
        'a transaction that throws': () => zk.transact(view => view.get('/value').then(refuse)),
        'a shared value that stays': () => shared.update(value => value),
        countDown: () => latch().countDown(),
        'Latch.wait': () => latch().wait(),
        'Barrier.wait': () => new Barrier(zk, '/barrier').wait(),
        take: () => new Queue(zk, '/queue').take(),
        put: () => new Queue(zk, '/other').put(1),
        add: () => new Counter(zk, '/counter').add(),
        publish: () => new Topic(zk, '/topic').publish(1),
        'an id without durable': () => new IdAllocator(other, '/ids').next(),
        'a run without durable': async () => {
          const schedule = await Schedule.open(other, '/job', '* * * * * *')
          await new Promise<void>(resolve => void schedule.run(() => resolve()).catch(() => undefined))
        },
      }
      const ends = begin(calls)
      await fleet.pass(300)
      const goOn: Calls = {
        get: async () => assert.equal((await zk.get('/own/child')).value, 1),
        data$: async () => assert.equal((await firstValueFrom(zk.data$('/value'))).value, 1),
        conflict: () => assert.rejects(zk.set('/value', 2, { version: 0 }), { code: 'BAD_VERSION' }),
        'a stored znode': () => zk.create('/queue', 2, { ifMissing: true }),
        'a stored barrier': () => new Barrier(zk, '/never-set').wait(),
      }
      await allEnd(fleet, goOn, 200)
      await fleet.pass(10_000)
      assert.deepEqual(ends, {})
      fleet.heal()
      await allEnd(fleet, calls, 5000, ends)
    },
  }
}

function goesOn(place: Place, fault: StoreFault): Story {
  return {
    name: `${ROW}: locks, limiters and workers go on beside writes that wait: ${place}, the store is ${fault.name}`,
    async play(fleet) {
      const zk = await clientAt(fleet, place)
      const states: string[] = []
      zk.state$.subscribe(state => states.push(state))
      const queue = new Queue<string>(zk, '/queue')
      for (const value of ['plain', 'throws']) await queue.put(value)
      await queue.put('delayed', { delay: 12_000 })
      await zk.create('/value', 0)
      fleet.failStore(fault)
      const failure = (call: Promise<unknown>) => call.then(undefined, error => error) as Promise<ZooKeeperError>
      const applied = failure(zk.set('/value', 1, { timeout: 8000 }))
      await fleet.pass(5000)
      const later = failure(zk.create('/later', 1, { timeout: 3000 }))
      const handled: unknown[] = []
      let runs = 0
      const handle = ({ value }: { readonly value: string | undefined }): void => {
        if (handled.push(value) === 2) throw new Error('the handler fails once')
      }
      queue.work(handle).catch(() => undefined)
      for (let round = 0; round < 12; round++) {
        const calls: Calls = {
          lock: () => new Lock(zk, '/locks/one').run(() => undefined),
          permit: () => new Semaphore(zk, '/permits', { permits: 2 }).run(() => undefined),
          leader: () => firstValueFrom(lead$(zk, '/leader', () => of(runs++))),
          group: () => new Group(zk, '/group').join(),
          ephemeral: () => zk.create('/own', 1, { ephemeral: true }).then(() => zk.delete('/own')),
          hit: () =>
            new RateLimiter(zk, '/limits', { limit: 100, windowMs: 1000, whenUnavailable: 'throw' }).take(`${round}`),
          read: () => zk.get('/value', { fresh: true }),
        }
        await allEnd(fleet, calls, 500)
        await fleet.pass(1000)
      }
      assert.deepEqual([runs, handled.toSorted()], [12, ['delayed', 'plain', 'throws', 'throws']])
      const errors = [await applied, await later]
      assert.deepEqual(
        errors.map(({ code, outcome, message }) => [code, outcome, /wait for the store/.test(message)]),
        [
          ['CONNECTION_LOSS', 'unknown', true],
          ['CONNECTION_LOSS', 'unknown', true],
        ],
      )
      assert.deepEqual([states, await queue.size()], [['connected'], 0])
      if (place === 'follower') assert.ok(fleet.followers[0]!.reports('store-unavailable'))
    },
  }
}

function keepsOrder(place: Place): Story {
  return {
    name: `${ROW}: the calls of a client take effect once and in order, however late the store is: ${place}`,
    async play(fleet) {
      const zk = await clientAt(fleet, place)
      await zk.create('/value', -1)
      fleet.failStore(storeFaults.refusing)
      const writes = [zk.set('/value', 0)]
      await fleet.pass(5000)
      const pipelined = Promise.all([
        zk.create('/new', 0),
        zk.set('/new', 1),
        zk.create('/new/child'),
        zk.delete('/new/child'),
      ])
      // Neither a release nor a read overtakes a write that waits.
      const lease = await new Lock(zk, '/lock').acquire()
      const guarded = zk.create('/guarded', 'under the lock')
      await lease.release()
      assert.equal((await new Lock(zk, '/lock').run(() => zk.get('/guarded'))).value, 'under the lock')
      for (let value = 1; value < 1500; value++) {
        writes.push(zk.set('/value', value))
        if (value === 100) fleet.heal()
        await fleet.pass(1)
      }
      const versions = (await Promise.all(writes)).map(({ version }) => version)
      await Promise.all([pipelined, guarded])
      assert.equal(
        versions.findIndex((version, at) => version !== at + 1),
        -1,
      )
    },
  }
}

export const waitingWrites = {
  crashes: {
    name: `${ROW}: no acknowledged write is lost when all instances crash amid faults of the store`,
    async play(fleet) {
      const remote = await clientAt(fleet, 'remote')
      const acknowledged = { created: [] as string[], updated: 0, added: 0, published: 0, ids: [] as number[] }
      const { random } = fleet
      let names = 0
      const writes: ((zk: JsonClient) => Promise<unknown>)[] = [
        async zk => acknowledged.created.push(await zk.create(`/created-${names++ >> 1}`, 1, { ifMissing: true })),
        async zk => {
          const { value } = await zk.update('/updated', (value = 0) => value + 1, { upsert: true })
          acknowledged.updated = Math.max(acknowledged.updated, value)
        },
        async zk => (acknowledged.added = Math.max(await new Counter(zk, '/added').add(), acknowledged.added)),
        zk => new Topic(zk, '/topic').publish(1).then(() => acknowledged.published++),
        async zk => acknowledged.ids.push(await new IdAllocator(zk, '/ids', { block: 1 }).next()),
      ]
      const areEnough = () => acknowledged.created.length > 10 && acknowledged.ids.length > 10
      // Early faults can leave the first six rounds with few answers.
      for (const [round, size] of [1, 3, 2, 3, 1, 3, 2, 3, 1, 3].entries()) {
        if (round >= 6 && areEnough()) break
        const clients = [remote, ...fleet.wanted.map(({ zk }) => zk!)]
        const faults = [storeFaults.erratic, storeFaults.slow, storeFaults.refusing, storeFaults.down]
        const failsAt = random.below(40)
        for (let count = 0; count < 60; count++) {
          if (count === failsAt) fleet.failStore(random.pick(faults))
          // A write that gets no answer promises nothing.
          random
            .pick(writes)(random.pick(clients))
            .catch(() => undefined)
          await fleet.pass(random.waiting(40))
        }
        for (const each of fleet.wanted) each.kill()
        await fleet.pass(100)
        const { created, updated, added, published } = structuredClone(acknowledged)
        const zk = await crash(fleet, size)
        await zk.sync('/')
        const numberAt = async (path: string) => (await zk.get(path).catch(() => undefined))?.value ?? 0
        for (const path of created) assert.ok(await zk.exists(path), `${path} is lost`)
        assert.ok(
          (await numberAt('/updated')) >= updated && (await numberAt('/added')) >= added,
          'a number has gone back',
        )
        assert.ok(((await zk.exists('/topic/messages'))?.numChildren ?? 0) >= published, 'a message is lost')
      }
      const { ids } = acknowledged
      assert.ok(areEnough(), 'too few writes were acknowledged')
      assert.ok(new Set(ids).size === ids.length && Math.max(...ids) < 1000, `the ids are ${ids}`)
    },
  },
  successesAtLeader: successesWait('leader'),
  successesAtFollower: successesWait('follower'),
  successesRemote: successesWait('remote'),
  outageAtFollower: goesOn('follower', storeFaults.down),
  outageRemote: goesOn('remote', storeFaults.refusing),
  orderAtFollower: keepsOrder('follower'),
  orderRemote: keepsOrder('remote'),
  limit: {
    name: `${ROW}: the writes that wait count against the limits of their client`,
    async play(fleet) {
      await clientAt(fleet, 'leader')
      const zk = await fleet.leader.zk!.peer!.client({ codec: json, pendingCallsMax: 3 })
      fleet.failStore(storeFaults.refusing)
      const writes = ['/a', '/b', '/c'].map(path => zk.create(path))
      await fleet.pass(500)
      await assert.rejects(zk.create('/d'), { code: 'OVERLOADED' })
      fleet.heal()
      await Promise.all(writes)
      await zk.create('/d')
    },
  },
  lostAnswer: {
    name: `${ROW}: a recipe that finds its write after a lost answer still waits for the store`,
    async play(fleet) {
      await clientAt(fleet, 'leader')
      const zk = await fleet.followers[0]!.zk!.peer!.client({ codec: json, timeout: 500 })
      const calls: Calls = {
        add: () => new Counter(zk, '/counter').add(1, { timeout: 60_000 }),
        publish: () => new Topic(zk, '/topic').publish(1, { timeout: 60_000 }),
        put: () => new Queue(zk, '/queue').put(1, { timeout: 60_000 }),
      }
      await allEnd(fleet, calls, 2000)
      fleet.failStore(storeFaults.refusing)
      const ends = begin(calls)
      await fleet.pass(6000)
      assert.deepEqual(ends, {})
      fleet.heal()
      await allEnd(fleet, calls, 5000, ends)
      assert.deepEqual([await new Counter(zk, '/counter').get(), await new Queue(zk, '/queue').size()], [2, 2])
    },
  },
  lostWhileWaiting: {
    name: `${ROW}: a write fails if a survivor recovers without it, although the session lives on`,
    async play(fleet) {
      await clientAt(fleet, 'leader')
      const survivor = fleet.followers[0]!
      const worker = new StoreClient(fleet, 'worker')
      worker.cutFrom([survivor.machine.addressNumber])
      const zk = await worker.open({ sessionTimeoutMs: 40_000 })
      await fleet.pass(200)
      fleet.failStore(storeFaults.refusing)
      fleet.cutOff(survivor)
      const write = assert.rejects(zk.create('/lost'), { outcome: 'unknown', message: /restored after a crash/ })
      await fleet.pass(300)
      for (const each of fleet.wanted) if (each !== survivor) each.kill()
      fleet.heal()
      await write
    },
  },
  stops: {
    name: `${ROW}: a write that waits outlasts the stop of its member, and the close of its client`,
    async play(fleet) {
      const zk = await clientAt(fleet, 'remote')
      fleet.failStore(() => ({ effectMs: 100, answerMs: 200 }))
      let isStopping = true
      const writing = (async () => {
        while (isStopping) await zk.create('/write-', 1, { sequential: true })
      })()
      for (const each of fleet.wanted) await fleet.stop([each]).then(() => clientAt(fleet, fleet.add(1) && 'leader'))
      isStopping = false
      await writing
      for (const client of [zk, await clientAt(fleet, 'follower')])
        await Promise.all([client.create('/last-', 1, { sequential: true }), client.close()])
    },
  },
  notDurable: {
    name: `${ROW}: writes without the wait cause no further upload`,
    setting: { durable: false },
    async play(fleet) {
      const waiting = await clientAt(fleet, 'follower')
      await fleet.pass(6000)
      const { length } = fleet.store.written
      for (let count = 0; count < 300; count++) {
        await fleet.followers[0]!.zk!.set('/value', count, { upsert: true, timeout: 30 })
        await withoutStoreWait(waiting).set('/value', count, { timeout: 30 })
        await fleet.pass(50)
      }
      assert.ok(fleet.store.written.length - length <= 9, `${fleet.store.written.length - length} writes of the store`)
      // The members learn of the regular backups too.
      await fleet.pass(12_000)
      fleet.failStore(storeFaults.refusing)
      await waiting.create('/value', 0, { ifMissing: true, timeout: 30 })
    },
  },
} satisfies Record<string, Story>
