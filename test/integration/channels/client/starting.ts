/** A client with `wait: false`, in a process that has no quorum. */

import { expect } from 'chai'
import { type ClientOptions, digestOf, json, Permission, settings } from '../../../../lib/index.ts'
import { Latch, Lock } from '../../../../lib/recipes/index.ts'
import type { Ensemble } from '../../../../lib/testing/index.ts'
import { record, watched } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

/** Longer than every timeout of the client. */
const OUTAGE_MS = 120_000
const defaults = { retries: 0 }

export const startingSuite = suite('wait: false', ({ bench, it, simulated }) => {
  const start = (options: ClientOptions<unknown> = {}) =>
    bench.client(1, { codec: json, wait: false, sessionTimeoutMs: 60_000, timeout: 60_000, ...options })

  /** Process 1 restarts alone. Its disk has `/app/config` with one retry, and the others have two. */
  async function restartBehind(ensemble: Ensemble, prepare = async (_: Awaited<ReturnType<typeof start>>) => {}) {
    const zk = await bench.client(2, { codec: json, onExpiry: 'renew' })
    await zk.create('/app/config', { retries: 1 }, { parents: true })
    await prepare(zk)
    await bench.settle()
    await bench.run(ensemble.peers.get(1)!.close())
    await zk.set('/app/config', { retries: 2 })
    bench.cut(1)
    await bench.restart(1)
    return zk
  }

  it('state$, session: gives a client at once, whose calls and leases wait', { faults: [1] }, async () => {
    bench.cut(1)
    const zk = await start()
    const states = record(zk.state$)
    const [created, lease] = [zk.create('/a', 1), new Lock(zk, '/lock').acquire()]
    const isOver = watched(Promise.race([created, lease]))
    await refused(zk.exists('/', { timeout: 50 }), 'CONNECTION_LOSS', 'not-applied')
    expect([isOver(), zk.session.id, states.values]).to.deep.equal([false, 0n, ['connecting']])
    bench.heal()
    await bench.run(Promise.all([created, lease]))
    expect(zk.session.id).to.not.equal(0n)
  })

  it('close: needs no ensemble before the first session', { faults: [1] }, async () => {
    bench.cut(1)
    const zk = await start()
    const call = refused(zk.create('/a', 1), 'CLOSED', 'not-applied')
    await zk.close()
    await call
  })

  simulated('C27: shows the last committed state as stale, however long, and then goes live', async ensemble => {
    await restartBehind(ensemble)
    const zk = await start({ chroot: '/app' })
    const config = await settings(zk, '/config', { defaults })
    const shown: string[] = []
    config.state$.subscribe(state => shown.push(`${state} ${config.value.retries}`))
    const streams = {
      data: record(zk.data$('/config')),
      missing: record(zk.exists$('/missing')),
      children: record(zk.children$('/')),
      subtree: record(zk.subtree$('/config')),
    }
    const lease = new Lock(zk, '/lock').acquire()
    await bench.advance(OUTAGE_MS)
    const hasReplica = expected('localReplica', bench)
    expect(shown).to.deep.equal([hasReplica ? 'stale 1' : 'loading 0'])
    bench.heal()
    await bench.run(lease)
    await bench.settle()

    const fromReplica = (state: unknown[]) => (hasReplica ? [[...state, true]] : [])
    const [old, now] = [{ retries: 1 }, { retries: 2 }]
    expect(shown.slice(1)).to.deep.equal(['live 2'])
    expect(streams.data.values.map(({ value, stale }) => [value, stale])).to.deep.equal([
      ...fromReplica([old]),
      [now, false],
    ])
    expect(streams.missing.values.map(({ exists, stale }) => [exists, stale])).to.deep.equal([
      ...fromReplica([false]),
      [false, false],
    ])
    expect(streams.subtree.values.map(({ znodes, stale }) => [znodes.get('/config')?.value, stale])).to.deep.equal([
      ...fromReplica([old]),
      [now, false],
    ])
    expect(streams.children.values.filter(({ stale }) => stale).map(({ children }) => children)).to.deep.equal(
      hasReplica ? [['config']] : [],
    )
  })

  simulated('C27: shows of the replica only what its identities may read', async ensemble => {
    const alice = { scheme: 'digest', id: digestOf('alice:secret') }
    await restartBehind(ensemble, async zk => {
      await zk.create('/app/secret', 'hidden', { acl: [{ ...alice, perms: Permission.READ }] })
    })
    const hasReplica = expected('localReplica', bench)
    const zk = await start(hasReplica ? { identities: [] } : {})
    const authenticated = zk.addAuth('digest', 'alice:secret')
    const secret = record(zk.data$('/app/secret'))
    const mirror = await zk.mirror('/app')
    await bench.settle()
    expect([secret.values, [...mirror.snapshot().keys()]]).to.deep.equal([[], hasReplica ? ['config'] : []])
    if (hasReplica)
      expect((await (await start({ identities: [alice] })).mirror('/app')).get('secret')).to.equal('hidden')
    bench.heal()
    await authenticated
    await bench.until(() => secret.values.at(-1)?.value === 'hidden')
    await bench.until(() => mirror.get('secret') === 'hidden')
  })

  simulated('waits for the correction of settings that are invalid in its replica', async ensemble => {
    await restartBehind(ensemble, async zk => void (await zk.set('/app/config', { retries: 'many' })))
    const opening = settings(await start(), '/app/config', { defaults })
    await bench.settle()
    bench.heal()
    const config = await bench.run(opening)
    await bench.until(() => config.value.retries === 2)
  })

  simulated('K9: passes no latch that is open only in its replica', async ensemble => {
    const other = await restartBehind(
      ensemble,
      async zk => void (await new Latch(zk, '/latch', { count: 1 }).countDown()),
    )
    await other.delete('/latch', { recursive: true })
    const hasPassed = watched(new Latch(await start(), '/latch', { count: 1 }).wait())
    await bench.settle()
    bench.heal()
    await bench.settle(20_000)
    expect(hasPassed()).to.equal(false)
  })
})
