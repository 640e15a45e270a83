/** Leadership: one leader, what its function's end means, graceful stops, loss, and other layouts. */
import { expect } from 'chai'
import { text } from '../../../../lib/index.ts'
import { type LeadOptions, type Lease, lead, leader$ } from '../../../../lib/recipes/index.ts'
import { contentOf, resultOf } from '../../../support/peers/observations.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

export const leadSuite = suite('lead', ({ bench, it, simulated, beforeEach }) => {
  /** The leaders, as their functions see them: `+` at the start of a term and `-` at its end. */
  let terms: string[]
  beforeEach(async () => {
    terms = []
  })

  const over = (lease: Lease) => new Promise<void>(resolve => lease.signal.addEventListener('abort', () => resolve()))
  const renewing = (id: number) => bench.client(id, { codec: text, onExpiry: 'renew' })
  /** Leads until its lease ends. */
  const candidate = async (id: number, options: LeadOptions = {}, name = `${id}`) => {
    const zk = await renewing(id)
    const end = lead(
      zk,
      '/leader',
      async lease => {
        terms.push(`+${name}`)
        await over(lease)
        terms.push(`-${name}`)
      },
      { name, ...options },
    )
    const ended = resultOf(end)
    await bench.settle()
    return { zk, ended }
  }

  it('settles with what the function returns or throws, and hands over', async () => {
    const zk = await bench.client(1)
    expect(await bench.run(lead(zk, '/leader', async lease => lease.fence))).to.be.above(0)
    const failed = bench.run(lead(zk, '/leader', () => Promise.reject(new Error('a bug'))))
    expect(await failed.catch((error: Error) => error.message)).to.equal('a bug')
    expect(await contentOf(zk, '/leader')).to.deep.equal([])
    await candidate(2)
    expect(terms).to.deep.equal(['+2'])
  })

  it('has one leader, which every client can see', async () => {
    const stop = new AbortController()
    const seen: (string | undefined)[] = []
    leader$(await bench.client(3), '/leader').subscribe(leader => seen.push(leader?.name))
    await bench.settle()
    const first = await candidate(1, { signal: stop.signal })
    await candidate(2)
    expect(terms).to.deep.equal(['+1'])
    stop.abort('deployed')
    await bench.settle()
    expect(terms).to.deep.equal(['+1', '-1', '+2'])
    expect(await first.ended).to.equal('undefined')
    expect(seen).to.deep.equal([undefined, '1', '2'])
  })

  it('hands over after a graceful stop only when the function has ended', async () => {
    const stop = new AbortController()
    let finish = (): void => undefined
    const flushed = new Promise<void>(resolve => {
      finish = resolve
    })
    const first = resultOf(lead(await bench.client(1), '/leader', () => flushed, { signal: stop.signal }))
    await bench.settle()
    await candidate(2)
    stop.abort()
    await bench.settle(60_000)
    expect(terms).to.deep.equal([])
    finish()
    await bench.settle()
    expect(terms).to.deep.equal(['+2'])
    expect(await first).to.equal('undefined')
  })

  it('rejects with ABORTED when the stopped function throws, or never ran', async () => {
    const stop = new AbortController()
    const { signal } = stop
    const work = async (lease: Lease) => {
      await over(lease)
      throw lease.signal.reason
    }
    const first = resultOf(lead(await bench.client(1), '/leader', work, { signal }))
    await bench.settle()
    const second = resultOf(lead(await bench.client(2), '/leader', work, { signal }))
    await bench.settle()
    stop.abort()
    expect(await bench.run(first)).to.equal('ABORTED')
    expect(await bench.run(second)).to.equal('ABORTED')
    await bench.settle(1_000)
    expect(await contentOf(await bench.client(1), '/leader')).to.deep.equal([])
  })

  it('hands over at once when the client is closed', async () => {
    const first = await candidate(1)
    await candidate(2)
    await first.zk.close()
    await bench.settle()
    expect(terms).to.deep.equal(['+1', '-1', '+2'])
    expect(await first.ended).to.equal('CLOSED')
  })

  simulated('L8: hands over at once when the peer of an embedded client is closed', async ensemble => {
    const first = await candidate(2)
    await candidate(3)
    const peer = ensemble.peers.get(2)!
    const since = bench.clock.now()
    const closed = peer.close()
    await bench.until(() => terms.includes('+3'))
    const closes = expected('closesWithPeer', bench)
    expect(bench.clock.now() - since < 1_000).to.equal(closes)
    expect(terms).to.deep.equal(['+2', '-2', '+3'])
    await closed
    expect(await Promise.race([first.ended, bench.settle()])).to.equal(closes ? 'CLOSED' : undefined)
  })

  it('ends the function of a leader that is cut off before the next one begins, and contends again', {
    faults: [1, 2],
  }, async () => {
    await candidate(1)
    await candidate(2)
    bench.cut(1)
    await bench.until(() => terms.length === 3)
    expect(terms).to.deep.equal(['+1', '-1', '+2'])
    bench.heal()
    await bench.settle(30_000)
    bench.kill(2)
    await bench.until(() => terms.length === 5)
    expect(terms.slice(3)).to.have.members(['-2', '+1'])
  })

  it('does not run the function again before it has ended', async () => {
    let runs = 0
    let finish = (): void => undefined
    const work = () => {
      runs += 1
      return new Promise<void>(resolve => {
        finish = resolve
      })
    }
    const zk = await renewing(1)
    const end = resultOf(lead(zk, '/leader', work))
    await bench.settle()
    const [mine] = await zk.getChildren('/leader')
    await zk.delete(`/leader/${mine}`)
    await bench.settle(60_000)
    expect(runs).to.equal(1)
    finish()
    await bench.settle(1_000)
    expect(runs).to.equal(2)
    finish()
    expect(await end).to.equal('undefined')
  })

  it('rejects with SESSION_EXPIRED if the client does not renew its session', { faults: [1] }, async () => {
    const end = resultOf(lead(await bench.client(1), '/leader', over))
    await bench.settle()
    bench.cut(1)
    await bench.expiry()
    bench.heal()
    expect(await bench.run(end)).to.equal('SESSION_EXPIRED')
  })

  it('waits behind candidates of Curator and kazoo, and they behind it', async () => {
    const other = await bench.client(3, { codec: text })
    await other.create('/leader')
    const sequential = { ephemeral: true, sequential: true }
    const names = ['_c_0a4d-lock-', '_c_0a4d-latch-', '6f0c__lock__']
    const theirs: string[] = []
    for (const name of names) theirs.push(await other.create(`/leader/${name}`, 'theirs', sequential))
    await candidate(1, { layout: 'LeaderLatch' })
    for (const path of theirs) {
      expect(terms).to.deep.equal([])
      await other.delete(path)
      await bench.settle()
    }
    expect(terms).to.deep.equal(['+1'])
    expect((await other.getChildren('/leader'))[0]).to.match(/^_c_[0-9a-f-]{36}-latch-\d{10}$/)
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    const work = async () => undefined
    expect(await resultOf(lead(zk, 'leader', work))).to.equal('BAD_ARGUMENTS')
    expect(await resultOf(lead(zk, '/leader', undefined as unknown as typeof work))).to.equal('BAD_ARGUMENTS')
    expect(await resultOf(lead(zk, '/leader', work, { signal: {} as AbortSignal }))).to.equal('BAD_ARGUMENTS')
    expect(await resultOf(lead(zk, '/leader', work, { layout: 'x' as 'LeaderLatch' }))).to.equal('BAD_ARGUMENTS')
    expect(() => leader$(zk, 'leader')).to.throw('BAD_ARGUMENTS')
  })
})
