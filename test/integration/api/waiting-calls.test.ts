/** Every public call that waits takes `signal` and `timeout`, and an abort means the same in each. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, settings, syncFolder } from '../../../lib/index.ts'
import { Ensemble } from '../../../lib/integrations/nestjs/testing/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { allCalls, type Call, clientCalls, endOf, localCalls, loops, recipeCalls, subjectsAt } from './inventory.ts'

const MAP_READS = ['get', 'has', 'entries', 'keys', 'values', 'forEach']
/** They wait for nothing but this process, or their argument is their duration. */
const WITHOUT_LIMITS = [
  ...['at', 'withCodec', 'chroot', 'position'].map(name => `Client.${name}`),
  ...[
    ...MAP_READS,
    'znode',
    'snapshot',
    'followNames',
    'streamValuesOf',
    'refusal',
    'peek',
    'checkReadable',
    'beginRead',
    'close',
  ].map(name => `Mirror.${name}`),
  ...[...MAP_READS, 'in', 'toJSON', 'close'].map(name => `SharedMap.${name}`),
  ...['in', 'toJSON'].map(name => `SharedValue.${name}`),
  ...['select', 'explain', 'close'].map(name => `Settings.${name}`),
  ...['health', 'metrics', 'replaceCertificates'].map(name => `Peer.${name}`),
  ...['clockOf', 'leader', 'kill', 'restart', 'partition', 'heal', 'pause', 'resume', 'advance', 'close'].map(
    name => `Ensemble.${name}`,
  ),
  ...['Lease.check', 'Lease.abortWith', 'QueueItem.noteStop', 'QueueItem.skip', 'Bus.publish', 'Bus.subscribers'],
]
/** They end the peer, so each has a test of its own. */
const ENDING_THE_PEER = ['Peer.close', 'Peer.leave']

