/** Reads that the peer answers synchronously stay ordered with all other calls. */
import { expect } from 'chai'
import { type CallOptions, Peer, text } from '../../../lib/index.ts'

describe('a read whose session waits for nothing', () => {
  it('C4: sees the writes that were made before it', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client({ codec: text })
    await zk.create('/a', 'old')
    expect((await zk.get('/a')).value).to.equal('old')
    const order: string[] = []
    const writing = zk.set('/a', 'new').then(() => order.push('written'))
    const reading = zk.get('/a').then(({ value }) => order.push(value!))
    await Promise.all([writing, reading])
    expect(order).to.deep.equal(['written', 'new'])
  })

  it('W1: comes after the event of a change that it reflects', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using writer = await peer.client({ codec: text })
    await using zk = await peer.client({ codec: text })
    await writer.create('/a', '')
    const seen: bigint[] = []
    const subscription = zk.events$('/a').subscribe(({ zxid }) => seen.push(zxid ?? 0n))
    await zk.sync('/')
    for (let round = 1; round <= 20; round++) {
      const writing = writer.set('/a', String(round))
      for (;;) {
        const { value, stat } = await zk.get('/a')
        if (value !== String(round)) continue
        expect(seen.at(-1)).to.equal(stat.mzxid)
        break
      }
      await writing
    }
    subscription.unsubscribe()
  })

  it('C2, W1: keeps the order with a signal, too', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using writer = await peer.client({ codec: text })
    await using zk = await peer.client({ codec: text })
    await writer.create('/a', '0')
    const { signal } = new AbortController()
    const seen: bigint[] = []
    const subscription = zk.events$('/a').subscribe(({ zxid }) => seen.push(zxid ?? 0n))
    await zk.sync('/')
    for (let round = 1; round <= 20; round++) {
      const writing = writer.set('/a', String(round))
      const settled: number[] = []
      const calls = Array.from({ length: 40 }, async (_, call) => {
        if (call === 20) await zk.set('/a', `own ${round}`)
        else {
          const { value, stat } = await zk.get('/a', call % 3 === 0 ? {} : { signal })
          if (call > 20) expect(value).to.equal(`own ${round}`)
          if (stat.version > 0) expect(seen).to.include(stat.mzxid)
        }
        settled.push(call)
      })
      await Promise.all([writing, ...calls])
      expect(settled).to.deep.equal(calls.map((_, call) => call))
    }
    subscription.unsubscribe()
  })

  it('rejects with ABORTED if its signal aborts within the same event-loop turn', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    const calls: readonly ((options: CallOptions) => Promise<unknown>)[] = [
      options => zk.get('/', options),
      options => zk.exists('/', options),
      options => zk.getChildren('/', options),
      options => zk.walk('/', options).next(),
      options => zk.update('/', value => value, options),
      options => zk.transact(view => view.get('/'), options),
    ]
    for (const call of calls)
      for (const microtasks of [0, 1, 10]) {
        const controller = new AbortController()
        const outcome = call({ signal: controller.signal }).then(
          () => 'resolved',
          error => error.code,
        )
        for (let count = 0; count < microtasks; count++) await undefined
        controller.abort()
        expect(await outcome, `${call}, ${microtasks} microtasks later`).to.equal('ABORTED')
      }
  })

  it('does not starve timers, however many follow each other', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    let rang = false
    setTimeout(() => {
      rang = true
    }, 0)
    for (let reads = 0; !rang; reads++) {
      expect(reads).to.be.below(10_000)
      await zk.get('/')
    }
  })

  it('gives bytes that belong to the application', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    for (const length of [1, 1000]) {
      const path = await zk.create(`/n${length}`, new Uint8Array(length))
      const { value } = await zk.get(path)
      value![0] = 9
      expect((await zk.get(path)).value![0]).to.equal(0)
      expect(peer.view.get(path)!.data![0]).to.equal(0)
    }
  })
})
