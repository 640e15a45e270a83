/** Running streams whose own path an ACL hides for a while. */
import { expect } from 'chai'
import { map } from 'rxjs'
import { type Client, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE } from '../../../../lib/index.ts'
import { record } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { unprivilegedAt } from '../unprivileged.ts'

const POLL_MS = 11_000

export const hiddenStreamsSuite = suite('W22: streams of a hidden path', ({ bench, simulated, beforeEach }) => {
  let owner: Client<string>
  let zk: Client<string>
  /** The last state or the end of data$, exists$, children$ and subtree$. */
  let shown: () => unknown[]
  beforeEach(async () => {
    owner = await unprivilegedAt(bench, 1)
    zk = await unprivilegedAt(bench, 1)
    await owner.addAuth('digest', 'alice:secret')
    await owner.create('/shop', '1')
    await owner.create('/shop/a', 'a1')
    const show = <S extends { stale: boolean }>(read: (state: S) => unknown) =>
      map((state: S) => `${state.stale ? 'stale ' : ''}${read(state) ?? ''}`)
    const streams = [
      zk.data$('/shop').pipe(show(({ value }) => value)),
      zk.exists$('/shop').pipe(show(({ stat }) => stat && `v${stat.version}`)),
      zk.children$('/shop').pipe(show(({ children }) => children)),
      zk.subtree$('/shop').pipe(show(({ znodes }) => [...znodes.values()].map(({ value }) => value).sort())),
    ].map(stream => record(stream))
    shown = () => streams.map(({ values, ends }) => ends[0] ?? values.at(-1))
    await bench.settle()
  })

  async function changeHidden(): Promise<void> {
    await owner.setAcl('/shop', CREATOR_ALL_ACL)
    await owner.set('/shop', '2')
    await owner.create('/shop/b', 'b1', { acl: CREATOR_ALL_ACL })
  }
  async function afterPoll(): Promise<unknown[]> {
    await bench.advance(POLL_MS)
    return shown()
  }

  simulated('are stale, follow what they may read, and catch up with each step of the repair', async () => {
    await changeHidden()
    expect(await afterPoll()).to.deep.equal(['stale 1', 'stale v0', 'stale a', 'stale 1,a1'])
    await owner.set('/shop/a', 'a2')
    await bench.settle()
    expect(shown()[3]).to.equal('stale 1,a2')
    await owner.setAcl('/shop', OPEN_ACL_UNSAFE)
    expect(await afterPoll()).to.deep.equal(['2', 'v1', 'a,b', 'stale 2,a2'])
    await owner.setAcl('/shop/b', OPEN_ACL_UNSAFE)
    expect(await afterPoll()).to.deep.equal(['2', 'v1', 'a,b', '2,a2,b1'])
  })

  for (const when of ['before', 'after'])
    simulated(`outlive further subscribers that come ${when} the poll`, async () => {
      await changeHidden()
      if (when === 'after') await afterPoll()
      else await zk.create('/other', '')
      record(zk.data$('/shop')).stop()
      await bench.settle()
      const further = [record(zk.data$('/shop')), record(zk.exists$('/shop')), record(zk.children$('/shop'))]
      record(zk.subtree$('/shop'))
      await bench.settle()
      expect(further.flatMap(({ ends }) => ends)).to.deep.equal(Array(3).fill('NO_AUTH'))
      expect(await afterPoll()).to.deep.equal(['stale 1', 'stale v0', 'stale a', 'stale 1,a1'])
      for (const path of ['/shop', '/shop/b']) await owner.setAcl(path, OPEN_ACL_UNSAFE)
      expect(await afterPoll()).to.deep.equal(['2', 'v1', 'a,b', '2,a1,b1'])
    })

  simulated('notice an ACL that is repaired between two polls, as does a mirror', async () => {
    const mirror = await zk.mirror('/shop')
    await changeHidden()
    for (const path of ['/shop', '/shop/b']) await owner.setAcl(path, OPEN_ACL_UNSAFE)
    await owner.set('/shop', '3')
    expect([...(await afterPoll()), mirror.get('b')]).to.deep.equal(['3', 'v2', 'a,b', '3,a1,b1', 'b1'])
  })

  simulated('notice a hidden deletion, a hidden creation and a login', async () => {
    await owner.delete('/shop/a')
    await bench.settle()
    await owner.setAcl('/shop', CREATOR_ALL_ACL)
    await owner.delete('/shop')
    expect(await afterPoll()).to.deep.equal(['', '', '', ''])
    await owner.create('/shop', '4', { acl: CREATOR_ALL_ACL })
    expect(await afterPoll()).to.deep.equal(Array(4).fill('stale '))
    await zk.addAuth('digest', 'alice:secret')
    expect(await afterPoll()).to.deep.equal(['4', 'v0', '', '4'])
  })
})
