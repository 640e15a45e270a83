/** A client of `connect` while members fail, with the default timeouts of peers and sessions, on virtual time. */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { json } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import type { EnsembleOptions } from '../../../lib/testing/index.ts'
import { Handshake } from '../../../lib/zookeeper/client/handshake.ts'
import { record } from '../../support/peers/observations.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { type ChannelEnsemble, openChannelEnsemble } from './channel-ensemble.ts'
import { unconfirmedHeartbeat } from './channel-mutants.ts'

const MOVED = ['connected', 'connecting', 'connected']

describe('connect, while members fail', function () {
  this.timeout(120_000)
  let ensemble: ChannelEnsemble
  let ids: number[]
  let leader: number
  let followers: number[]
  const clients: Client<unknown>[] = []

  async function open(size = 3, peer: EnsembleOptions['peer'] = {}): Promise<void> {
    ensemble = await openChannelEnsemble(size, { seed: 1, peer })
    ids = [...ensemble.peers.keys()]
    leader = ensemble.leader()!
    followers = ids.filter(id => id !== leader)
  }

  afterEach(async () => {
    for (const zk of clients.splice(0)) await ensemble.run(zk.close())
    await ensemble.close()
  })

  /** A client that knows all members, and holds a lock at this one. */
  async function clientAt(id: number) {
    const cut = new Set(ids.filter(each => each !== id))
    const machine = ensemble.machine(cut)
    const zk = await ensemble.run(machine.connect('zk', { codec: json }))
    clients.push(zk)
    cut.clear()
    const path = await ensemble.run(zk.create(`/value-${id}`, 0))
    const lease = await ensemble.run(new Lock(zk, `/lock-${id}`).acquire())
    return { zk, path, lease, cut, machine, states: record(zk.state$).values }
  }

  const cutOff = (...few: number[]) => ensemble.partition([few, ids.filter(id => !few.includes(id))])
  const outcomeOf = (call: Promise<unknown>) =>
    call.then(
      () => 'done',
      ({ code }) => code,
    )

  describe('at a healthy member', () => {
    const faults: Record<string, () => void> = {
      'the leader is killed': () => ensemble.kill(leader),
      'the leader is frozen': () => ensemble.pause(leader),
      'the leader is cut off': () => cutOff(leader),
      'another follower is frozen': () => ensemble.pause(followers[1]!),
    }

    for (const [name, fault] of Object.entries(faults))
      it(`keeps its connection and writes again with an embedded client when ${name}`, async () => {
        await open()
        const { zk, path, lease, states } = await clientAt(followers[0]!)
        const embedded = await ensemble.client(followers[0]!, { codec: json })
        const seen = record(zk.data$(path)).values
        await ensemble.advance(1000)
        const writes = [1, 2, 3].map(value => zk.set(path, value))
        await ensemble.advance(0.5)
        fault()
        const since = ensemble.clock.now()
        const tookMs = (call: Promise<unknown>) => call.then(() => ensemble.clock.now() - since)
        const both = [tookMs(zk.set(path, 4)), tookMs(embedded.create('/embedded'))] as const
        const [ms, embeddedMs] = await ensemble.run(Promise.all([...both, ...writes]))
        expect(ms).to.be.below(Math.min(embeddedMs + 20, 1500))
        await ensemble.advance(25_000)
        expect(seen.at(-1)).to.deep.nested.include({ value: 4, 'stat.version': 4 })
        expect([lease.signal.aborted, ...states]).to.deep.equal([false, 'connected'])
      })

    it('keeps its connection during an election also after a move', async () => {
      await open()
      const { zk, path, cut, states } = await clientAt(leader)
      cut.add(leader)
      await ensemble.advance(10_000)
      ensemble.kill(leader)
      await ensemble.run(zk.set(path, 1))
      expect(states).to.deep.equal(MOVED)
    })

    it('reconnects with its session if it has not asked to keep the connection, like a ZooKeeper client', async () => {
      await open()
      const undo = replaceMethod(Handshake.prototype, 'level', level => {
        return function (this: Handshake, capabilities) {
          return level.call(this, capabilities, false)
        }
      })
      const { lease, states } = await clientAt(followers[0]!).finally(undo)
      ensemble.pause(leader)
      await ensemble.advance(25_000)
      expect([lease.signal.aborted, ...states]).to.deep.equal([false, ...MOVED])
    })

    it('is disconnected if its member finds no leader', async () => {
      await open()
      const { states } = await clientAt(followers[0]!)
      ensemble.kill(leader)
      ensemble.kill(followers[1]!)
      await ensemble.advance(1900)
      expect(states).to.deep.equal(['connected'])
      await ensemble.advance(700)
      expect(states).to.deep.equal(['connected', 'connecting'])
    })
  })

  describe('whose own member fails', () => {
    type Fault = (id: number, cut: Set<number>) => void
    const faults: Record<string, Fault> = {
      'is frozen': id => ensemble.pause(id),
      'is cut off from the client': (id, cut) => cut.add(id),
      'is cut off from the quorum': id => cutOff(id),
      'is cut off from the quorum with another member': id => cutOff(id, followers[1]!),
      'only receives from the other members': id => ensemble.mute(id),
    }

    for (const role of ['follower', 'leader'])
      for (const [name, fault] of Object.entries(faults))
        it(`keeps its session and its lease when the ${role} ${name}`, async () => {
          await open(5)
          const id = role === 'leader' ? leader : followers[0]!
          const { zk, path, lease, cut, states } = await clientAt(id)
          const seen = record(zk.data$(path)).values
          zk.events$(path).subscribe()
          const writer = await ensemble.client(followers[2]!, { codec: json })
          // Right after a heartbeat, the next one is furthest away.
          await ensemble.advance(2600)
          fault(id, cut)
          for (let value = 1; value <= 30; value++) {
            await ensemble.run(writer.set(path, value))
            await ensemble.advance(500)
          }
          expect([lease.signal.aborted, seen.at(-1)!.value, ...states]).to.deep.equal([false, 30, ...MOVED])
        })
  })

  describe('K2: while a deposed leader still serves it', () => {
    async function isLostBeforeNextGrant(): Promise<boolean> {
      await open(5)
      const { lease, cut } = await clientAt(followers[0]!)
      const rival = await ensemble.client(followers[1]!)
      for (const id of followers.slice(1)) cut.add(id)
      cutOff(leader, followers[0]!)
      await ensemble.run(new Lock(rival, `/lock-${followers[0]}`).acquire())
      return lease.signal.aborted
    }

    it('its lease ends before the next one begins', async () => {
      expect(await isLostBeforeNextGrant()).to.equal(true)
    })

    it(`the check notices that ${unconfirmedHeartbeat.name} @mutant`, async () => {
      const undo = unconfirmedHeartbeat.apply()
      expect(await isLostBeforeNextGrant().finally(undo)).to.equal(false)
    })
  })

  it('S6: a write that waits at its former member is not applied after a move and an election', async () => {
    await open(5)
    const [former] = followers as [number]
    const { zk, cut, machine } = await clientAt(former)
    ensemble.mute(former)
    const late = outcomeOf(zk.create('/late'))
    await ensemble.advance(100)
    cut.add(former).add(leader)
    for (const socket of machine.sockets) socket.fail('ECONNRESET')
    expect(await ensemble.run(late)).to.equal('CONNECTION_LOSS')
    await ensemble.run(zk.sync())
    expect(await ensemble.run(zk.exists('/late'))).to.equal(undefined)
    ensemble.kill(leader)
    ensemble.heal()
    await ensemble.advance(5000)
    await ensemble.run(zk.sync())
    expect(await ensemble.run(zk.exists('/late'))).to.equal(undefined)
  })
})
