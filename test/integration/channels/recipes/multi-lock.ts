/** MultiLock: all of its locks or none, without deadlock (K14). */
import { expect } from 'chai'
import { op } from '../../../../lib/index.ts'
import { Lock, MultiLock } from '../../../../lib/recipes/index.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { loseAnswers } from './lost-answers.ts'

const [A, B, C] = ['/locks/a', '/locks/b', '/locks/deep/c']

export const multiLockSuite = suite('MultiLock', ({ bench, it }) => {
  const contenders = async (...paths: string[]): Promise<number[]> => {
    const zk = await bench.client(1)
    await zk.sync()
    return Promise.all(paths.map(async path => (await zk.exists(path))?.numChildren ?? 0))
  }

  it('K14: serves holders of overlapping paths one at a time, with fences in order at each path', async () => {
    const held = new Set<string>()
    const fences = new Map<string, number>()
    const sets = [[A, B], [B, C], [C, A], [B]]
    const work = sets.map(async (paths, index) => {
      const zk = await bench.client((index % 3) + 1)
      const lock = paths.length === 1 ? new Lock(zk, paths[0]!) : new MultiLock(zk, paths)
      for (const _ of upTo(4))
        await lock.run(async ({ fence }) => {
          for (const path of paths) {
            expect([held.has(path), fence > (fences.get(path) ?? 0)], path).to.deep.equal([false, true])
            held.add(path)
            fences.set(path, fence)
          }
          await zk.sync()
          for (const path of paths) held.delete(path)
        })
    })
    await bench.run(Promise.all(work))
    expect(await contenders(A, B, C)).to.deep.equal([0, 0, 0])
  })

  it('K14: takes none of its locks while a Lock holds one', async () => {
    const zk = await bench.client(1)
    const locks = new MultiLock(zk, [B, A, B])
    expect([locks.path, locks.paths]).to.deep.equal([A, [A, B]])
    const single = await new Lock(zk, B).acquire()
    expect(await locks.tryAcquire()).to.equal(undefined)
    expect(await resultOf(locks.acquire({ timeout: 200 }))).to.equal('OPERATION_TIMEOUT')
    await (await new Lock(zk, A).acquire()).release()
    await single.release()
    await (await new Lock(zk, B).acquire()).release()
    const lease = await locks.tryAcquire()
    expect([await new Lock(zk, A).tryAcquire(), await new Lock(zk, B).tryAcquire()]).to.deep.equal([
      undefined,
      undefined,
    ])
    await lease!.release()
    expect(await resultOf(zk.multi([lease!.check(), op.check('/')]))).to.equal('NO_NODE')
  })

  it('loses its lease with any of its znodes, and frees the others', async () => {
    const zk = await bench.client(1)
    const lease = await new MultiLock(zk, [A, B]).acquire()
    await zk.delete(`${B}/${(await zk.getChildren(B))[0]}`)
    expect((await bench.run(lease.lost))?.code).to.equal('LEASE_LOST')
    await lease.release()
    expect(await contenders(A, B)).to.deep.equal([0, 0])
  })

  it('K6: joins once although the answer is lost', async () => {
    const zk = await bench.client(1)
    const left = loseAnswers(zk, 'multi')
    await bench.run(new MultiLock(zk, [A, C]).run(async () => expect(await contenders(A, C)).to.deep.equal([1, 1])))
    expect([left(), await contenders(A, C)]).to.deep.equal([0, [0, 0]])
  })

  it('passes all locks on when its process dies', { faults: [3] }, async () => {
    await new MultiLock(await bench.client(3), [A, B]).acquire()
    const next = new MultiLock(await bench.client(1), [B, A]).acquire()
    bench.kill(3)
    await bench.expiry()
    await (await bench.run(next)).release()
  })

  it("passes the caller's signal to the lease in run", async () => {
    const caller = new AbortController()
    const work = ({ signal }: { readonly signal: AbortSignal }): boolean => {
      caller.abort()
      return signal.aborted
    }
    expect(await new MultiLock(await bench.client(1), [A, B]).run(work, { signal: caller.signal })).to.equal(true)
  })

  it('takes from 1 to 100 valid paths', async () => {
    const zk = await bench.client(1)
    const paths = (count: number) => upTo(count).map(n => `/locks/${n}`)
    for (const invalid of [[], paths(101), ['/a', 'b'], '/a'])
      expect(() => new MultiLock(zk, invalid as string[])).to.throw(/^BAD_ARGUMENTS/)
    await new MultiLock(zk, paths(100)).run(async () => expect(await zk.countDescendants('/locks')).to.equal(200))
  })
})
