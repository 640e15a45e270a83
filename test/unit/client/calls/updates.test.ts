import { expect } from 'chai'
import { openClient } from '../../../../lib/client/client.js'
import { text } from '../../../../lib/client/values/codec.js'
import { FakeChannel } from '../../../support/fake-channel.js'
import { refused } from '../../../support/refusal.js'
import { settled } from '../../../support/virtual-clock.js'
import { failOnUnhandledRejections, steady, type World, world } from '../world.js'

const plusOne = (value: string | undefined): string => String(Number(value) + 1)
const never = (): Promise<string> => new Promise(() => undefined)

describe('updates at once', () => {
  failOnUnhandledRejections()
  let w: World
  let tries: number
  const counted = (value: string | undefined): string => {
    tries++
    return plusOne(value)
  }

  beforeEach(async () => {
    w = await world()
    tries = 0
    await w.zk.create('/n', '0')
  })
  afterEach(async () => {
    await w.zk.close()
    await settled()
    expect(w.clock.pending, 'timers left').to.equal(0)
    expect(w.channel.updateLocks.size, 'lines left').to.equal(0)
  })

  it('of one znode take one try each, whichever client and chroot they come through', async () => {
    const channel = new FakeChannel(w.ensemble, w.clock, w.channel.updateLocks)
    const other = await openClient<string>(channel, { codec: text, chroot: '/n' }, steady)
    const calls = Array.from({ length: 300 }, (_, n) =>
      n % 2 === 0 ? w.zk.update('/n', counted) : other.update('/', counted),
    )
    const results = await Promise.all(calls)
    expect(results.map(({ value }) => Number(value)).sort((a, b) => a - b)).to.deep.equal(
      Array.from({ length: 300 }, (_, n) => n + 1),
    )
    expect(tries).to.equal(300)
    await other.close()
  })

  it('of different znodes do not wait for each other', async () => {
    await w.zk.create('/m', '0')
    const stuck = refused(w.zk.update('/n', never), 'CLOSED')
    expect((await w.zk.update('/m', plusOne)).value).to.equal('1')
    await w.zk.close()
    await stuck
  })

  it('L2: one that gives up while it waits blocks no other', async () => {
    const controller = new AbortController()
    const first = w.zk.update('/n', async value => {
      await w.clock.advance(50)
      controller.abort()
      return plusOne(value)
    })
    const late = refused(w.zk.update('/n', counted, { timeout: 20 }), 'CONNECTION_LOSS', 'not-applied')
    const aborted = refused(w.zk.update('/n', counted, { signal: controller.signal }), 'ABORTED', 'not-applied')
    const last = w.zk.update('/n', plusOne)
    await Promise.all([first, late, aborted])
    expect((await last).value).to.equal('2')
    expect(tries).to.equal(0)
  })

  it('L2: one whose new value never comes does not block the others', async () => {
    const stuck = refused(w.zk.update('/n', never, { timeout: 1000 }), 'CONNECTION_LOSS')
    const next = w.zk.update('/n', plusOne)
    await w.clock.advance(100)
    expect((await next).value).to.equal('1')
    await w.clock.advance(900)
    await stuck
  })

  it('one within the change of another does not wait for ever', async () => {
    let nested = false
    const outer = w.zk.update('/n', async value => {
      if (!nested) {
        nested = true
        await w.zk.update('/n', plusOne)
      }
      return plusOne(value)
    })
    await w.clock.advance(100)
    await w.clock.advance(100)
    expect((await outer).value).to.equal('2')
  })

  it('end with the client, those that wait too', async () => {
    const calls = [never, plusOne, plusOne].map(change => refused(w.zk.update('/n', change), 'CLOSED'))
    await settled()
    await w.zk.close()
    await Promise.all(calls)
    await refused(w.zk.update('/n', plusOne), 'CLOSED')
  })

  it('one that conflicts with another process backs off randomly, for about as long as its attempt took', async () => {
    for (const probability of [0.25, 0.75]) {
      const channel = new FakeChannel(w.ensemble, w.clock)
      const zk = await openClient<string>(channel, { codec: text }, { uint32: () => probability * 2 ** 32 })
      const began: number[] = []
      const updated = zk.update('/n', async value => {
        began.push(w.clock.now())
        await w.clock.advance(40)
        if (began.length < 3) w.ensemble.set('/n', '0')
        return plusOne(value)
      })
      for (let ms = 0; ms < 300; ms++) await w.clock.advance(1)
      expect((await updated).value).to.equal('1')
      const waits = began.slice(1).map((at, n) => at - began[n]! - 40)
      expect(waits).to.deep.equal([40 * probability, 80 * probability])
      await zk.close()
    }
  })
})
