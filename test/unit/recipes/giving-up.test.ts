/** Calls that are aborted during their clean-up, and clients that close during the back-off of a call. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { type Client, json } from '../../../lib/index.ts'
import { DoubleBarrier, Lock, Queue, Semaphore } from '../../../lib/recipes/index.ts'
import { sleep } from '../../../lib/recipes/lease/scope.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { contentOf, resultOf, watched } from '../../support/peers/observations.ts'

describe('a call of a recipe', () => {
  let ensemble: Ensemble
  let follower: number
  let zk: Client
  let other: Client
  let giving: AbortController
  let signal: AbortSignal

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { peer: { tickMs: 200 } })
    follower = (ensemble.leader()! % 3) + 1
    zk = await ensemble.client(follower, { onExpiry: 'renew', sessionTimeoutMs: 4000 })
    other = await ensemble.client(ensemble.leader()!)
    giving = new AbortController()
    signal = giving.signal
  })
  afterEach(() => ensemble.close())

  const cutOff = () => ensemble.partition([[1, 2, 3].filter(id => id !== follower)])

  /** Cuts the caller off in that moment, and aborts. The call must end without an answer. */
  async function abortWhen(moment: () => boolean, call: Promise<unknown>): Promise<void> {
    const code = resultOf(call)
    const ended = watched(code)
    await ensemble.until(moment)
    cutOff()
    giving.abort()
    await ensemble.advance(0)
    expect(ended()).to.equal(true)
    expect(await code).to.equal('ABORTED')
    ensemble.heal()
    await ensemble.advance(2000)
  }

  /** Returns a function that reports whether the caller has since requested a deletion. */
  function deletes(): () => boolean {
    let asked = false
    const remove = zk.delete.bind(zk)
    zk.delete = (...args) => {
      asked = true
      return remove(...args)
    }
    return () => asked
  }

  const lines = [
    { name: 'Lock', line: '/r', holders: 1, at: (client: Client) => new Lock(client, '/r') },
    {
      name: 'Semaphore',
      line: '/r/locks',
      holders: 0,
      at: (client: Client) => new Semaphore(client, '/r', { permits: 1 }),
    },
  ]
  for (const { name, line, holders, at } of lines) {
    it(`K5: ${name}.tryAcquire ends at its abort while it leaves the wait queue`, async () => {
      const first = at(zk).tryAcquire()
      await abortWhen(deletes(), at(zk).tryAcquire({ signal }))
      await first
      expect(await contentOf(other, line)).to.have.length(holders)
    })

    it(`K5: ${name}.acquire ends at its abort after an operator has deleted its znode`, async () => {
      const held = await at(other).acquire()
      const call = at(zk).acquire({ signal })
      await ensemble.advance(200)
      for (const place of await contentOf(other, line))
        if (!held.path.endsWith(place)) await other.delete(`${line}/${place}`)
      await Promise.all([abortWhen(deletes(), call), held.release()])
      expect(await contentOf(other, line)).to.deep.equal([])
    })
  }

  it('K5: DoubleBarrier.enter ends at its abort while it leaves a round that has begun without it', async () => {
    for (const name of ['member', 'ready']) await other.create(`/r/${name}`, undefined, { parents: true })
    await zk.sync()
    // The barrier writes through a view of its own.
    Object.assign(internalsOf(zk), { withoutStoreWait: () => zk })
    await abortWhen(deletes(), new DoubleBarrier(zk, '/r', { members: 3 }).enter({ signal }))
    expect(await contentOf(other, '/r')).to.have.members(['member', 'ready'])
  })

  it('K5: Queue.take ends at its abort while an item becomes a dead letter', async () => {
    await new Queue(other, '/r').put(Buffer.from('no JSON'))
    const isDead = () => ensemble.peers.get(ensemble.leader()!)!.view.get('/r/dead')?.stat.numChildren === 1
    await abortWhen(isDead, new Queue(zk.withCodec(json), '/r', { attempts: 1 }).take({ signal }))
  })

  it('K6: ends its back-off when the client closes between two sessions', async () => {
    const ports = internalsOf(zk)
    cutOff()
    await ensemble.advance(10_000)
    ensemble.heal()
    await ensemble.until(() => ports.session === undefined)
    const ended = watched(sleep(ports, 60_000))
    await zk.close()
    await ensemble.advance(0)
    expect(ended()).to.equal(true)
  })
})
