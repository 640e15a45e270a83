/** The barrier: which waits it blocks, and what a crash changes. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { Barrier } from '../../../../lib/recipes/index.ts'
import { resultOf, watched } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const barrierSuite = suite('Barrier', ({ bench, it }) => {
  const barrierAt = async (id: number) => new Barrier(await bench.client(id), '/barriers/a')

  it('blocks waiters while it is set', async () => {
    const [one, two, three] = [await barrierAt(1), await barrierAt(2), await barrierAt(3)]
    await one.wait()
    await one.set()
    await one.set()
    const over = [watched(two.wait()), watched(three.wait())]
    await bench.settle(5_000)
    expect(over.map(each => each())).to.deep.equal([false, false])
    expect(await bench.run(firstValueFrom(two.isSet$))).to.equal(true)
    await one.remove()
    await one.remove()
    await bench.settle()
    expect(over.map(each => each())).to.deep.equal([true, true])
  })

  it('releases its waiters, although it is set again at once', { faults: [2] }, async () => {
    const one = await barrierAt(1)
    const two = new Barrier(await bench.client(2, { sessionTimeoutMs: 40_000 }), '/barriers/a')
    await one.set()
    const over = watched(two.wait())
    await bench.settle()
    // Process 2 learns of both changes only after the second one.
    bench.cut(2)
    await one.remove()
    await one.set()
    bench.heal()
    await bench.until(over)
  })

  it('stays set when the process that has set it dies', { faults: [1] }, async () => {
    const two = await barrierAt(2)
    await (await barrierAt(1)).set()
    bench.kill(1)
    await bench.expiry()
    expect(await resultOf(two.wait({ timeout: 1_000 }))).to.equal('OPERATION_TIMEOUT')
  })

  it('ends every wait when the client is closed', async () => {
    const zk = await bench.client(1)
    const barrier = new Barrier(zk, '/barriers/a')
    await barrier.set()
    const waiting = resultOf(barrier.wait())
    await bench.settle()
    await zk.close()
    expect(await bench.run(waiting)).to.equal('CLOSED')
  })
})
