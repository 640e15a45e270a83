/** What holds for queues, schedules, groups, barriers and counters alike: ACLs, refusals, limits and cost. */
import { createHash } from 'node:crypto'
import { expect } from 'chai'
import { Client, json, Permission, raw } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'

const { Barrier, Counter, DoubleBarrier, Group, IdAllocator, Latch, Partition, PersistentNode, Queue, Schedule } =
  recipes

/** Each resolves when the recipe has znodes of all its kinds. */
type Use = (zk: Client<unknown>, path: string, options: recipes.AclOptions) => Promise<unknown>
const uses: Record<string, Use> = {
  Barrier: (zk, path, options) => new Barrier(zk, path, options).set(),
  Counter: (zk, path, options) => new Counter(zk, path, options).add(),
  DoubleBarrier: (zk, path, options) => new DoubleBarrier(zk, path, { ...options, members: 1 }).enter(),
  Group: (zk, path, options) => new Group(zk, path, options).join(),
  IdAllocator: (zk, path, options) => new IdAllocator(zk, path, options).next(),
  Latch: (zk, path, options) => new Latch(zk, path, { ...options, count: 1 }).countDown(),
  Partition: (zk, path, options) =>
    new Promise((resolve, reject) => new Partition(zk, path, 1, options).run(resolve).catch(reject)),
  PersistentNode: (zk, path, options) => new PersistentNode(zk, path, 1, options).present(),
  async Queue(zk, path, options) {
    const queue = new Queue(zk, path, options)
    await queue.putAll([1, 2, 3])
    await queue.put(4, { delay: 60_000 })
    await (await queue.take()).retry({ delay: 60_000 })
    for (const _ of upTo(2)) await (await queue.take()).fail('no use')
    await queue.putBack((await queue.dead())[0]!)
    await queue.take()
    await new Promise(resolve => {
      queue.take().catch(() => undefined)
      zk.children$(`${path}/takers`).subscribe(({ children }) => children.length > 0 && resolve(undefined))
    })
  },
  async Schedule(zk, path, options) {
    const schedule = await Schedule.open(zk, path, '* * * * * *', options)
    await new Promise((resolve, reject) => schedule.run(resolve).catch(reject))
  },
}

const ANN = `ann:${createHash('sha1').update('ann:secret').digest('base64')}`
const forAnn = (perms: number) => [{ perms, scheme: 'digest', id: ANN }]