describe('calls that wait', () => {
  let ensemble: Ensemble
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { peer: { reconfigEnabled: true, historyKept: { changes: 1000 } } })
  })
  afterEach(() => ensemble.close())

  /** Starts all calls at once, behind a write that gets no answer. */
  async function withoutQuorum(callsOf: typeof allCalls, limits: () => object): Promise<Record<string, string>> {
    const subjects = await subjectsAt(ensemble, '/a')
    ensemble.partition([[1], [2, 3]])
    subjects.zk.set('/a', 0).catch(() => undefined)
    const options = limits()
    const ends = Object.entries(callsOf(subjects)).map(async ([name, call]) => [name, await endOf(call, options)])
    return Object.fromEntries(await ensemble.run(Promise.all(ends), 200))
  }

  function abortedSoon(): object {
    const controller = new AbortController()
    ensemble.clock.schedule(50, () => controller.abort())
    return { signal: controller.signal }
  }

  const otherThan = (expected: string, ends: Record<string, string>) =>
    Object.entries(ends).filter(([, end]) => end !== expected)

  it('are all in the inventory', async () => {
    const subjects = await subjectsAt(ensemble, '/a')
    const { zk, mirror, members, items } = subjects
    const { getPrototypeOf } = Object
    const prototypes = {
      ...Object.fromEntries(
        Object.entries({ Peer, Ensemble, ...recipes }).map(([name, { prototype }]) => [name, prototype]),
      ),
      Client: getPrototypeOf(getPrototypeOf(zk)),
      Mirror: getPrototypeOf(mirror),
      SharedValue: getPrototypeOf(subjects.value),
      SharedMap: getPrototypeOf(subjects.map),
      Settings: getPrototypeOf(subjects.settings),
      ZnodeHandle: getPrototypeOf(zk.at('/a')),
      FairLock: getPrototypeOf(recipes.Lock.prototype),
      Membership: getPrototypeOf(members[0]),
      QueueItem: getPrototypeOf(items[0]),
    }
    const methods = Object.entries(prototypes).flatMap(([owner, prototype = {}]) =>
      Object.entries(Object.getOwnPropertyDescriptors(prototype))
        .filter(([name, { value }]) => typeof value === 'function' && name !== 'constructor' && !name.endsWith('$'))
        .map(([name]) => `${owner}.${name}`),
    )
    const listed = [...Object.keys(allCalls(subjects)), ...WITHOUT_LIMITS, ...ENDING_THE_PEER]
    expect(methods).to.have.members(listed.filter(name => name.includes('.')))
  })

  it('of a client reject with CONNECTION_LOSS at their timeout', async () => {
    expect(otherThan('CONNECTION_LOSS', await withoutQuorum(clientCalls, () => ({ timeout: 50 })))).to.deep.equal([])
  })

  it('of a recipe reject with OPERATION_TIMEOUT at their timeout', async () => {
    const ends = await withoutQuorum(
      made => ({ ...recipeCalls(made), ...loops(made) }),
      () => ({ timeout: 50 }),
    )
    // The limiter's option `whenUnavailable` decides.
    expect(otherThan('OPERATION_TIMEOUT', ends)).to.deep.equal(
      ['take', 'peek'].map(name => [`RateLimiter.${name}`, 'resolved']),
    )
  })

  it('reject with ABORTED when their signal aborts', async () => {
    const ends = await withoutQuorum(made => ({ ...clientCalls(made), ...recipeCalls(made) }), abortedSoon)
    expect(otherThan('ABORTED', ends)).to.deep.equal([])
  })

  it('reject with ABORTED if their signal has aborted before', async () => {
    const subjects = await subjectsAt(ensemble, '/a')
    const calls: Record<string, Call> = { ...clientCalls(subjects), ...recipeCalls(subjects), ...localCalls(subjects) }
    const ends = Object.entries(calls).map(async ([name, call]) => [
      name,
      await endOf(call, { signal: AbortSignal.abort() }),
    ])
    expect(otherThan('ABORTED', Object.fromEntries(await ensemble.run(Promise.all(ends), 200)))).to.deep.equal([])
  })

  it('settings wait for no file, during which virtual time would pass', async () => {
    const zk = await ensemble.client(1)
    const end = endOf(options => settings(zk, '/a', { defaults: {}, ...(options as object) }), {
      signal: AbortSignal.abort(),
    })
    expect(await Promise.race([end, new Promise(resolve => setImmediate(resolve, 'pending'))])).to.equal('ABORTED')
  })

  it('resolve at their signal if they are loops', async () => {
    expect(otherThan('resolved', await withoutQuorum(loops, abortedSoon))).to.deep.equal([])
  })

  for (const name of ['close', 'leave'] as const)
    it(`peer.${name} continues after its signal`, async () => {
      const peer = ensemble.peers.get(1)!
      await (await peer.client()).create('/a', undefined, { ephemeral: true })
      ensemble.partition([[1], [2, 3]])
      expect(await refused(peer[name](abortedSoon()), 'ABORTED')).to.include({ outcome: 'unknown' })
      await ensemble.until(() => peer.status.state === 'closed')
    })

  it('peer.close continues after its timeout, and peer.leave does not begin with an aborted signal', async () => {
    const peer = ensemble.peers.get(1)!
    await peer.client()
    await refused(peer.leave({ signal: AbortSignal.abort() }), 'ABORTED')
    expect(peer.status.serving).to.equal(true)
    ensemble.partition([[1], [2, 3]])
    await refused(peer.close({ timeout: 50 }), 'OPERATION_TIMEOUT')
    await ensemble.until(() => peer.status.state === 'closed')
  })

  it('syncFolder gives up a request at its timeout', async () => {
    // Virtual time does not wait for the disk.
    await ensemble.close()
    ensemble = await openEnsemble(3, { clock: 'real' })
    const folder = testFolder()
    writeFileSync(join(folder, 'a.json'), '1')
    const zk = await ensemble.client(1)
    ensemble.partition([[1], [2, 3]])
    zk.sync().catch(() => undefined)
    await refused(syncFolder(zk, folder, '/a', { once: true, settleMs: 1, timeout: 50 }), 'CONNECTION_LOSS')
  })

  it('settings have the ready and the state of their mirror', async () => {
    await (await ensemble.client(1)).create('/a', Buffer.from('{"size":2}'))
    ensemble.partition([[1], [2, 3]])
    const zk = await ensemble.client(2)
    const live = await settings(zk, '/a', { defaults: { size: 1 }, wait: false })
    await ensemble.run(live.ready)
    expect([live.path, live.state, live.value]).to.deep.equal(['/a', 'live', { size: 2 }])
    ensemble.kill(3)
    await ensemble.until(() => live.state === 'stale')
  })
})
