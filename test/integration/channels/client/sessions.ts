/** The life of a session: heartbeats, close, expiry and renewal, and what they do to streams. */

import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type Client, type ClientOptions, op, type Stat, text } from '../../../../lib/index.ts'
import { Lock } from '../../../../lib/recipes/index.ts'
import { aborted, record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

export const sessionsSuite = suite('Client, sessions', ({ bench, it, beforeEach }) => {
  let other: Client<string>
  beforeEach(async () => {
    other = await bench.client(2, { codec: text })
    await other.create('/t', 'old')
  })

  /** A client of process 1 with an ephemeral znode and every kind of stream. */
  const busyClient = async (options: ClientOptions<string> = {}) => {
    const zk = await bench.client(1, { codec: text, ...options })
    await zk.create('/mine', 'x', { ephemeral: true })
    const states = {
      data: record(zk.data$('/t')),
      exists: record(zk.exists$('/t')),
      children: record(zk.children$('/t')),
      subtree: record(zk.subtree$('/t')),
    }
    const [events, changes] = [record(zk.events$('/t')), record(zk.changes$('/t'))]
    await bench.settle()
    const ends = () => [...new Set([...Object.values(states), events, changes].map(({ ends }) => ends.join()))]
    const allStale = (stale: boolean) => Object.values(states).every(({ values }) => values.at(-1)?.stale === stale)
    return { zk, ...states, events, changes, ends, allStale }
  }

  it('session: has the id of its ephemerals, and the timeout that the ensemble granted', async () => {
    const zk = await bench.client(1, { sessionTimeoutMs: 20_000 })
    await zk.create('/mine', undefined, { ephemeral: true })
    expect(zk.session).to.deep.equal({ id: (await zk.exists('/mine'))?.ephemeralOwner, timeoutMs: 20_000 })
    expect(zk.session.id).not.to.equal(other.session.id)
    expect((await bench.client(1, { sessionTimeoutMs: 3_600_000 })).session.timeoutMs).to.be.within(40_000, 60_000)
  })

  it('keeps an idle session for longer than its timeout', { faults: [1] }, async () => {
    const { zk } = await busyClient()
    await bench.advance(1.5 * zk.session.timeoutMs)
    expect(await zk.getEphemerals()).to.deep.equal(['/mine'])
  })

  it('close, state$: finishes earlier calls, completes streams, and deletes ephemerals', async () => {
    const { zk, ends } = await busyClient()
    const states = record(zk.state$)
    const earlier = zk.create('/last')
    await Promise.all([zk.close(), zk.close(), refused(zk.get('/t'), 'CLOSED', 'not-applied')])
    expect(await earlier).to.equal('/last')
    expect([states.values, states.ends, ends()]).to.deep.equal([['connected', 'closed'], ['complete'], ['complete']])
    expect(await other.exists('/mine', { fresh: true })).to.equal(undefined)
    await refused(firstValueFrom(zk.data$('/t')), 'CLOSED')
  })

  it('signal: aborts at close(), which waits for the recipes that have it (K31)', async () => {
    const zk = await bench.client(1)
    const { signal } = zk
    const running = Promise.withResolvers<void>()
    const writeLast = async () => {
      running.resolve()
      await aborted(signal)
      await zk.sync()
      return zk.create('/last')
    }
    const written = new Lock(zk, '/lock').run(writeLast, { signal })
    await running.promise
    await zk.close()
    expect([await written, signal.reason.code]).to.deep.equal(['/last', 'ABORTED'])
  })

  it('asyncDispose: closes the client', async () => {
    {
      await using zk = await bench.client(1)
      await zk.create('/mine', undefined, { ephemeral: true })
    }
    expect(await other.exists('/mine', { fresh: true })).to.equal(undefined)
  })

  it('close: resolves while it is cut off, and the session expires later', { faults: [1] }, async () => {
    const { zk, ends } = await busyClient({ timeout: 5_000 })
    bench.cut(1)
    await zk.close()
    expect(ends()).to.deep.equal(['complete'])
    await bench.expiry()
    expect(await other.exists('/mine', { fresh: true })).to.equal(undefined)
  })

  it('state$: ends calls and streams when the session expires', { faults: [1] }, async () => {
    const { zk, ends } = await busyClient()
    const states = record(zk.state$)
    bench.cut(1)
    await bench.expiry()
    expect(await other.exists('/mine', { fresh: true })).to.equal(undefined)
    bench.heal()
    await bench.until(() => states.values.at(-1) === 'expired')
    await refused(zk.set('/t', 'late'), 'SESSION_EXPIRED', 'not-applied')
    expect(ends()).to.deep.equal(['SESSION_EXPIRED'])
  })

  it('session$: renews a session, with streams that are stale meanwhile', { faults: [1] }, async () => {
    const { zk, data, exists, children, subtree, events, changes, ends, allStale } = await busyClient({
      onExpiry: 'renew',
    })
    const sessions = record(zk.session$)
    const catchesUpWith = ({ mzxid, numChildren }: Stat) =>
      bench.until(
        () =>
          data.values.at(-1)!.stat?.mzxid === mzxid &&
          exists.values.at(-1)!.stat?.mzxid === mzxid &&
          children.values.at(-1)!.children.length === numChildren &&
          subtree.values.at(-1)!.znodes.size === numChildren + 1 &&
          changes.values.at(-1)!.zxid >= mzxid &&
          allStale(false),
      )
    bench.cut(1)
    await bench.expiry()
    await bench.until(() => allStale(true))
    const [, missed] = await other.multi([op.create('/t/a'), op.set('/t', 'missed')])
    bench.heal()
    await catchesUpWith(missed)
    const [, later] = await other.multi([op.create('/t/b'), op.set('/t', 'later')])
    await catchesUpWith(later)
    expect(events.values.slice(-3).map(({ type }) => type)).to.deep.equal(['gap', 'childrenChanged', 'dataChanged'])
    expect(sessions.values.at(-1)!.id).to.equal(zk.session.id).and.not.equal(sessions.values[0]!.id)
    expect([await zk.exists('/mine'), ends()]).to.deep.equal([undefined, ['']])
  })
})
