/** What many waiters cost, counted in the reads that they send and the names that they get. */
import { expect } from 'chai'
import { Watches } from '../../../../lib/client/streams/watches.ts'
import { Client } from '../../../../lib/index.ts'
import { Lock, ReadWriteLock, Semaphore } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { contentOf, resultOf, upTo } from '../../../support/peers/observations.ts'

/** A read counts as this many names. */
const READ = 10

type Use = (zk: Client, path: string, work: () => unknown, index: number) => Promise<unknown>
const uses: Record<string, Use> = {
  'a lock, each through its own view of the client,': (zk, path, work) => new Lock(zk.chroot('/'), path).run(work),
  'a read-write lock': (zk, path, work, index) => new ReadWriteLock(zk, path)[index % 7 ? 'read' : 'write'].run(work),
  'a semaphore': (zk, path, work) => new Semaphore(zk, path, { permits: 3 }).run(work),
  'a semaphore with permits for all': (zk, path) => new Semaphore(zk, path, { permits: 10_000 }).acquire(),
}

describe('many waiters', () => {
  let ensemble: Ensemble
  let clients: Client[]
  let cost = 0
  let undo: (() => void)[]

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    clients = await Promise.all(upTo(3).map(() => ensemble.client(1)))
    undo = (['exists', 'getChildren'] as const).map(name =>
      replaceMethod(Client.prototype, name, (read: (path: string) => Promise<unknown>) => {
        return async function (this: Client, ...args: [string]) {
          const answer = await read.apply(this, args)
          cost += READ + (Array.isArray(answer) ? answer.length : 0)
          return answer as never
        }
      }),
    )
    undo.push(
      replaceMethod(Watches.prototype, 'event', event => {
        return function (this: Watches, received) {
          if (received.siblings !== undefined) cost += READ + received.siblings.length
          event.call(this, received)
        }
      }),
    )
  })
  afterEach(() => {
    for (const each of undo) each()
    return ensemble.close()
  })

  async function expectLinear(run: (count: number, path: string) => Promise<unknown>): Promise<void> {
    const costOf = async (count: number): Promise<number> => {
      cost = 0
      await ensemble.run(run(count, `/${count}`))
      return cost / count
    }
    const few = await costOf(15)
    expect(await costOf(150)).to.be.below(2 * few)
  }

  for (const [name, use] of Object.entries(uses))
    it(`for ${name} cost in proportion to their number`, () =>
      expectLinear((count, path) => Promise.all(upTo(count).map(n => use(clients[n % 3]!, path, () => n, n)))))

  it('that come one by one from several clients cost in proportion, and are served in order', () =>
    expectLinear(async (count, path) => {
      const first = await new Lock(clients[0]!, path).acquire()
      const [served, calls]: [number[], Promise<unknown>[]] = [[], []]
      for (const n of upTo(count)) {
        calls.push(new Lock(clients[n % 3]!, path).run(() => served.push(n)))
        await clients[n % 3]!.set(path, undefined)
        await clients[n % 3]!.set(path, undefined)
      }
      await Promise.all([first.release(), ...calls])
      expect(served).to.deep.equal(upTo(count))
    }))

  it('of one client are served in the order of their calls, and those that give up leave nothing', async () => {
    const [lock, served, giving] = [new Lock(clients[0]!, '/a/b'), [] as number[], new AbortController()]
    const calls = upTo(120).map(n => resultOf(lock.run(() => served.push(n), n % 2 ? {} : { signal: giving.signal })))
    giving.abort()
    await Promise.all(calls)
    expect(served).to.deep.equal(upTo(120).filter(n => n % 2))
    expect(await contentOf(clients[0]!, '/a/b')).to.deep.equal([])
  })

  it('for the same path in different chroots do not meet', async () => {
    const zk = clients[0]!
    for (const path of ['/a', '/b']) await zk.create(path)
    await Promise.all(['/a', '/b'].map(path => new Lock(zk.chroot(path), '/lock').acquire({ timeout: 5_000 })))
  })
})