describe('every recipe without a wait queue of its own', () => {
  let ensemble: Ensemble
  let root: Client<unknown>
  const unprivileged = () => ensemble.client<unknown>(1, { codec: json, identities: [] })

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    root = await ensemble.client(1, { codec: json })
    await root.create('/app', undefined, { acl: forAnn(Permission.ALL) })
  })
  afterEach(() => ensemble.close())

  for (const [name, use] of Object.entries(uses)) {
    it(`${name} gives its znodes the ACL of the nearest ancestor, or that of its option`, async () => {
      const zk = await unprivileged()
      await zk.addAuth('digest', 'ann:secret')
      const given = forAnn(Permission.ALL - Permission.ADMIN)
      await ensemble.run(use(zk, '/app/inherited/a', {}))
      await ensemble.run(use(zk, '/app/given/a', { acl: given }))
      expect(await root.getChildren('/app')).to.include.members(['inherited', 'given'])
      for await (const { path } of root.withCodec(raw).walk('/app')) {
        const isGiven = path.startsWith(name === 'PersistentNode' ? '/app/given/a' : '/app/given')
        expect((await root.getAcl(path)).acl, path).to.deep.equal(isGiven ? given : forAnn(Permission.ALL))
      }
    })

    it(`K5: ${name} rejects where it can never succeed`, async () => {
      const zk = await unprivileged()
      await zk.create('/ephemeral', undefined, { ephemeral: true })
      for (const [client, path, code] of [
        [zk, '/app/a/b', 'NO_AUTH'],
        [zk, '/ephemeral/a/b', 'NO_CHILDREN_FOR_EPHEMERALS'],
        [zk.chroot('/missing'), '/a', 'NO_NODE'],
        [zk.chroot('/missing'), '/a/b', 'NO_NODE'],
      ] as const) {
        // A queue creates its chroot, like any other missing ancestor.
        const expected = name === 'Queue' && code === 'NO_NODE' ? 'undefined' : code
        expect(await ensemble.run(resultOf(use(client, path, {}))), path).to.equal(expected)
      }
    })
  }

  it('runs a schedule with startWithin 0', async () => {
    let runs = 0
    const schedule = await Schedule.open(root, '/s', '* * * * * *', { startWithin: 0 })
    schedule.run(() => runs++).catch(() => undefined)
    await ensemble.advance(5000)
    expect(runs).to.be.within(4, 5)
  })

  const crowds: Record<string, (path: string, count: number) => Promise<unknown>> = {
    'a part of a latch': (path, count) => new Latch(root, path, { count }).countDown(),
    async 'a member of a double barrier'(path, members) {
      const barrier = new DoubleBarrier(root, path, { members })
      await barrier.enter()
      await barrier.leave()
    },
    async 'an item of a queue'(path) {
      queues[path] ??= new Queue(root, path)
      const [item] = await Promise.all([queues[path].take(), queues[path].put(1)])
      await item.done()
    },
  }
  const queues: Record<string, recipes.Queue<unknown>> = {}
  for (const [name, join] of Object.entries(crowds))
    it(`has a cost for ${name} that does not grow with their number`, async () => {
      let cost = 0
      const undo = (['multi', 'getChildren'] as const).map(method =>
        replaceMethod(Client.prototype, method, (call: (...args: never[]) => Promise<unknown>) => {
          return async function (this: Client, ...args: never[]) {
            cost += 10
            const answer = await call.apply(this, args)
            cost += (answer as unknown[]).length
            return answer as never
          }
        }),
      )
      const costOf = async (count: number): Promise<number> => {
        cost = 0
        await ensemble.run(Promise.all(upTo(count).map(() => join(`/${count}`, count))))
        return cost / count
      }
      try {
        const few = await costOf(12)
        expect(await costOf(120)).to.be.below(2 * few)
      } finally {
        for (const each of undo) each()
      }
    })
})

describe('a call of a recipe whose peer has no quorum', () => {
  it('K5: ends at its timeout, and its write continues', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const id = (ensemble.leader()! % 3) + 1
    const zk = await ensemble.client<unknown>(id, { codec: json, sessionTimeoutMs: 30_000 })
    const group = new Group(zk, '/group')
    const [staying, leaving] = [await group.join({ name: 'a' }), await group.join({ name: 'b' })]
    const [kept, closed] = [new PersistentNode(zk, '/kept', 1), new PersistentNode(zk, '/closed', 1)]
    const barrier = new DoubleBarrier(zk, '/barrier', { members: 1 })
    const queue = new Queue(zk, '/queue')
    await Promise.all([kept.present(), closed.present(), barrier.enter(), queue.putAll([1, 2, 3])])
    const items = [await queue.take(), await queue.take(), await queue.take()] as const
    ensemble.partition([[id]])
    const start = ensemble.clock.now()
    const limit = { timeout: 1000 }
    const writes = [
      staying.update({ health: 'down' }, limit),
      kept.set(2, limit),
      items[0].done([], limit),
      items[1].retry({ ...limit, delay: 60_000 }),
      items[2].fail('no use', limit),
    ].map(call => call.catch(({ code, outcome }) => `${code} ${outcome}`))
    const ends = [leaving.leave(limit), closed.close(limit), barrier.leave(limit)].map(resultOf)
    expect(await Promise.all(writes)).to.deep.equal(writes.map(() => 'OPERATION_TIMEOUT unknown'))
    expect(await Promise.all(ends)).to.deep.equal(ends.map(() => 'OPERATION_TIMEOUT'))
    expect(ensemble.clock.now() - start).to.be.below(1100)
    ensemble.heal()
    await ensemble.advance(5000)
    await staying.update({ address: 'here' })
    expect((await zk.get('/group/a')).value).to.deep.equal({ address: 'here', health: 'down' })
    expect([(await zk.get('/kept')).value, await zk.exists('/closed')]).to.deep.equal([2, undefined])
    expect([await queue.size(), (await queue.dead()).length]).to.deep.equal([2, 1])
  })
})
