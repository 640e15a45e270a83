/** Mirrors beside other processes: whole transactions, own writes, and faults. */
import { expect } from 'chai'
import { json, makeCodec, op } from '../../../../lib/index.ts'
import { record } from '../../../support/peers/observations.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'
import { unprivilegedAt } from '../unprivileged.ts'

export const consistencySuite = suite('mirrors of an ensemble', ({ bench, it, simulated }) => {
  it('W14: an awaited write is in the mirror of its client', async () => {
    const zk = await bench.client(2, { codec: json })
    await zk.create('/config')
    const config = await zk.mirror('/config')
    for (let n = 0; n < 20; n++) {
      await zk.set('/config/gateway', n, { upsert: true })
      expect(config.get('gateway')).to.equal(n)
    }
    await zk.delete('/config/gateway')
    expect(config.has('gateway')).to.equal(false)
  })

  it('W14: no reader sees a part of a transaction', async () => {
    const writer = await bench.client(1, { codec: json })
    const reader = await bench.client(3, { codec: json })
    await writer.multi([op.create('/range'), op.create('/range/low', 0), op.create('/range/high', 1)])
    await reader.sync()
    const range = await reader.mirror('/range')
    const seen: string[] = []
    range.snapshot$.subscribe(now => seen.push(`${now.get('low')}-${now.get('high')}`))
    range.value$('low').subscribe(low => seen.push(`${low}-${range.get('high')}`))
    for (let n = 1; n <= 20; n++) await writer.multi([op.set('/range/low', n), op.set('/range/high', n + 1)])
    await reader.sync()
    expect(seen.at(-1)).to.equal('20-21')
    expect(seen.filter(each => Number(each.split('-')[0]) + 1 !== Number(each.split('-')[1]))).to.deep.equal([])
  })

  it('decodes each version once for all mirrors that share values', async () => {
    let decoded = 0
    const counting = makeCodec<{ n: number }>('counting', json.encode, bytes => {
      decoded++
      return json.decode(bytes)
    })
    const clients = await Promise.all([1, 2, 3].map(() => bench.client(1, { codec: counting })))
    await clients[0]!.create('/a', { n: 0 })
    const mirrors = await Promise.all(clients.flatMap(zk => [zk.mirror('/a'), zk.chroot('/a').mirror('/')]))
    await clients[0]!.set('/a', { n: 1 })
    await bench.settle()
    const copies = expected('mirrorsSharedBy', bench) === 'peer' ? 1 : clients.length
    expect(new Set(mirrors.map(mirror => mirror.get())).size).to.equal(copies)
    // Twice for the mirrors, and once for each write, which checks nothing.
    expect(decoded).to.equal(2 * copies)
    await Promise.all(mirrors.map(mirror => mirror.close()))
    await clients[1]!.mirror('/a')
    expect(decoded, 'nothing is kept for closed mirrors').to.equal(2 * copies + 1)
  })

  simulated('survives failovers, and reports when it is cut off', async ensemble => {
    const leader = ensemble.leader()!
    const [other, third] = [1, 2, 3].filter(id => id !== leader) as [number, number]
    const zk = await bench.client(other, { codec: json, onExpiry: 'renew' })
    await zk.create('/config', 1)
    const config = await zk.mirror('/config')
    const states: string[] = []
    config.state$.subscribe(state => states.push(state))
    bench.kill(leader)
    await bench.until(() => ensemble.leader() !== undefined)
    const writer = await bench.client(third, { codec: json })
    await writer.set('/config', 2)
    await bench.until(() => config.get() === 2)
    bench.cut(other)
    await bench.until(() => config.state === 'stale')
    await bench.advance(60_000)
    bench.heal()
    await bench.until(() => config.state === 'live')
    await (await bench.client(third, { codec: json })).set('/config', 3)
    await bench.until(() => config.get() === 3)
    expect(states.filter((state, index) => states[index - 1] === state)).to.deep.equal([])
  })

  simulated('are a warning of their peer after an expiry, until they or their clients are closed', async ensemble => {
    const clients = await Promise.all([1, 2, 3].map(() => bench.client(1)))
    const renewing = await bench.client(1, { onExpiry: 'renew' })
    const mirrors = await Promise.all([...clients, renewing].map((zk, at) => zk.mirror(`/${at}`)))
    // An application may close a mirror as soon as it fails.
    mirrors[2]!.value$().subscribe({ error: () => void mirrors[2]!.close() })
    bench.cut(1)
    await bench.expiry()
    bench.heal()
    await bench.advance(20_000)
    const peer = ensemble.peers.get(1)!
    const named = () =>
      peer
        .health()
        .causes.find(({ code }) => code === 'settings-ended')
        ?.message.match(/\/\d/g) ?? []
    expect(peer.health().ok).to.equal(true)
    expect(named()).to.have.members(expected('localReplica', bench) ? ['/0', '/1'] : [])
    await Promise.all([mirrors[0]!.close(), clients[1]!.close()])
    await bench.advance(2000)
    expect(named()).to.deep.equal([])
  })

  simulated('W14: have each acknowledged write while a login is added', async () => {
    const zk = await unprivilegedAt(bench, 2)
    await zk.create('/config')
    const config = await zk.mirror('/config')
    const write = async (value: string): Promise<void> => {
      await zk.set('/config', value)
      expect([Number(config.get()) >= Number(value), config.state]).to.deep.equal([true, 'live'])
    }
    for (let n = 0; n < 10; n += 2)
      await Promise.all([write(`${n}`), zk.addAuth('digest', `user${n}:secret`), write(`${n + 1}`)])
  })

  it('are stale while they are cut off, and then catch up or end with their session', { faults: [1] }, async () => {
    const writer = await bench.client(2, { codec: json })
    await writer.multi([op.create('/t'), op.create('/t/changed', 1), op.create('/t/deleted', 1)])
    const renewing = await (await bench.client(1, { codec: json, onExpiry: 'renew' })).mirror('/t')
    const ending = record((await (await bench.client(1)).mirror('/t')).snapshot$)
    bench.cut(1)
    await bench.expiry()
    await writer.multi([op.set('/t/changed', 2), op.delete('/t/deleted'), op.create('/t/new', 3)])
    await bench.until(() => renewing.state === 'stale')
    expect(renewing.get('changed')).to.equal(1)
    bench.heal()
    await bench.until(() => renewing.state === 'live' && renewing.has('new') && ending.ends.length > 0)
    expect(Object.fromEntries(renewing.entries())).to.deep.equal({ changed: 2, new: 3 })
    expect(ending.ends).to.deep.equal(['SESSION_EXPIRED'])
  })
})
