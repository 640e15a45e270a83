import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import type { Mirror } from '../../../../lib/client/mirror/mirror.ts'
import { type Codec, json } from '../../../../lib/client/values/codec.ts'
import { withSchema } from '../../../../lib/client/values/schema.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

describe('mirror', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/config')
    w.ensemble.create('/config/gateway', '{ "retries": 2, "hosts": ["a"] }')
  })
  afterEach(() => closeWorld(w))

  interface Gateway {
    retries: number
    hosts: string[]
  }
  const open = (): Promise<Mirror<Gateway>> => w.zk.mirror('/config', { codec: json as Codec<Gateway> })

  it('refuses absolute names', async () => {
    const config = await open()
    for (const name of ['/gateway', 'gateway/', '/config/gateway'])
      expect(() => config.get(name), name)
        .to.throw()
        .with.property('code', 'BAD_ARGUMENTS')
  })

  it('tells a subscriber from before the load that its znode is missing', async () => {
    const config = await w.zk.mirror('/config', { wait: false })
    const missing = record(config.value$('beta'))
    expect([config.state, missing.values]).to.deep.equal(['loading', []])
    await config.ready
    expect(missing.values).to.deep.equal([undefined])
  })

  it("reads invalid data as no value with onInvalid: 'ignore', and otherwise emits nothing for them", async () => {
    w.ensemble.create('/config/half', '{')
    const lenient = await w.zk.mirror('/config', { codec: json, onInvalid: 'ignore' })
    const streams = [lenient, await open()].map(each => record(each.value$('half')))
    expect([lenient.get('half'), ...streams.map(({ values }) => values)]).to.deep.equal([undefined, [undefined], []])
    await refused(w.zk.mirror('/config', { onInvalid: true as never }), 'BAD_ARGUMENTS')
  })

  it('has snapshots whose size leaves out the root', async () => {
    const [config, missing] = [await open(), await w.zk.mirror('/missing')]
    const before = config.snapshot()
    w.ensemble.create('/config/more')
    await settled()
    expect([before.size, config.snapshot().size, missing.snapshot().size]).to.deep.equal([1, 2, 0])
  })

  it('W15: keeps the last valid value, and says which znodes are invalid', async () => {
    const number = withSchema<number>(json, {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: value => (typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] }),
      },
    })
    w.ensemble.create('/limits')
    w.ensemble.create('/limits/a', '1')
    w.ensemble.create('/limits/b', '"none"')
    const limits = await w.zk.mirror('/limits', { codec: number })
    const invalid = record(limits.invalid$)
    const a = record(limits.value$('a'))
    w.ensemble.set('/limits/a', '{ "half')
    await settled()
    expect([limits.get('a'), limits.has('b')]).to.deep.equal([1, true])
    for (const map of [limits, limits.snapshot()]) expect(() => map.get('b')).to.throw('INVALID_DATA')
    expect(limits.znode('a')?.invalid?.code).to.equal('CODEC_ERROR')
    w.ensemble.set('/limits/a', '2')
    await settled()
    w.ensemble.delete('/limits/b')
    await settled()
    expect(a.values).to.deep.equal([1, 2])
    expect(invalid.values.map(each => [...each].map(([name, { code }]) => `${name} ${code}`))).to.deep.equal([
      ['b INVALID_DATA'],
      ['b INVALID_DATA', 'a CODEC_ERROR'],
      ['b INVALID_DATA'],
      [],
    ])
    expect(w.channel.warnings).to.have.length(2)
    expect(w.channel.warnings[0]).to.match(/\/limits\/b.*not a number/)
  })

  it('is stale while its peer is cut off', async () => {
    const config = await open()
    const states = record(config.state$)
    w.channel.setServing(false)
    await settled()
    expect([config.state, config.get('gateway')?.retries]).to.deep.equal(['stale', 2])
    w.channel.setServing(true)
    await settled()
    expect(states.values).to.deep.equal(['live', 'stale', 'live'])
  })

  it('loads in the background on request', async () => {
    w.channel.hold()
    const config = await w.zk.mirror('/config', { codec: json, wait: false })
    const states = record(config.state$)
    const values = record(config.value$('gateway'))
    expect([config.state, config.get('gateway')]).to.deep.equal(['loading', undefined])
    expect(values.values).to.deep.equal([])
    w.channel.release()
    await config.ready
    expect(states.values).to.deep.equal(['loading', 'live'])
    expect(values.values).to.deep.equal([{ retries: 2, hosts: ['a'] }])
  })

  it('rejects when it is not complete in time, and leaves nothing', async () => {
    w.channel.hold()
    const late = refused(w.zk.mirror('/config', { timeout: 100 }), 'CONNECTION_LOSS')
    const aborted = refused(w.zk.mirror('/config', { signal: AbortSignal.abort() }), 'ABORTED')
    await w.clock.advance(100)
    expect((await late).message).to.include('the mirror of /config was not complete')
    await aborted
    w.channel.release()
    await settled()
    expect([...w.channel.current!.watches.persistentRecursive]).to.deep.equal([])
  })

  it('closes by itself: streams complete, the last values stay, and the client stays open', async () => {
    const config = await open()
    const value = record(config.value$('gateway'))
    const states = record(config.state$)
    await config.close()
    await config.close()
    expect([value.ends, states.ends, states.values]).to.deep.equal([['complete'], ['complete'], ['live', 'stale']])
    w.ensemble.set('/config/gateway', '5')
    await settled()
    expect([config.get('gateway')?.retries, config.state]).to.deep.equal([2, 'stale'])
    expect(record(config.value$('gateway')).ends).to.deep.equal(['CLOSED'])
    await refused(firstValueFrom(config.state$), 'CLOSED')
    expect((await w.zk.get('/config/gateway')).value).to.equal('5')
    expect([...w.channel.current!.watches.persistentRecursive]).to.deep.equal([])
  })

  it('ends with an expired session, and says so', async () => {
    const config = await open()
    const value = record(config.value$('gateway'))
    w.ensemble.expire(w.channel.current!.session!)
    await settled()
    expect([value.ends, config.state]).to.deep.equal([['SESSION_EXPIRED'], 'stale'])
  })
})

describe('mirror of a client that renews its session', () => {
  failOnUnhandledRejections()
  it('survives an expiry', async () => {
    const w = await world({ onExpiry: 'renew' })
    w.ensemble.create('/a', '1')
    const a = await w.zk.mirror('/a')
    const values = record(a.value$())
    const states = record(a.state$)
    w.ensemble.expire(w.channel.current!.session!)
    w.ensemble.set('/a', '2')
    await w.clock.advance(10_000)
    expect([values.values, states.values]).to.deep.equal([
      ['1', '2'],
      ['live', 'stale', 'live'],
    ])
    const closing = w.zk.close()
    await w.clock.advance(60_000)
    await closing
    expect(w.clock.pending).to.equal(0)
  })
})
