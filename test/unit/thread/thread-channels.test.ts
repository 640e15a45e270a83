import { expect } from 'chai'
import { type ChangeRecord, type Client, makeCodec } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { TwoThreads } from './two-threads.ts'

const failure = (call: Promise<unknown>) => call.catch(error => error)
const numbers = Array.from({ length: 200 }, (_, index) => String(index))

describe('a channel to a peer in another thread', () => {
  describe('sessions', () => {
    for (const leadMs of [-3_600_000, 3_600_000]) {
      it(`live while the application runs, and over a short block; its clock is ${leadMs} ms ahead`, async () => {
        const two = await TwoThreads.open({}, leadMs)
        const lease = await two.run(new Lock(await two.client(), '/lock').acquire())
        for (const blocked of [false, true, false, false]) {
          two.blocked = blocked
          await two.advance(8000)
          expect([lease.signal.aborted, two.peer.view.exists(lease.path)]).to.deep.equal([false, true])
        }
      })

      it(`S13: expire while the application is stalled, the lease first; its clock is ${leadMs} ms ahead`, async () => {
        const two = await TwoThreads.open({}, leadMs)
        const zk = await two.client()
        const lease = await two.run(new Lock(zk, '/lock').acquire())
        two.blocked = true
        for (let ms = 0; ms < 13_000; ms += 50) {
          await two.advance(50)
          expect(two.peer.view.exists(lease.path) || lease.signal.aborted).to.equal(true)
        }
        expect(two.peer.view.exists(lease.path)).to.equal(false)
        two.blocked = false
        expect(await two.run(failure(zk.create('/late')))).to.include({
          code: 'SESSION_EXPIRED',
          outcome: 'not-applied',
        })
      })

      it(`lose their leases in time if both threads stall; its clock is ${leadMs} ms ahead`, async () => {
        const two = await TwoThreads.open({}, leadMs)
        const lease = await two.run(new Lock(await two.client(), '/lock').acquire())
        two.blocked = true
        await two.advance(5000)
        two.clock.stall(6000)
        expect(lease.signal.aborted).to.equal(true)
      })
    }

    it('live by the heartbeat also if they are local', async () => {
      const two = await TwoThreads.open({ localSessionsEnabled: true })
      await two.client()
      await two.advance(25_000)
      expect(two.peer.status().clients).to.equal(1)
      two.blocked = true
      await two.advance(13_000)
      expect(two.peer.status().clients).to.equal(0)
    })
  })

  describe('while the application is stalled', () => {
    let two: TwoThreads
    let zk: Client<string>
    let other: Client<string>
    beforeEach(async () => {
      two = await TwoThreads.open()
      zk = await two.client()
      other = await two.outsider()
      await two.run(zk.create('/a', 'first'))
    })

    async function flood(): Promise<void> {
      await two.advance(200)
      two.blocked = true
      for (const value of numbers) await two.run(other.set('/a', value))
      expect(two.unread).to.be.within(1, 40)
      two.blocked = false
      await two.advance(3000)
    }

    it('R6: queued events are bounded; streams report the gap and continue in the same session', async () => {
      const [types, values, { id }] = [[] as string[], [] as unknown[], zk.session]
      zk.events$('/a').subscribe(({ type }) => types.push(type))
      zk.data$('/a').subscribe(({ value }) => values.push(value))
      await flood()
      await two.run(zk.delete('/a'))
      expect(types.slice(-2)).to.deep.equal(['gap', 'deleted'])
      expect(values).to.include('199')
      expect(zk.session.id).to.equal(id)
    })

    it('queued changes are bounded; changes$ then has every transaction once', async () => {
      const records: ChangeRecord<string>[] = []
      zk.changes$('/a').subscribe(record => records.push(record))
      await flood()
      await flood()
      const reported = records.map(record => (record.type === 'transaction' ? record.changes[0]!.value : record.type))
      expect(reported).to.deep.equal(['snapshot', ...numbers, ...numbers])
    })

    it('queued changes are bounded; a mirror is stale, and then catches up', async () => {
      const mirror = await two.run(zk.mirror('/a'))
      const states: string[] = []
      mirror.state$.subscribe(state => states.push(state))
      await flood()
      expect(states).to.deep.equal(['live', 'stale', 'live'])
      expect([mirror.get(), mirror.znode('')?.stat.version]).to.deep.equal(['199', 200])
    })
  })

  it('loads a mirror that is larger than its backlog, and updates it before the answer of a write', async () => {
    const two = await TwoThreads.open()
    const zk = await two.client()
    await two.run(Promise.all(numbers.map(name => zk.create(`/${name}`, name.padEnd(5000)))))
    const mirror = await two.run(zk.mirror('/'))
    expect(numbers.map(name => mirror.get(name)?.trim())).to.deep.equal(numbers)
    expect(await two.run(zk.set('/7', 'new').then(() => [mirror.get('7'), mirror.state]))).to.deep.equal([
      'new',
      'live',
    ])
  })

  it('gets the same data and Stat as a client in the thread of the peer', async () => {
    const two = await TwoThreads.open()
    const [zk, other] = [await two.client(), await two.outsider()]
    await two.run(zk.create('/a/b', 'x'.repeat(600), { parents: true, ephemeral: true }))
    await two.run(zk.create('/a/c', ''))
    await two.advance(100)
    for (const value of ['é', 'ÿ\0', 'short']) await two.run(zk.set('/a', value))
    for (const path of ['/', '/a', '/a/b', '/a/c'])
      expect(await two.run(zk.get(path))).to.deep.equal(await two.run(other.get(path)))
  })

  it('sends no message while the application is idle', async () => {
    const two = await TwoThreads.open()
    await two.client()
    await two.advance(100)
    const before = two.posted
    await two.advance(30_000)
    expect([two.posted - before, two.peer.status().clients]).to.deep.equal([0, 1])
  })

  it("does not copy the rest of a codec's buffer", async () => {
    const two = await TwoThreads.open()
    const codec = makeCodec('pooled', () => new Uint8Array(100_000).subarray(0, 600), String)
    await two.run((await two.client({ codec })).create('/a', ''))
    expect(two.peer.view.get('/a')!.data!.buffer.byteLength).to.equal(600)
  })

  it('ends every call and feed when the thread is gone, and refuses later clients', async () => {
    const two = await TwoThreads.open({ historyKept: {} })
    const zk = await two.client()
    const mirror = await two.run(zk.mirror('/'))
    const calls = [zk.create('/a'), two.channels.channel().history!.changes('/a', 1)].map(failure)
    two.channels.end()
    expect(await calls[0]).to.include({ code: 'CLOSED', outcome: 'unknown' })
    expect(await calls[1]).to.include({ code: 'CLOSED' })
    expect(await failure(two.client())).to.include({ code: 'CLOSED' })
    expect([mirror.state, two.clock.pending]).to.deep.equal(['stale', 0])
  })

  it('leaves no timer in either thread when the peer has closed', async () => {
    const two = await TwoThreads.open()
    await two.run((await two.client()).create('/mine', '', { ephemeral: true }))
    await two.run(two.peer.close())
    await two.advance(100)
    expect([two.peer.view.exists('/mine'), two.clock.pending, two.peerClock.pending]).to.deep.equal([false, 0, 0])
  })
})
