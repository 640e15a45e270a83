/** Mirrors and settings whose own path an ACL hides. */
import { expect } from 'chai'
import { type Client, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, settings } from '../../../../lib/index.js'
import { record } from '../../../support/peers/observations.js'
import { refused } from '../../../support/refusal.js'
import { expected } from '../differences.js'
import { suite } from '../suite.js'
import { unprivilegedAt } from '../unprivileged.js'

const POLL_MS = 10_500
const hidden = { acl: CREATOR_ALL_ACL }
const defaults = { retries: 2, name: 'default' }

export const hiddenRootSuite = suite('W17: a hidden root', ({ bench, it, simulated, beforeEach }) => {
  let owner: Client<string>
  let zk: Client<string>
  beforeEach(async () => {
    owner = await unprivilegedAt(bench, 1)
    zk = await unprivilegedAt(bench, 1)
    await owner.addAuth('digest', 'alice:secret')
  })

  it('is loaded only when the client may read it', async () => {
    await owner.create('/config', '{ "retries": 5 }', hidden)
    await zk.sync()
    const config = await settings(zk, '/config', { defaults })
    expect([config.state, config.value.retries]).to.deep.equal(['loading', 2])
    await owner.setAcl('/config', OPEN_ACL_UNSAFE)
    await bench.until(() => config.state === 'live')
    expect(config.value.retries).to.equal(5)
  })

  simulated('fails a call with wait: true', async () => {
    await owner.create('/config', '{}', hidden)
    await refused(settings(zk, '/config', { defaults, wait: true, timeout: 3000 }), 'NO_AUTH')
  })

  simulated('leaves the last values in place, until it is readable again', async () => {
    await owner.create('/config', '{ "retries": 4 }')
    await owner.create('/config/name', 'a')
    const config = await settings(zk, '/config', { defaults })
    const values = record(config.value$)
    await bench.advance(POLL_MS)
    await owner.setAcl('/config', CREATOR_ALL_ACL)
    await owner.setAcl('/config/name', CREATOR_ALL_ACL)
    await owner.set('/config', '{ "retries": 5 }')
    await bench.advance(POLL_MS)
    expect(config.state).to.equal('stale')
    await zk.sync()
    await owner.delete('/config/name')
    await owner.setAcl('/config', OPEN_ACL_UNSAFE)
    await bench.until(() => config.state === 'live')
    expect(values.values).to.deep.equal([
      { retries: 4, name: 'a' },
      { retries: 5, name: 'default' },
    ])
  })

  simulated('is noticed when it is created and deleted', async () => {
    const mirror = await zk.mirror('/config')
    await owner.create('/config', 'x', hidden)
    await bench.advance(POLL_MS)
    expect(mirror.state).to.equal('stale')
    await owner.delete('/config')
    await bench.until(() => mirror.state === 'live')
  })

  simulated("does not hide a readable child from a peer's own client", async () => {
    await owner.create('/tenants', 'x', hidden)
    const mirror = await zk.mirror('/tenants')
    await owner.create('/tenants/a', '1')
    await owner.set('/tenants/a', '2')
    await bench.settle()
    expect([mirror.state, mirror.get('a')]).to.deep.equal(
      expected('mirrorsSeeAcls', bench) ? ['live', '2'] : ['loading', undefined],
    )
  })
})
