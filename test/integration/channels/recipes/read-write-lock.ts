/** The read-write lock: shared and exclusive holders, the order, and the znodes of Curator and kazoo. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { Lock, lead, leader$, MultiLock, ReadWriteLock } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { held, inOrder } from './contenders.ts'

export const readWriteLockSuite = suite('ReadWriteLock', ({ bench, it }) => {
  const lockAt = async (id: number) => new ReadWriteLock(await bench.client(id), '/locks/rw', { name: `${id}` })

  const queue = (...sides: readonly ('read' | 'write')[]) =>
    inOrder(bench, sides, (zk, name, side) => new ReadWriteLock(zk, '/locks/rw', { name })[side].acquire())

  it('has many readers or one writer, and no reader overtakes a waiting writer', async () => {
    const granted = await queue('read', 'read', 'write', 'read', 'read', 'write')
    expect(held(granted)).to.deep.equal([0, 1])
    await granted[1]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([0])
    await granted[0]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([2])
    await granted[2]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([3, 4])
    await Promise.all([granted[3]!.release(), granted[4]!.release()])
    await bench.settle()
    expect(held(granted)).to.deep.equal([5])
  })

  it('K3: takes turns with a Lock, a MultiLock and a leader at its path', async () => {
    const kinds = ['read', 'lock', 'read', 'several', 'write', 'lock'] as const
    const granted = await inOrder(bench, kinds, (zk, name, kind) => {
      if (kind === 'lock') return new Lock(zk, '/locks/rw', { name }).acquire()
      if (kind === 'several') return new MultiLock(zk, ['/locks/rw', '/locks/other'], { name }).acquire()
      return new ReadWriteLock(zk, '/locks/rw', { name })[kind].acquire()
    })
    for (const index of kinds.keys()) {
      expect(held(granted)).to.deep.equal([index])
      await granted[index]!.release()
      await bench.settle()
    }
    const reading = await (await lockAt(1)).read.acquire()
    const zk = await bench.client(2)
    expect(await new Lock(zk, '/locks/rw').tryAcquire()).to.equal(undefined)
    expect(await bench.run(resultOf(lead(zk, '/locks/rw', async () => 1, { timeout: 0 })))).to.equal(
      'OPERATION_TIMEOUT',
    )
    expect(await bench.run(firstValueFrom(leader$(zk, '/locks/rw')))).to.equal(undefined)
    await reading.release()
  })

  it('shows the holders and waiters of each side', async () => {
    const granted = await queue('read', 'read', 'write', 'read')
    const { read, write } = await lockAt(1)
    const names = async (side: typeof read) => [
      (await bench.run(firstValueFrom(side.holders$))).map(({ name }) => name),
      (await bench.run(firstValueFrom(side.waiters$))).map(({ name }) => name),
    ]
    expect(await names(read)).to.deep.equal([['1', '2'], ['1']])
    expect(await names(write)).to.deep.equal([[], ['3']])
    expect(held(granted)).to.deep.equal([0, 1])
  })

  it('is tried without waiting', async () => {
    const [one, two] = [await lockAt(1), await lockAt(2)]
    const reading = await one.read.tryAcquire()
    expect(reading).not.to.equal(undefined)
    expect(await two.write.tryAcquire()).to.equal(undefined)
    await (await two.read.tryAcquire())!.release()
    await reading!.release()
    await bench.settle()
    await using writing = await two.write.tryAcquire()
    expect(writing).not.to.equal(undefined)
    expect(await one.read.tryAcquire()).to.equal(undefined)
    expect(await one.write.tryAcquire()).to.equal(undefined)
  })

  it('passes from a reader that was cut off to the writer, after the reader knows', { faults: [1] }, async () => {
    const granted = await queue('read', 'write')
    let lostAt = 0
    granted[0]!.signal.addEventListener('abort', () => {
      lostAt = bench.clock.now()
    })
    bench.cut(1)
    await bench.until(() => granted[1] !== undefined)
    expect(lostAt).to.be.above(0).and.below(bench.clock.now())
  })

  for (const [client, reader, writer] of [
    ['Curator', '_c_00000000-0000-4000-a000-000000000000-__READ__', '_c_00000000-0000-4000-a000-000000000000-__WRIT__'],
    ['kazoo', '0123456789abcdef0123456789abcdef__rlock__', '0123456789abcdef0123456789abcdef__lock__'],
  ] as const)
    it(`waits for the znodes of ${client}`, async () => {
      const other = await bench.client(3)
      const { read, write } = await lockAt(1)
      const theirs = { ephemeral: true, sequential: true, parents: true }
      const reading = await other.create(`/locks/rw/${reader}`, undefined, theirs)
      expect(await write.tryAcquire()).to.equal(undefined)
      await (await read.tryAcquire())!.release()
      await other.delete(reading)
      const writing = await other.create(`/locks/rw/${writer}`, undefined, theirs)
      expect(await read.tryAcquire()).to.equal(undefined)
      expect(await write.tryAcquire()).to.equal(undefined)
      await other.delete(writing)
      await bench.settle()
      await (await write.tryAcquire())!.release()
    })
})
