/** State streams without a quorum, over a scripted channel whose replica answers without a session. */
import { expect } from 'chai'
import type { Observable } from 'rxjs'
import type { Channel } from '../../../../lib/client/channel/channel.ts'
import { type Client, openClient } from '../../../../lib/client/client.ts'
import type { StateOrigin } from '../../../../lib/client/streams/streams.ts'
import { text } from '../../../../lib/client/values/codec.ts'
import { errorResponse, type ResponseAt } from '../../../../lib/model/messages/response.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { FakeChannel, FakeEnsemble } from '../../../support/fake-channel.ts'
import { record } from '../../../support/peers/observations.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, steady, type World } from '../world.ts'

describe('a state stream without a quorum', () => {
  failOnUnhandledRejections()
  let w: World
  let replica: (answer: ResponseAt) => ResponseAt | undefined
  let replicaReads: number
  let replace: () => void

  beforeEach(async () => {
    const [clock, ensemble] = [new VirtualClock(), new FakeEnsemble()]
    const local: Pick<Channel, 'readReplica' | 'onReplaced'> = {
      readReplica: async request => {
        replicaReads++
        return replica({ zxid: ensemble.zxid, response: ensemble.perform(request, undefined) })
      },
      onReplaced: callback => {
        replace = callback
      },
    }
    const channel = Object.assign(new FakeChannel(ensemble, clock), local)
    replica = answer => answer
    replicaReads = 0
    w = { clock, ensemble, channel, zk: await openClient<string>(channel, { codec: text, onExpiry: 'renew' }, steady) }
    await w.zk.create('/a', '1')
    await w.zk.create('/a/b', '1')
  })
  afterEach(() => closeWorld(w))

  const outages = {
    suspended: {
      begin: (): void => {
        w.channel.hold()
        w.channel.setServing(false)
      },
      end: (): void => {
        w.channel.setServing(true)
        w.channel.release()
      },
    },
    detached: {
      begin: (): void => {
        w.channel.deaf = true
        w.channel.cut()
      },
      end: (): void => {
        w.channel.deaf = false
        w.channel.cut()
      },
    },
  }
  const kinds: Record<string, (zk: Client<string>) => Observable<StateOrigin>> = {
    data$: zk => zk.data$('/a'),
    exists$: zk => zk.exists$('/a'),
    children$: zk => zk.children$('/a'),
    subtree$: zk => zk.subtree$('/a'),
  }
  const marks = ({ values }: { readonly values: readonly StateOrigin[] }): boolean[] => values.map(({ stale }) => stale)
  async function suspend(): Promise<void> {
    outages.suspended.begin()
    await settled()
  }

  for (const [kind, observe] of Object.entries(kinds)) {
    for (const [name, outage] of Object.entries(outages))
      it(`W19: ${kind} of a ${name} session emits the replica's state after a second, and then goes live`, async () => {
        outage.begin()
        await settled()
        const states = record(observe(w.zk))
        await w.clock.advance(999)
        expect(states.values).to.deep.equal([])
        await w.clock.advance(1)
        expect(marks(states)).to.deep.equal([true])
        expect(marks(record(observe(w.zk))), 'a further subscriber does not wait').to.deep.equal([true])
        outage.end()
        await w.clock.advance(3000)
        expect(states.values).to.deep.equal([{ ...states.values[1], stale: true }, states.values[1]])
        expect(marks(states)).to.deep.equal([true, false])
      })

    it(`W19: ${kind} emits if the quorum is lost during its first read, or before a change was read`, async () => {
      w.channel.hold()
      const first = record(observe(w.zk))
      await suspend()
      await w.clock.advance(1000)
      expect(marks(first)).to.deep.equal([true])
      outages.suspended.end()
      await settled()
      w.channel.hold()
      w.ensemble.set('/a', '2')
      w.ensemble.create('/a/c')
      await suspend()
      const late = record(observe(w.zk))
      await w.clock.advance(1000)
      expect(late.values.map(({ zxid }) => zxid)).to.deep.equal([0x1_0000_0004n])
      expect(first.values.at(-1)).to.deep.equal(late.values[0])
    })

    it(`${kind} does not go back to a reply that the replica's state has overtaken`, async () => {
      const session = w.channel.current!
      const late: Parameters<typeof session.push>[0][] = []
      w.ensemble.delete('/a/b')
      const states = record(observe(w.zk))
      await settled()
      w.channel.hold()
      w.ensemble.delete('/a')
      await suspend()
      record(observe(w.zk))
      const { push } = session
      session.push = delivery => void late.push(delivery)
      w.channel.release()
      w.ensemble.create('/a', '2')
      await w.clock.advance(1000)
      const shown = states.values.at(-1)!
      session.push = push
      for (const delivery of late) session.push(delivery)
      outages.suspended.end()
      await settled()
      expect(shown.zxid).to.equal(0x1_0000_0005n)
      expect(states.values.slice(states.values.indexOf(shown))).to.deep.equal([shown, { ...shown, stale: false }])
    })
  }

  it('does not read the replica during a short election, nor for a subscriber that has left', async () => {
    await suspend()
    const states = record(w.zk.data$('/a'))
    record(w.zk.subtree$('/a')).stop()
    await w.clock.advance(900)
    outages.suspended.end()
    await w.clock.advance(5000)
    expect([marks(states), replicaReads]).to.deep.equal([[false], 0])
  })

  it('W19: waits while the replica has no state, or is behind what the session has seen', async () => {
    await suspend()
    const states = record(w.zk.data$('/a'))
    replica = () => undefined
    await w.clock.advance(3000)
    replica = answer => ({ ...answer, zxid: zxid(1, 1) })
    await w.clock.advance(3000)
    expect(states.values).to.deep.equal([])
    replica = answer => answer
    await w.clock.advance(1000)
    expect(marks(states)).to.deep.equal([true])
  })

  it("C5: does not give a further subscriber the replica's state once the session has seen a newer one", async () => {
    w.channel.hold()
    const write = w.zk.set('/a', '2')
    await suspend()
    const first = record(w.zk.data$('/a'))
    await w.clock.advance(1000)
    // The write precedes the watch, so it causes no event.
    const subscribed = write.then(() => record(w.zk.data$('/a')))
    w.channel.release()
    const late = await subscribed
    await w.clock.advance(1000)
    expect([first.values[0]!.value, late.values[0]!.value]).to.deep.equal(['1', '2'])
  })

  it('W19: does not show a new replica that is behind the former one', async () => {
    w.channel.deaf = true
    replace()
    replica = answer => ({ ...answer, zxid: zxid(1, 1) })
    const states = record(w.zk.data$('/a'))
    await w.clock.advance(3000)
    expect([states.values, replicaReads > 0]).to.deep.equal([[], true])
  })

  it('W20: reads a subtree again if the replica moves on between two reads', async () => {
    await suspend()
    const states = record(w.zk.subtree$('/a'))
    replica = answer => {
      replica = next => next
      for (const path of ['/a', '/a/b']) w.ensemble.set(path, '2')
      return answer
    }
    await w.clock.advance(1000)
    expect(states.values).to.deep.equal([])
    await w.clock.advance(1000)
    expect([...states.values[0]!.znodes.values()].map(({ value }) => value)).to.deep.equal(['2', '2'])
  })

  it('neither ends nor asks again if the replica refuses, since the session may have more identities', async () => {
    await suspend()
    replica = answer => ({ ...answer, response: errorResponse('NO_AUTH') })
    const states = record(w.zk.data$('/a'))
    await w.clock.advance(5000)
    expect([states.values, states.ends, replicaReads]).to.deep.equal([[], [], 1])
    outages.suspended.end()
    await settled()
    expect(marks(states)).to.deep.equal([false])
  })

  it('R3: leaves no timer when its subscriber leaves', async () => {
    await suspend()
    const timers = w.clock.pending
    record(w.zk.data$('/a')).stop()
    expect(w.clock.pending).to.equal(timers)
  })
})
