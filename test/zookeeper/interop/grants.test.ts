/** Each kind of grant, shared by services in Python (kazoo), Java (Curator) and Node.js (vivarium). K3, K4. */
import { isIP } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { filter, firstValueFrom, type Observable } from 'rxjs'
import { type Client, text } from '../../../lib/index.ts'
import { type LineMember, Lock, leader$, Queue, ReadWriteLock, Semaphore } from '../../../lib/recipes/index.ts'
import { resultOf } from '../../support/peers/observations.ts'
import type { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { Fleet } from './fleet.ts'
import { type Entry, note, turnsIn, untilEntered } from './ledger.ts'
import { absence, classPath, curator, kazoo, vivarium } from './services.ts'
import { PERMITS, type Turns } from './turns.ts'

const ROUNDS = 10
const NAMES = ['kazoo', 'curator', 'vivarium'] as const
/** Longer than a test. */
const FOR_GOOD = 600_000

describe('kazoo, Curator and vivarium', function () {
  this.timeout(90_000)
  let fleet: Fleet | undefined
  let zk: Client
  let folder: string
  let ledger: string
  let running: Map<string, RunningProgram>

  before(async function () {
    const why = absence()
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
    // The compiler blocks this process, so it runs before any session exists.
    classPath()
    fleet = await Fleet.start()
    zk = await fleet.peers[0]!.client()
  })
  after(() => fleet?.stop())

  beforeEach(() => {
    folder = testFolder()
    ledger = join(folder, 'ledger')
    running = new Map()
  })
  afterEach(async () => {
    for (const program of running.values()) await program.kill()
  })

  function start(shared: Pick<Turns, 'kind' | 'path'> & Partial<Turns>, names: readonly string[] = NAMES): void {
    for (const name of names) {
      const turns = { contenders: 1, rounds: ROUNDS, holdMs: 2, sessionMs: 20_000, ...shared, name, ledger }
      if (name === 'vivarium') running.set(name, vivarium(fleet!.slots[0]!, turns))
      else running.set(name, (name === 'kazoo' ? kazoo : curator)(fleet!.hosts, turns))
    }
  }

  /** When all services have ended: the names of the holders in their order. Each has had `turns` turns. */
  async function served(turns = ROUNDS, allowed?: Parameters<typeof turnsIn>[1]): Promise<string[]> {
    for (const { ended, lines } of running.values()) expect(await ended, lines.join('\n')).to.include({ code: 0 })
    const names = turnsIn(ledger, allowed).map(({ name }) => name)
    for (const each of running.keys()) expect(names.filter(name => name === each)).to.have.length(turns)
    return names
  }

  function lined(waiters$: Observable<readonly LineMember[]>, count: number): Promise<readonly LineMember[]> {
    return firstValueFrom(waiters$.pipe(filter(({ length }) => length === count)))
  }

  /** Starts them at the same time, and checks that they are served in request order. */
  async function takeTurnsAt(path: string, kind: Turns['kind'], names: readonly string[]): Promise<void> {
    const lock = new Lock(zk, path)
    const first = await lock.acquire()
    start({ kind, path }, names)
    const waiters = await lined(lock.waiters$, names.length)
    await first.release()
    const holders = await served()
    expect(holders.slice(0, names.length)).to.deep.equal(waiters.map(({ name }) => name))
  }

  it('K3, K4: take turns at one lock, in request order', () => takeTurnsAt('/locks/a', 'lock', NAMES))

  it('share a lock whose znodes in Python have their usual names, without Java @long', () =>
    takeTurnsAt('/locks/b', 'kazoo-lock', ['kazoo', 'vivarium']))

  it('get the lock of a holder that is killed @long', async () => {
    start({ kind: 'lock', path: '/locks/c', holdMs: FOR_GOOD, sessionMs: 6_000 })
    for (let killed = 1; killed <= NAMES.length; killed++) {
      const holder = (await untilEntered(ledger, killed)).at(-1)!
      await running.get(holder)!.kill()
      note(ledger, 'leave', holder, 'alone')
    }
    await using last = await new Lock(zk, '/locks/c').acquire()
    expect(last.signal.aborted).to.equal(false)
    expect(turnsIn(ledger).map(({ name }) => name)).to.have.members(NAMES)
  })

  it('lead in turn, in request order @long', () => takeTurnsAt('/jobs/a', 'election', NAMES))

  it('lead under their names @long', async () => {
    start({ kind: 'election', path: '/jobs/b', holdMs: FOR_GOOD })
    const [leader] = await untilEntered(ledger, 1)
    const seen = await firstValueFrom(leader$(zk, '/jobs/b'))
    expect(seen?.name).to.equal(leader)
  })

  it('read together and write alone @long', async () => {
    const { read, write } = new ReadWriteLock(zk, '/locks/d')
    const writer = await write.acquire()
    start({ kind: 'read-write', path: '/locks/d', holdMs: 50 })
    await lined(read.waiters$, NAMES.length)
    await writer.release()
    await served(2 * ROUNDS, inside => inside.length === 1 || inside.every(({ aim }) => aim === 'read'))
  })

  it('all read at once, and block a writer @long', async () => {
    const { read, write } = new ReadWriteLock(zk, '/locks/e')
    const writer = await write.acquire()
    start({ kind: 'read-write', path: '/locks/e', holdMs: FOR_GOOD })
    await lined(read.waiters$, NAMES.length)
    await writer.release()
    expect(await untilEntered(ledger, NAMES.length)).to.have.members(NAMES)
    expect(await write.tryAcquire()).to.equal(undefined)
  })

  it('never hold more permits than there are', async () => {
    const semaphore = new Semaphore(zk, '/limits/a', { permits: PERMITS })
    const all = await semaphore.acquire({ permits: PERMITS })
    // So many, and so slow, that all permits are taken whenever another contender heads the wait queue.
    start({ kind: 'semaphore', path: '/limits/a', contenders: 2, rounds: ROUNDS / 2, holdMs: 200 })
    await lined(semaphore.waiters$, 2 * NAMES.length)
    await all.release()
    await served(ROUNDS, inside => inside.length <= PERMITS)
  })

  for (const last of NAMES) {
    it(`hold all permits at once, and ${last} waits as the last one @long`, async () => {
      const turns = { kind: 'semaphore', path: `/limits/${last}`, holdMs: FOR_GOOD } as const
      const semaphore = new Semaphore(zk, turns.path, { permits: PERMITS })
      const others = NAMES.filter(name => name !== last)
      start(turns, others)
      expect(await untilEntered(ledger, PERMITS)).to.have.members(others)
      await lined(semaphore.waiters$, 0)
      start(turns, [last])
      const [waiter] = await lined(semaphore.waiters$, 1)
      // Curator waits under the address of its host. kazoo encodes its name twice while it waits.
      if (last === 'curator') expect(waiter!.name).to.satisfy(isIP)
      else expect(waiter!.name).to.equal(last === 'kazoo' ? "b'kazoo'" : last)
      expect(await semaphore.tryAcquire()).to.equal(undefined)
    })
  }

  it('share a queue whose worker takes batches and returns items', async () => {
    const queue = new Queue(zk.withCodec(text), '/queues/batches')
    const items = Array.from({ length: 4 * ROUNDS }, (_, index) => `item-${index}`)
    await Promise.all(items.map(item => queue.put(item)))
    await Promise.all(items.map(() => queue.take())).then(taken => Promise.all(taken.map(item => item.retry())))
    start({ kind: 'queue', path: queue.path }, ['kazoo'])
    await running.get('kazoo')!.line(/^ready$/)
    const own: unknown[] = []
    const stop = new AbortController()
    // The worker leaves enough for kazoo's rounds.
    const handle = ({ value }: { value: unknown }) => own.push(value) >= 2 * ROUNDS && stop.abort()
    await queue.work(handle, { concurrency: 4, signal: stop.signal })
    await served()
    await zk.sync()
    await resultOf(queue.work(handle, { concurrency: 4, timeout: 0 }))
    expect([...own, ...turnsIn(ledger).map(({ aim }) => aim)]).to.have.members(items)
    await firstValueFrom(zk.children$(`${queue.path}/returned`).pipe(filter(({ children }) => children.length === 0)))
  })

  it('take each item of a queue once @long', async () => {
    const queue = new Queue(zk.withCodec(text), '/queues/a')
    const items = Array.from({ length: 2 * ROUNDS }, (_, index) => `item-${index}`)
    start({ kind: 'queue', path: '/queues/a' }, ['kazoo', 'vivarium'])
    await Promise.all([...running.values()].map(program => program.line(/^ready$/)))
    await queue.putAll(items)
    const apart = (inside: readonly Entry[]): boolean => new Set(inside.map(({ aim }) => aim)).size === inside.length
    await served(ROUNDS, apart)
    expect(turnsIn(ledger, apart).map(({ aim }) => aim)).to.have.members(items)
    expect(await queue.size()).to.equal(0)
  })
})
