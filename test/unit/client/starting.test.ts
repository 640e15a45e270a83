/** A client with `wait: false` before its first session, over a scripted channel. */

import { expect } from 'chai'
import { z } from 'zod'
import type { Channel } from '../../../lib/client/channel/channel.ts'
import { openClient } from '../../../lib/client/client.ts'
import { openSettings } from '../../../lib/client/settings/open-settings.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import { text } from '../../../lib/client/values/codec.ts'
import { errorResponse, type ResponseAt } from '../../../lib/model/messages/response.ts'
import { FakeChannel, FakeEnsemble } from '../../support/fake-channel.ts'
import { record } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { failOnUnhandledRejections, steady } from './world.ts'

/** Longer than any back-off. */
const RETRY_MS = 2000

describe('a client that does not wait for its first session', () => {
  failOnUnhandledRejections()
  let clock: VirtualClock
  let ensemble: FakeEnsemble
  let channel: FakeChannel & Pick<Channel, 'readReplica'>

  beforeEach(() => {
    clock = new VirtualClock()
    ensemble = new FakeEnsemble()
    ensemble.create('/a', 'old')
    channel = new FakeChannel(ensemble, clock)
    channel.deaf = true
  })

  const open = (options: ClientOptions<string> = {}) =>
    openClient<string>(channel, { codec: text, wait: false, ...options }, steady)
  const withReplica = (readReplica: NonNullable<Channel['readReplica']>) => Object.assign(channel, { readReplica })
  async function ensembleReturns(): Promise<void> {
    channel.deaf = false
    channel.cut()
    await settled()
    await clock.advance(RETRY_MS)
  }

  it('refuses a bad value and an aborted signal, and ignores a later abort', async () => {
    const error = await refused(open({ wait: 0 as never }), 'BAD_OPTIONS')
    expect(error.message).to.include('wait')
    await refused(open({ signal: AbortSignal.abort() }), 'ABORTED')
    expect(channel.attaches).to.deep.equal([])
    const later = new AbortController()
    const zk = await open({ signal: later.signal })
    later.abort()
    await ensembleReturns()
    expect((await zk.get('/a')).value).to.equal('old')
  })

  it('has no session until the ensemble answers, and then sends the waiting calls in order', async () => {
    const zk = await open()
    const [states, sessions] = [record(zk.state$), record(zk.session$)]
    const calls = Promise.all([zk.set('/a', 'new'), zk.get('/a')])
    const late = refused(zk.delete('/a', { timeout: 100 }), 'CONNECTION_LOSS', 'not-applied')
    await clock.advance(1000)
    await late
    expect([zk.session, sessions.values]).to.deep.equal([{ id: 0n, timeoutMs: 10_000 }, []])
    await ensembleReturns()
    expect((await calls)[1].value).to.equal('new')
    expect([states.values, sessions.values]).to.deep.equal([['connecting', 'connected'], [zk.session]])
  })

  it('tries again if its first session expires while it is being opened, and ends with a later one', async () => {
    const states = record((await open()).state$)
    channel.refusals.push('SESSION_EXPIRED')
    await ensembleReturns()
    expect(states.values).to.deep.equal(['connecting', 'connected'])
    channel.cut('SESSION_EXPIRED')
    await settled()
    expect(states.values.at(-1)).to.equal('expired')
  })

  it('logs that it was refused for good, and ends its calls and streams with that code', async () => {
    const zk = await open()
    const data = record(zk.data$('/a'))
    const call = refused(zk.get('/a'), 'AUTH_FAILED')
    channel.cut('AUTH_FAILED')
    await call
    expect(data.ends).to.deep.equal(['AUTH_FAILED'])
    expect(channel.warnings.join()).to.match(/^a client has ended before its first session: AUTH_FAILED/)
  })

  it('R3: closes at once, and rejects the calls that wait', async () => {
    const zk = await open()
    const data = record(zk.data$('/a'))
    const call = refused(zk.set('/a', 'new'), 'CLOSED', 'not-applied')
    await zk.close()
    await call
    expect([data.ends, clock.pending, channel.warnings]).to.deep.equal([['complete'], 0, []])
  })

  it('C27: drops an answer of the replica that arrives after the session has begun', async () => {
    let answer!: () => void
    withReplica(request => {
      const found: ResponseAt = { zxid: ensemble.zxid, response: ensemble.perform(request, undefined) }
      return new Promise(resolve => {
        answer = () => resolve(found)
      })
    })
    const data = record((await open()).data$('/a'))
    ensemble.set('/a', 'new')
    await ensembleReturns()
    answer()
    await settled()
    await clock.advance(RETRY_MS)
    expect(data.values.map(({ value, stale }) => [value, stale])).to.deep.equal([['new', false]])
  })

  it('C27: does not end a stream that the replica refuses, since the session may have more identities', async () => {
    withReplica(async () => ({ zxid: ensemble.zxid, response: errorResponse('NO_AUTH') }))
    const zk = await open()
    const [data, subtree] = [record(zk.data$('/a')), record(zk.subtree$('/a'))]
    await settled()
    expect([data.values, data.ends, subtree.values, subtree.ends]).to.deep.equal([[], [], [], []])
    await ensembleReturns()
    expect([data.values.length, subtree.values.length]).to.deep.equal([1, 1])
  })

  it('reports a gap in the events when the session begins', async () => {
    const events = record((await open()).events$('/a'))
    await settled()
    expect(events.values).to.deep.equal([])
    await ensembleReturns()
    expect(events.values.map(({ type }) => type)).to.deep.equal(['gap'])
  })

  it('waits for the ensemble with a mirror that has `wait: true`, and by default once it is connected', async () => {
    const zk = await open()
    const call = refused(zk.mirror('/a', { wait: true, timeout: 100 }), 'CONNECTION_LOSS')
    expect((await zk.mirror('/a')).state).to.equal('loading')
    await clock.advance(1000)
    await call
    await ensembleReturns()
    expect((await zk.mirror('/a', { wait: false })).state).to.equal('loading')
    expect((await zk.mirror('/a')).state).to.equal('live')
  })

  it('waits with settings that are not valid without the ensemble, and says why at the timeout', async () => {
    const schema = z.object({ port: z.number() })
    const zk = await open()
    const late = refused(openSettings(zk, '/config', { schema, timeout: 100 }), 'CONNECTION_LOSS')
    const waiting = openSettings(zk, '/config', { schema })
    ensemble.create('/config', '{ "port": 1 }')
    await settled()
    await clock.advance(1000)
    expect((await late).message).to.match(/not valid without it.*port/)
    await ensembleReturns()
    expect((await waiting).value).to.deep.equal({ port: 1 })
  })

  it('waits with such settings for the next session, if the first one expires', async () => {
    const zk = await open({ onExpiry: 'renew' })
    const waiting = openSettings(zk, '/config', { schema: z.object({ port: z.number() }) })
    ensemble.create('/config', '{ "port": 1 }')
    await settled()
    channel.script = () => 'silence'
    await ensembleReturns()
    channel.script = () => undefined
    ensemble.expire(channel.current!.session!)
    await clock.advance(RETRY_MS)
    expect((await waiting).value).to.deep.equal({ port: 1 })
  })
})
