import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { ZooKeeperError } from '../../../../lib/index.js'
import { Counter } from '../../../../lib/recipes/index.js'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.js'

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
