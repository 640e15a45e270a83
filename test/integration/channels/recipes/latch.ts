/** The latch: each part counts once, even if its answer is lost. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { Latch } from '../../../../lib/recipes/index.ts'
import { resultOf, watched } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { loseAnswers } from './lost-answers.ts'

export const latchSuite = suite('Latch', ({ bench, it }) => {
  const latchAt = async (id: number, count = 3) => new Latch(await bench.client(id), '/latches/a', { count })

  it('opens when all parts are done, and stays open', async () => {
    const [one, two] = [await latchAt(1), await latchAt(2)]
    const open = watched(one.wait())
    expect(await two.countDown()).to.equal(2)
    expect(await bench.run(Promise.all([one.countDown(), two.countDown()]))).to.have.members([0, 1])
    await bench.settle()
    expect(open()).to.equal(true)
    await bench.run(two.wait())
    expect(await one.countDown()).to.equal(0)
    expect(await bench.run(firstValueFrom(one.remaining$))).to.equal(0)
  })

  it('counts a named part once, whichever process reports it', async () => {
    const [one, two] = [await latchAt(1), await latchAt(2)]
    expect(await one.countDown({ part: 'a' })).to.equal(2)
    expect(await two.countDown({ part: 'a' })).to.equal(2)
    expect(await bench.run(firstValueFrom(two.remaining$))).to.equal(2)
  })

  it('counts a part once, although its answer was lost', async () => {
    const zk = await bench.client(1)
    const left = loseAnswers(zk, 'multi')
    const latch = new Latch(zk, '/latches/a', { count: 3 })
    expect(await bench.run(latch.countDown())).to.equal(2)
    expect(left()).to.equal(0)
  })

  it('refuses another count, and wrong arguments', async () => {
    await (await latchAt(1)).countDown()
    expect(await resultOf((await latchAt(2, 4)).countDown())).to.equal('BAD_ARGUMENTS')
    expect(await resultOf((await latchAt(2)).countDown({ part: 'a/b' }))).to.equal('BAD_ARGUMENTS')
    const zk = await bench.client(1)
    for (const count of [0, 1.5, undefined]) expect(() => new Latch(zk, '/a', { count } as never)).to.throw('BAD_ARG')
  })
})
