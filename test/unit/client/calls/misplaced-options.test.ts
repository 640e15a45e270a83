import { expect } from 'chai'
import { refused } from '../../../support/refusal.ts'
import { onePeer } from '../shared/one-peer.ts'

describe('options in the place of the value of create', () => {
  const world = onePeer()

  it('are refused', async () => {
    await refused(world.zk.create('/a', { ephemeral: true }), 'BAD_ARGUMENTS', 'not-applied')
    expect(await world.zk.exists('/a')).to.equal(undefined)
  })

  it('are a value if options follow, or beside another field', async () => {
    await world.zk.create('/a', { ephemeral: true }, {})
    await world.zk.create('/b', { ephemeral: true, name: 'b' })
    expect(await world.stored('/a')).to.deep.equal({ ephemeral: true })
  })
})
