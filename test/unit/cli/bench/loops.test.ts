/** The loops, statistics and delay of `vivarium bench`, on a clock and timers that only the test advances. */
import { mock } from 'node:test'
import { expect } from 'chai'
import { Latencies } from '../../../../lib/cli/bench/latencies.ts'
import { closedLoop, monotonicMs, openLoop, type StartCall } from '../../../../lib/cli/bench/loops.ts'
import { delayed } from '../../../../lib/cli/bench/transports.ts'
import type { Connection, ConnectionHandlers } from '../../../../lib/index.ts'

describe('on virtual time, vivarium bench', () => {
  let now: number
  let timers: { readonly at: number; readonly fire: () => void }[]
  let latencies: Latencies

  const schedule = (ms: number, fire: () => void) => void timers.push({ at: now + ms, fire })
  /** Runs the timers synchronously, so the real ones are back before mocha needs them. */
  function simulate<T>(begin: () => T): T {
    mock.method(performance, 'now', () => now)
    mock.method(globalThis, 'setTimeout', (fire: () => void, ms: number) => schedule(ms, fire))
    mock.method(globalThis, 'setImmediate', (fire: () => void) => schedule(0, fire))
    try {
      const result = begin()
      while (timers.length > 0) {
        const { at, fire } = timers.sort((a, b) => a.at - b.at).shift()!
        now = Math.max(now, at)
        fire()
      }
      return result
    } finally {
      mock.restoreAll()
    }
  }
  const taking =
    (ms: number, first: (index: number) => void = () => undefined): StartCall =>
    (since, done, index) => {
      first(index)
      schedule(ms, () => {
        latencies.record(monotonicMs() - since)
        done()
      })
    }

  beforeEach(() => {
    now = 0
    timers = []
    latencies = new Latencies()
  })

  it('reports a call of 20 ms as 20 ms in a closed loop', async () => {
    await simulate(() => closedLoop(4, () => now >= 1000, taking(20)))
    expect(latencies.count).to.equal(200)
    for (const ms of latencies.distribution()) expect(ms).to.be.closeTo(20, 0.02)
  })

  it('lets the event loop turn in a closed loop whose calls need no I/O', async () => {
    let turnedAt = Infinity
    const compute: StartCall = (_, done) => {
      now++
      done()
    }
    await simulate(() => {
      schedule(5, () => {
        turnedAt = now
      })
      return closedLoop(1, () => now >= 100, compute)
    })
    expect(turnedAt).to.be.below(10)
  })

  it('adds nothing for the steps of the timers in an open loop', async () => {
    expect(await simulate(() => openLoop({ perSecond: 300, count: 300 }, taking(20)))).to.equal(0)
    expect(now).to.be.closeTo(1017, 2)
    for (const ms of latencies.distribution()) expect(ms).to.be.closeTo(20, 0.02)
  })

  it('counts a stall of the generator in each call that it delays', async () => {
    const stall = (index: number) => {
      if (index === 100) now += 1000
    }
    await simulate(() => openLoop({ perSecond: 100, count: 500 }, taking(1, stall)))
    expect(latencies.count).to.equal(500)
    expect(latencies.at(0.5)).to.be.below(2)
    expect(latencies.at(0.9)).to.be.closeTo(500, 20)
    expect(latencies.at(0.99)).to.be.closeTo(950, 20)
  })

  it('bounds the calls in flight, counts their wait, and reports those that never started', async () => {
    const bounded = { perSecond: 100, count: 100, inFlightMax: 2, msMax: 1000 }
    expect(await simulate(() => openLoop(bounded, taking(100)))).to.equal(80)
    expect(latencies.count).to.equal(20)
    expect(latencies.at(1)).to.be.closeTo(820, 2)
  })

  it('delays frames and the close in their order, and passes back-pressure on', () => {
    const events: string[] = []
    let handlers!: ConnectionHandlers
    const inner: Partial<Connection> = {
      start(given) {
        handlers = given
      },
      send: ([part]) => events.push(`${part} at ${now}`) < 2,
      close: () => void events.push(`close at ${now}`),
    }
    const connection = delayed(inner as Connection, 5)
    const answers: boolean[] = []
    const send = (byte: number) => answers.push(connection.send([Uint8Array.of(byte)]))
    simulate(() => {
      connection.start({ frame() {}, closed() {}, drained: () => send(4) })
      send(1)
      schedule(2, () => send(2))
      schedule(8, () => send(3))
      schedule(9, () => handlers.drained())
      schedule(10, () => connection.close())
    })
    expect(events).to.deep.equal(['1 at 5', '2 at 7', '3 at 13', '4 at 14', 'close at 15'])
    expect(answers).to.deep.equal([true, true, false, true])
  })
})
