import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { ZooKeeperError } from '../../../../lib/index.ts'
import { Counter } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.ts'
import { refused } from '../../../support/refusal.ts'

describe('a counter without a ttl', () => {
  for (const amount of [0, 5, -10])
    it(`is refused at a path that is in use with one, at the value ${amount}`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await ensemble.client()
      const [expiring, lasting] = [new Counter(zk, '/hits', { ttl: 60_000 }), new Counter(zk, '/hits')]
      await Promise.all([expiring.add(amount), ensemble.advance(10)])
      const [added] = await ensemble.run(Promise.all([expiring.add(0), refused(lasting.add(), 'BAD_ARGUMENTS')]))
      await refused(lasting.get(), 'BAD_ARGUMENTS')
      await refused(firstValueFrom(lasting.value$), 'BAD_ARGUMENTS')
      expect([added, await expiring.get()]).to.deep.equal([amount, amount])
      await ensemble.advance(300_000)
      expect([await lasting.add(amount), await lasting.add(0), await lasting.get()]).to.deep.equal(
        Array(3).fill(amount),
      )
    })
})

describe('a read of a counter with a ttl', () => {
  it('writes nothing while the expiry is far', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const counter = new Counter(zk, '/hits', { ttl: 3_600_000 })
    await counter.add(3)
    const { zxid } = await zk.get('/hits')
    expect([await counter.get(), await firstValueFrom(counter.value$)]).to.deep.equal([3, 3])
    expect((await zk.get('/hits')).zxid).to.equal(zxid)
  })

  for (const code of ['QUOTA_EXCEEDED', 'OVERLOADED'] as const)
    it(`uses its own clock while writes fail with ${code}`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await ensemble.client()
      const counter = new Counter(zk, '/hits', { ttl: 3000 })
      await counter.add(3)
      zk.multi = () => Promise.reject(new ZooKeeperError(code, 'refused'))
      expect(await counter.get({ timeout: 100 })).to.equal(3)
      await ensemble.advance(3500)
      expect(await counter.get({ timeout: 100 })).to.equal(0)
    })
})
