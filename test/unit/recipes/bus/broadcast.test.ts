/** The broadcasts of a Bus, on virtual time. */
import { expect } from 'chai'
import { delayWhen, firstValueFrom, take, toArray } from 'rxjs'
import { json, Permission, raw, text } from '../../../../lib/index.ts'
import { Link } from '../../../../lib/recipes/bus/link.ts'
import { TimeSlices } from '../../../../lib/recipes/bus/time-slices.ts'
import { Bus } from '../../../../lib/recipes/index.ts'
import { BusBench } from '../../../integration/bus/bus-bench.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'

const MIB = 1024 * 1024

describe('Bus: broadcasts', () => {
  const bench = new BusBench()
  const settle = (ms = 100) => bench.ensemble.advance(ms)

  it('reach every subscriber of the subject in order, also in the same instance, and cost no write', async () => {
    const { one, two, three } = bench
    const zxid = await one.zk.sync()
    const heard = [await bench.listen(one), await bench.listen(two), await bench.listen(two)]
    const other = await bench.listen(three, 'other')
    const values = [...upTo(100), undefined, { a: 1 }]
    await Promise.all(values.map(value => one.bus.publish('news', value)))
    await settle()
    expect(heard).to.deep.equal([values, values, values])
    expect(other).to.deep.equal([])
    expect(await one.zk.sync()).to.equal(zxid)
  })

  it('go only to instances with a subscriber', async () => {
    const { one, two } = bench
    const subscription = two.bus.messages$('news').subscribe()
    await settle()
    const offered: number[] = []
    let count = 0
    const undo = replaceMethod(Link.prototype, 'offer', () => () => ++count > 0)
    try {
      for (const _ of upTo(2)) {
        await one.bus.publish('news', 1)
        offered.push(count, one.bus.subscribers('news'))
        subscription.unsubscribe()
        await settle()
      }
    } finally {
      undo()
    }
    expect(offered).to.deep.equal([1, 1, 1, 0])
  })

  it('reach a subscriber of the line before', async () => {
    const records = firstValueFrom(bench.one.bus.messages$('news').pipe(take(2), toArray()))
    await bench.one.bus.publish('news', 'a')
    expect(await bench.ensemble.run(records)).to.deep.equal([{ type: 'start' }, { type: 'message', value: 'a' }])
  })

  it('have no gap when instances open, publish at once, and close', async () => {
    const heard = await bench.listen(bench.one)
    for (const round of upTo(6)) {
      const { bus, zk } = await bench.open(2, { listen: round % 3 !== 0 })
      void bus.publish('news', round)
      await (round % 2 === 0 ? bus.close() : zk.close())
    }
    await settle(20_000)
    expect(heard).to.deep.equal(upTo(6))
    expect(await bench.one.zk.getChildren('/bus/instances')).to.have.length(3)
  })

  for (const [ends, expected] of [
    ['closes', [1]],
    ['crashes', [1, 'gap']],
  ] as const)
    it(`are ${expected.join(', ')} from an instance that ${ends} before the subscriber's peer lists it`, async () => {
      const { ensemble } = bench
      await bench.two.bus.close()
      const zk = await ensemble.client<unknown>(1, { codec: json })
      const lag = () => new Promise<void>(resolve => ensemble.clock.schedule(3000, resolve))
      const children$ = zk.children$.bind(zk)
      zk.children$ = path => children$(path).pipe(delayWhen(lag))
      const heard = await bench.listen({ zk, bus: await ensemble.run(Bus.open(zk, '/bus')) })
      const { bus } = await bench.open(2)
      await bus.publish('news', 1)
      await settle()
      if (ends === 'closes') await bus.close()
      else ensemble.kill(2)
      await settle(20_000)
      expect([...new Set(heard)]).to.deep.equal(expected)
    })

  describe('to a subscriber that reads two messages in a second', () => {
    /** Resolves with the time that `close` takes after a burst, and with what the subscriber has heard by then. */
    async function closeAfter(messages: number): Promise<{ ms: number; heard: number }> {
      const { ensemble, one, two } = bench
      const heard = await bench.listen(two)
      const undo = replaceMethod(
        TimeSlices.prototype,
        'take',
        take =>
          function (this: TimeSlices, link, bytes) {
            take.call(this, link, bytes)
            if (bytes.length < MIB / 4) return
            link.connection.pause()
            ensemble.clock.schedule(500, () => link.connection.resume())
          },
      )
      const began = ensemble.clock.now()
      for (const _ of upTo(messages)) void one.bus.publish('news', 'x'.repeat(MIB / 4))
      await one.bus.close().finally(undo)
      return { ms: ensemble.clock.now() - began, heard: heard.length }
    }

    it('hold back the close of their sender', async () => {
      const { ms, heard } = await closeAfter(18)
      expect(heard).to.equal(18)
      expect(ms).to.be.within(9000, 9500)
    })

    it('hold it back for 10 s at most', async () => {
      const { ms, heard } = await closeAfter(40)
      expect(heard).to.be.below(40)
      expect(ms).to.be.within(10_000, 10_500)
    })
  })

  it('go on without a quorum', async () => {
    const fourth = await bench.open(1)
    const heard = await bench.listen(fourth)
    for (const id of [2, 3]) bench.ensemble.kill(id)
    await settle(60_000)
    await bench.one.bus.publish('news', 'still')
    const later = await bench.listen(bench.one, 'later')
    await fourth.bus.publish('later', 'new')
    await settle()
    expect([...heard, ...later].filter(record => record !== 'gap')).to.deep.equal(['still', 'new'])
  })

  it('have a gap when an instance crashes', async () => {
    const heard = await bench.listen(bench.one)
    bench.ensemble.kill(2)
    await settle(2100)
    expect(heard).to.deep.equal(['gap'])
  })

  it('have a gap after the session of a sender has expired, and then go on', async () => {
    const { ensemble, one, two } = bench
    const heard = await bench.listen(one)
    ensemble.partition([[1, 3], [2]])
    await settle(30_000)
    await two.bus.publish('news', 'lost')
    heard.length = 0
    ensemble.heal()
    await settle(10_000)
    await two.bus.publish('news', 'back')
    await settle()
    expect([...new Set(heard)]).to.deep.equal(['gap', 'back'])
  })

  it('have a gap for an instance that came and went while the subscriber was frozen', async () => {
    const heard = await bench.listen(await bench.open(2, { listen: false }))
    await settle()
    bench.ensemble.pause(2)
    await settle(2000)
    const { bus } = await bench.open(1)
    await bus.publish('news', 'lost')
    await bus.close()
    bench.ensemble.resume(2)
    await settle(3000)
    expect([...new Set(heard)]).to.deep.equal(['gap'])
  })

  it('start without the answer of a frozen instance, and have a gap only if that has published', async () => {
    const { ensemble, one, two } = bench
    const gaps = []
    for (const subject of ['before', 'after']) {
      ensemble.pause(2)
      const heard = await bench.listen(one, subject)
      ensemble.resume(2)
      await settle()
      gaps.push(heard.length)
      await two.bus.publish('any', 1)
    }
    expect(gaps).to.deep.equal([0, 1])
  })

  it('have a gap every 5 s, and one warning, between two instances that cannot reach each other', async () => {
    const heard = await bench.listen(await bench.open(1, { listen: false }))
    await bench.open(2, { listen: false })
    await settle(10_000)
    expect(heard).to.deep.equal(['gap', 'gap'])
    expect(bench.warnings.filter(line => line.includes('it does not listen'))).to.have.length(2)
  })

  it('hold at most 8 MiB for a frozen subscriber, wait for it once, and count what it has missed', async () => {
    const { ensemble, one, two, three } = bench
    const [frozen, awake] = [await bench.listen(two), await bench.listen(three)]
    ensemble.pause(2)
    const began = ensemble.clock.now()
    for (const _ of upTo(40)) await one.bus.publish('news', 'x'.repeat(MIB / 2))
    expect(ensemble.clock.now() - began).to.be.within(1000, 3200)
    ensemble.resume(2)
    await settle()
    await one.bus.publish('news', 'last')
    await settle()
    expect(awake).to.have.length(41)
    expect([frozen.length, ...frozen.slice(13)]).to.deep.equal([15, 'gap of 27', 'last'])
  })

  it('have a gap for a message that does not decode', async () => {
    const heard = await bench.listen(bench.one)
    const bus = await Bus.open(bench.two.zk.withCodec(text), '/bus')
    for (const value of ['{', '7']) await bus.publish('news', value)
    await settle()
    expect(heard).to.deep.equal(['gap of 1', 7])
  })

  it('end with the client', async () => {
    const closed = await bench.listen(bench.one)
    const expiring = await bench.open(2, {}, { onExpiry: 'end' })
    const expired = await bench.listen(expiring)
    await bench.one.zk.close()
    bench.ensemble.partition([[1, 3], [2]])
    await settle(30_000)
    bench.ensemble.heal()
    await settle(10_000)
    expect([closed, expired.at(-1)]).to.deep.equal([['complete'], 'SESSION_EXPIRED'])
    expect(await resultOf(bench.one.bus.publish('news', 1))).to.equal('CLOSED')
    expect(await resultOf(expiring.bus.publish('news', 1))).to.equal('SESSION_EXPIRED')
  })

  it('refuse bad input', async () => {
    const { zk } = bench.one
    const bus = await Bus.open(zk.withCodec(raw), '/bus')
    await bus.publish('é'.repeat(512), new Uint8Array(MIB))
    expect(await resultOf(bus.publish('news', new Uint8Array(MIB + 1)))).to.equal('DATA_TOO_LARGE')
    expect(await resultOf(bus.publish('news', 'text' as never))).to.equal('CODEC_ERROR')
    for (const subject of ['é'.repeat(513), '\ud800', 7 as never]) {
      expect(await resultOf(bus.publish(subject, new Uint8Array(1)))).to.equal('BAD_ARGUMENTS')
      expect(() => bus.messages$(subject)).to.throw('BAD_ARGUMENTS')
    }
    for (const options of [{ port: -1 }, { address: 'host:80' }, { listen: 1 }, { name: 1 }, { acl: [] }, { prot: 1 }])
      expect(await resultOf(Bus.open(zk, '/bus', options as never))).to.equal('BAD_ARGUMENTS')
    await zk.create('/other/key', 'short', { parents: true })
    expect(await resultOf(Bus.open(zk, '/other'))).to.equal('INVALID_DATA')
  })

  it('go on with a warning when the key is overwritten with a short one', async () => {
    const heard = await bench.listen(bench.two)
    await bench.one.zk.set('/bus/key', 'short')
    await settle()
    await bench.one.bus.publish('news', 1)
    await settle()
    expect([heard, bench.warnings.filter(line => line.includes('keeps the former key')).length]).to.deep.equal([[1], 3])
  })

  it('are closed to a client that may only read the recipe', async () => {
    const { ensemble, one } = bench
    const acl = [
      { perms: Permission.ALL, scheme: 'ip', id: '10.0.0.1' },
      { perms: Permission.READ, scheme: 'world', id: 'anyone' },
    ]
    await Bus.open(one.zk, '/private', { acl })
    const reader = await ensemble.client(2, { codec: json, identities: [] })
    await reader.sync()
    expect(await reader.getChildren('/private/instances')).to.have.length(1)
    expect(await resultOf(reader.get('/private/key'))).to.equal('NO_AUTH')
    expect(await resultOf(Bus.open(reader, '/private'))).to.equal('NO_AUTH')
  })
})
