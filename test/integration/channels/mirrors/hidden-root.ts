/** Mirrors and settings whose own path an ACL hides. */
import { expect } from 'chai'
import { type Client, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, op, settings, text } from '../../../../lib/index.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'
import { unprivilegedAt } from '../unprivileged.ts'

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
    expect(config.state).to.equal('loading')
    expect(() => config.value).to.throw('NO_AUTH')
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

  simulated('does not stop the values that the client may still read', async () => {
    await owner.create('/config/retries', '3', { parents: true })
    await owner.create('/config/name', 'a')
    const config = await settings(zk, '/config', { defaults })
    await owner.setAcl('/config', CREATOR_ALL_ACL)
    await bench.advance(POLL_MS)
    await owner.multi([op.set('/config/retries', '4'), op.delete('/config/name')])
    await bench.settle()
    expect(config.value).to.deep.equal({ retries: 4, name: 'default' })
    expect(config.state).to.equal(expected('mirrorsSeeAcls', bench) ? 'live' : 'stale')
    await owner.setAcl('/config/retries', CREATOR_ALL_ACL)
    await owner.create('/config/name', 'b')
    await bench.advance(POLL_MS)
    expect([config.state, config.value]).to.deep.equal(['stale', { retries: 4, name: 'b' }])
  })

  simulated('keeps its own values beside those that go on, also after an outage', async () => {
    await owner.create('/config', '{ "retries": 4 }')
    await owner.create('/config/name', 'a')
    const config = await settings(zk, '/config', { defaults })
    await owner.setAcl('/config', CREATOR_ALL_ACL)
    await bench.advance(POLL_MS)
    bench.cut(1)
    await bench.advance(60_000)
    await (await bench.client(2, { codec: text })).set('/config/name', 'b')
    bench.heal()
    await bench.until(() => config.value.name === 'b')
    expect([config.state, config.value.retries]).to.deep.equal(['stale', 4])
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
    if (!expected('mirrorsSeeAcls', bench)) return void expect(() => mirror.get('a')).to.throw('NO_AUTH')
    expect([mirror.state, mirror.get('a')]).to.deep.equal(['live', '2'])
    await owner.setAcl('/tenants/a', CREATOR_ALL_ACL)
    await bench.settle()
    expect(mirror.has('a'), 'a child whose access is revoked').to.equal(false)
  })
})
