/** Recipes of a client that may write to its own subtree only, as on an ensemble that several teams share. */
import { expect } from 'chai'
import { type Client, READ_ACL_UNSAFE } from '../../../../lib/index.ts'
import { Barrier, Counter, DoubleBarrier, Group, Latch, Lock, Queue, Semaphore } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { unprivilegedAt } from '../unprivileged.ts'

const uses: Record<string, (zk: Client<string>, path: string) => Promise<unknown>> = {
  Barrier: (zk, path) => new Barrier(zk, path).set(),
  Counter: (zk, path) => new Counter(zk, path).add(),
  DoubleBarrier: (zk, path) => new DoubleBarrier(zk, path, { members: 1 }).enter(),
  Group: (zk, path) => new Group(zk, path).join(),
  Latch: (zk, path) => new Latch(zk, path, { count: 1 }).countDown(),
  Lock: (zk, path) => new Lock(zk, path).acquire(),
  Queue: (zk, path) => new Queue(zk, path).put('a'),
  Semaphore: (zk, path) => new Semaphore(zk, path, { permits: 1 }).acquire(),
}

export const permissionsSuite = suite('recipes under ACLs', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  beforeEach(async () => {
    zk = await unprivilegedAt(bench, 1)
    await zk.create('/teams/ours', undefined, { parents: true })
    await zk.setAcl('/teams', READ_ACL_UNSAFE)
  })

  for (const [name, use] of Object.entries(uses))
    it(`${name} works in the subtree of its client, and is refused outside`, async () => {
      await use(zk, '/teams/ours/a/b')
      expect(await resultOf(use(zk, '/teams/theirs/a/b'))).to.equal('NO_AUTH')
    })

  it('Semaphore works at the top of that subtree', () => new Semaphore(zk, '/teams/ours', { permits: 1 }).acquire())
})
