import { expect } from 'chai'
import { type Client, Peer, text } from '../../../lib/index.ts'
import { aborted } from '../../../lib/platform/waits.ts'
import { type Lease, Lock, lead, Partition, Queue, Schedule, untilShutdown } from '../../../lib/recipes/index.ts'

describe('untilShutdown', () => {
  let peer: Peer
  let zk: Client<string>
  let others: readonly unknown[]
  const listeners = () => process.listeners('SIGTERM').filter(each => !others.includes(each))
  /** Leaves out the listeners of the test runner. */
  const terminate = () => {
    for (const listener of listeners()) listener('SIGTERM')
  }
  const untilLost = async ({ signal }: Lease) => {
    terminate()
    await aborted(signal)
    signal.throwIfAborted()
  }
  const failureOf = (call: Promise<unknown>) => call.catch(error => error.code ?? error.message)

  beforeEach(async () => {
    others = process.listeners('SIGTERM')
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    zk = await peer.client({ codec: text, onExpiry: 'renew' })
  })
  afterEach(async () => {
    await peer.close()
    expect(listeners()).to.deep.equal([])
  })

  const calls: Record<string, (signal: AbortSignal) => Promise<unknown>> = {
    lead: signal => lead(zk, '/a', untilLost, { signal }),
    'Lock.run': signal => new Lock(zk, '/a').run(untilLost, { signal }),
    'Partition.run': signal => new Partition(zk, '/a', 2).run(untilLost, { signal }),
    'Queue.work': async signal => {
      const queue = new Queue(zk, '/a')
      await queue.put('item')
      await queue.work(({ lease }) => untilLost(lease), { signal })
    },
    'Schedule.run': async signal => {
      const running = (await Schedule.open(zk, '/a', '@yearly')).run(() => undefined, { signal })
      terminate()
      await running
    },
  }
  for (const [name, call] of Object.entries(calls))
    it(`ends ${name} without an error, and closes the peer`, async () => {
      expect(await untilShutdown(peer, call, { timeout: 0 })).to.equal(undefined)
      expect(peer.status.state).to.equal('closed')
    })

  it('closes only when the work of all calls has ended', async () => {
    const slow = async (signal: AbortSignal) => {
      await aborted(signal)
      await zk.create('/last', 'words')
      return (await zk.get('/last')).value
    }
    const both = [untilShutdown(peer, aborted), untilShutdown(peer, slow, { timeout: 3_600_000 })]
    terminate()
    expect(await Promise.all(both)).to.deep.equal([undefined, 'words'])
  })

  it('settles as the work does without a signal, also with CLOSED', async () => {
    expect(await untilShutdown(peer, () => 7)).to.equal(7)
    expect(peer.status.state).to.equal('running')
    await peer.close()
    expect(await failureOf(untilShutdown(peer, () => zk.get('/')))).to.equal('CLOSED')
  })

  it("rejects with the work's own error after a signal", async () => {
    const failing = () => {
      terminate()
      throw new Error('a bug')
    }
    expect(await failureOf(untilShutdown(peer, failing))).to.equal('a bug')
    expect(peer.status.state).to.equal('closed')
  })

  it('refuses bad arguments', async () => {
    const wrong = [[undefined, aborted], [peer], [peer, aborted, { timeout: -1 }], [peer, aborted, { grace: 1 }]]
    for (const given of wrong)
      expect(await failureOf(Reflect.apply(untilShutdown, undefined, given))).to.equal('BAD_ARGUMENTS')
  })
})
