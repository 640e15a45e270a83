/** The member list. The checks share their ensembles, so integration/members/reconfigure.test.ts has the changes. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const membersSuite = suite('Client, members', ({ bench, it }) => {
  it('memberList, memberList$: list the members, also under a chroot', async () => {
    const zk = await bench.client(1, { chroot: '/elsewhere' })
    const list = await zk.memberList({ fresh: true })
    expect(list.members).to.include.keys('1', '2', '3')
    expect(list.members[1]!.address).to.include('://')
    expect(await bench.run(firstValueFrom(zk.memberList$()))).to.deep.equal(list)
  })

  it('reconfigure: checks its arguments, and is refused by default', async () => {
    const zk = await bench.client(1)
    expect(await resultOf(zk.reconfigure({ leave: [0] }))).to.equal('BAD_ARGUMENTS')
    expect(await resultOf(zk.reconfigure({ leave: [3] }))).to.equal('RECONFIG_DISABLED')
  })
})
