/** Identities and ACLs. */

import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import {
  type Client,
  CREATOR_ALL_ACL,
  digestOf,
  OPEN_ACL_UNSAFE,
  op,
  Permission,
  READ_ACL_UNSAFE,
  text,
} from '../../../../lib/index.ts'
import { record, resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'
import { unprivilegedAt } from '../unprivileged.ts'

export const accessSuite = suite('Client, access', ({ bench, it, beforeEach }) => {
  let alice: Client<string>
  let unprivileged: Client<string>
  beforeEach(async () => {
    alice = await unprivilegedAt(bench, 1)
    await alice.addAuth('digest', 'alice:secret')
    await alice.create('/alice', 'hers', { acl: CREATOR_ALL_ACL })
    unprivileged = await unprivilegedAt(bench, 2)
  })

  it('whoAmI: names the first identity of a client, and those that it adds', async () => {
    const zk = await bench.client(1)
    const scheme = expected('identity', bench)
    expect((await zk.whoAmI()).map(each => each.scheme)).to.deep.equal([scheme])
    expect(await resultOf(zk.getChildren('/alice'))).to.equal(scheme === 'super' ? '' : 'NO_AUTH')
    expect(await alice.whoAmI()).to.deep.include({ scheme: 'digest', user: 'alice' })
  })

  it('getAcl, setAcl: store an ACL under a version of its own', async () => {
    const hers = [{ perms: Permission.ALL, scheme: 'digest', id: digestOf('alice:secret') }]
    expect(await alice.getAcl('/alice')).to.deep.equal({ acl: hers, stat: await alice.exists('/alice') })
    await refused(alice.setAcl('/alice', OPEN_ACL_UNSAFE, { version: 1 }), 'BAD_VERSION')
    await refused(alice.setAcl('/alice', [{ perms: 1, scheme: 'none', id: 'x' }]), 'INVALID_ACL')
    await refused(unprivileged.create('/mine', 'x', { acl: CREATOR_ALL_ACL }), 'INVALID_ACL')
    await refused(alice.getAcl('/missing'), 'NO_NODE')
    expect(await alice.setAcl('/alice', READ_ACL_UNSAFE, { version: 0 })).to.include({ aversion: 1, version: 0 })
    expect((await unprivileged.get('/alice', { fresh: true })).value).to.equal('hers')
  })

  it('refuses calls and streams without their permission', async () => {
    await alice.create('/alice/a')
    const calls = [
      unprivileged.get('/alice'),
      unprivileged.getChildren('/alice'),
      unprivileged.getAcl('/alice'),
      unprivileged.set('/alice', 'x'),
      unprivileged.setAcl('/alice', OPEN_ACL_UNSAFE),
      unprivileged.create('/alice/b'),
      unprivileged.delete('/alice/a'),
      unprivileged.multi([op.set('/alice', 'x')]),
      firstValueFrom(unprivileged.data$('/alice')),
      firstValueFrom(unprivileged.children$('/alice')),
    ]
    expect(await bench.run(Promise.all(calls.map(resultOf)))).to.deep.equal(calls.map(() => 'NO_AUTH'))
    expect((await unprivileged.multiRead([op.get('/alice')]))[0]).to.include({ code: 'NO_AUTH' })
    expect(await resultOf(unprivileged.exists('/alice').then(() => 'Stat'))).to.equal(
      expected('existsNeedsRead', bench) ? 'NO_AUTH' : 'Stat',
    )
  })

  it('mirror: leaves out the znodes that its client may not read', async () => {
    await alice.multi([op.create('/t'), op.create('/t/a'), op.create('/t/b', 'x', { acl: CREATOR_ALL_ACL })])
    await unprivileged.sync()
    const mirror = await unprivileged.mirror('/t')
    expect([mirror.has('a'), mirror.has('b')]).to.deep.equal([true, false])
    await alice.setAcl('/t/a', CREATOR_ALL_ACL)
    await bench.settle()
    expect(mirror.has('a')).to.equal(!expected('mirrorsSeeAcls', bench))
  })

  it('mirror: has what a login may read, whenever that was added', async () => {
    await alice.multi([op.create('/t'), op.create('/t/b', 'x', { acl: CREATOR_ALL_ACL })])
    await unprivileged.sync()
    const earlier = [await unprivileged.mirror('/t'), await unprivileged.mirror('/t/b')]
    const adding = unprivileged.addAuth('digest', Buffer.from('alice:secret'))
    expect((await unprivileged.mirror('/t')).get('b')).to.equal('x')
    await adding
    const changes = await bench.run(firstValueFrom(unprivileged.changes$('/t')))
    expect(changes).to.have.property('znodes').that.has.keys('/t', '/t/b')
    await bench.until(() => earlier[0]!.has('b') && earlier[1]!.state === 'live' && earlier[1]!.has(''))
    await unprivileged.set('/t/b', 'y')
    expect([earlier[0]!.get('b'), ...earlier.map(({ state }) => state)]).to.deep.equal(['y', 'live', 'live'])
  })

  it('create: makes parents below ancestors that it may not write to', async () => {
    await alice.create('/alice/open')
    expect(await unprivileged.create('/alice/open/a/b', 'x', { parents: true })).to.equal('/alice/open/a/b')
  })

  it('addAuth: applies to the calls after it', async () => {
    const calls = [
      unprivileged.create('/busy'),
      unprivileged.create('/alice/a'),
      unprivileged.addAuth('digest', 'alice:secret'),
      unprivileged.create('/alice/b'),
    ]
    expect(await Promise.all(calls.map(resultOf))).to.deep.equal(['/busy', 'NO_AUTH', 'undefined', '/alice/b'])
  })

  it('addAuth: ends the client if the scheme is unknown', async () => {
    await refused(unprivileged.addAuth('none', 'x'), 'AUTH_FAILED')
    await bench.settle()
    await refused(unprivileged.exists('/'), 'AUTH_FAILED')
  })

  it('addAuth: applies to the calls and streams of the next session', { faults: [3] }, async () => {
    const zk = await unprivilegedAt(bench, 3)
    await zk.addAuth('digest', 'alice:secret')
    const { values } = record(zk.data$('/alice'))
    const sessions = record(zk.session$)
    bench.cut(3)
    await bench.expiry()
    await alice.set('/alice', 'new')
    bench.heal()
    await bench.until(() => sessions.values.length > 1 && values.at(-1)?.value === 'new')
    await zk.set('/alice', 'mine')
  })

  it('create: uses the default ACL of its client in every kind of write, unless the call has its own', async () => {
    const acl = [{ perms: Permission.ALL - Permission.ADMIN, scheme: 'world', id: 'anyone' }]
    const given = acl.map(entry => ({ ...entry }))
    const zk = await bench.client(1, { codec: text, acl: given })
    given.length = 0
    await zk.create('/a/b', 'x', { parents: true })
    await zk.multi([op.create('/multi')])
    await zk.transact(view => view.create('/transact'))
    await zk.set('/upsert', 'x', { upsert: true })
    await zk.chroot('/a').at('/view').create()
    await zk.create('/own', 'x', { acl: OPEN_ACL_UNSAFE })
    for (const path of ['/a', '/a/b', '/multi', '/transact', '/upsert', '/a/view'])
      expect((await zk.getAcl(path)).acl, path).to.deep.equal(acl)
    expect((await zk.getAcl('/own')).acl).to.deep.equal(OPEN_ACL_UNSAFE)
    await refused(bench.client(1, { acl: [] }), 'BAD_OPTIONS')
  })
})
