import { expect } from 'chai'
import { ProbeTimeout } from '../../../../lib/core/liveness/probe-timeout.ts'
import { protocolOptions } from '../../../../lib/core/protocol-options.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../../lib/model/messages/messages.ts'
import { Bench } from '../core-bench.ts'
import { create } from '../pipeline/pipeline-world.ts'

/** Three voters, of which 3 leads, and observer 4. Each has a client. */
class Ensemble extends Bench {
  readonly sent: PeerMessage[] = []
  #cxid = 0

  constructor(options: { probeTimeoutMs?: number } = {}) {
    super(3, 1)
    Object.assign(this.options, options)
    this.startAll()
    this.pass(1000, () => this.serving(1, 2, 3, 4))
    for (const peer of this.peers.values()) peer.attach(7)
    this.pass(1100)
    this.filter = (_from, _to, message) => this.sent.push(message) > 0
  }

  cut(id: number, from = [1, 2, 3, 4]): void {
    for (const other of from) this.held.add(`${id} ${other}`).add(`${other} ${id}`)
  }

  /** The milliseconds until a write at this peer is answered, or `limitMs`. */
  write(id: number, limitMs = 20_000): number {
    const cxid = ++this.#cxid
    this.peer(id).ask(7, cxid, create(`/n${cxid}`).request)
    return this.pass(limitMs, () => this.peer(id).replies(7).includes(`${cxid} reply`))
  }

  leaders(...ids: number[]): (number | undefined)[] {
    return ids.map(id => this.peer(id).core.status.leader)
  }

  get suspicions(): number {
    return this.sent.filter(message => message.kind === 'notification' && message.suspects).length
  }
}

describe('the failure detector', () => {
  it('replaces a silent leader 350 ms after a write at one follower', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    expect(ensemble.write(1)).to.equal(350)
    expect(ensemble.leaders(1, 2, 4)).to.deep.equal([2, 2, 2])
  })

  it('does so for a write at an observer too', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    expect(ensemble.write(4)).to.equal(350)
  })

  it('does so without a write when a heartbeat is overdue', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    expect(ensemble.pass(20_000, () => ensemble.leaders(1)[0] === 2)).to.be.within(351, 1350)
  })

  it('hears from a deposed leader that it has led, in each notification', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    ensemble.write(1)
    ensemble.pass(20_000, () => ensemble.leaders(3)[0] === undefined)
    ensemble.held.clear()
    ensemble.pass(1000)
    const heard = new Set<string>()
    ensemble.filter = (from, _to, message) => {
      if (from === 3 && message.kind === 'notification') heard.add(`${message.role} ${message.hasLed}`)
      return true
    }
    ensemble.relink()
    ensemble.pass(1000)
    expect([...heard]).to.deep.equal(['looking true', 'following true'])
  })

  it('leaves it to syncLimitTicks with probeTimeoutMs: 0', () => {
    const ensemble = new Ensemble({ probeTimeoutMs: 0 })
    ensemble.cut(3)
    expect(ensemble.pass(20_000, () => ensemble.leaders(1)[0] === 2)).to.be.above(9000)
    expect(ensemble.sent.filter(({ kind }) => kind.startsWith('probe'))).to.deep.equal([])
  })

  it('sends nothing at rest, and wakes no learner', () => {
    const ensemble = new Ensemble()
    // The early pings of a new leader move the heartbeat.
    ensemble.pass(1000)
    for (let seconds = 0; seconds < 30; seconds++) {
      const wakeAt = ensemble.peer(1).wakeAt
      ensemble.pass(wakeAt - ensemble.time - 1)
      expect(ensemble.peer(1).wakeAt).to.equal(wakeAt + 1000)
    }
    expect([...new Set(ensemble.sent.map(({ kind }) => kind))]).to.deep.equal(['sessionsTouched', 'ping', 'pong'])
  })

  it('keeps a leader that one follower and an observer do not hear', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3, [1, 4])
    expect(ensemble.write(1, 5000)).to.equal(5000)
    expect(ensemble.suspicions).to.be.above(0)
    expect(ensemble.leaders(1, 2, 4)).to.deep.equal([3, 3, 3])
    ensemble.held.clear()
    ensemble.settle()
    // The suspicion is taken back, so it does not count with that of the other follower.
    ensemble.cut(3, [2])
    ensemble.write(2, 5000)
    expect(ensemble.leaders(1, 2, 4)).to.deep.equal([3, 3, 3])
  })

  it('does not count the time in which this peer was paused', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    ensemble.write(1, 100)
    ensemble.time += 450
    ensemble.pass(100)
    expect(ensemble.suspicions).to.equal(0)
    ensemble.pass(100)
    expect(ensemble.suspicions).to.be.above(0)
  })

  it('begins to count again after a stall', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    ensemble.write(1, 340)
    ensemble.peer(1).step({ kind: 'stalled', ms: 500 })
    expect(ensemble.pass(1000, () => ensemble.leaders(1)[0] === 2)).to.equal(300)
  })

  it('does not count the time in which this peer reads no links', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    for (const id of [1, 2, 4]) ensemble.peer(id).step({ kind: 'linksPaused', paused: true })
    ensemble.write(1, 3000)
    expect(ensemble.suspicions).to.equal(0)
    for (const id of [1, 2]) ensemble.peer(id).step({ kind: 'linksPaused', paused: false })
    expect(ensemble.pass(1000, () => ensemble.leaders(1)[0] === 2)).to.equal(300)
  })

  it('replaces a leader that keeps proposing but hears nobody', () => {
    const ensemble = new Ensemble()
    for (const id of [1, 2, 4]) ensemble.held.add(`${id} 3`)
    const began = ensemble.time
    while (ensemble.leaders(1)[0] === 3 && ensemble.time < began + 9000) ensemble.write(3, 20)
    expect(ensemble.time - began).to.be.within(2300, 4400)
  })

  it('lets a deposed leader step down as soon as it hears of the next one', () => {
    const ensemble = new Ensemble()
    ensemble.cut(3)
    ensemble.write(1)
    ensemble.held.clear()
    ensemble.relink()
    ensemble.settle()
    expect(ensemble.leaders(1, 2, 3)).to.deep.equal([2, 2, 2])
    expect(ensemble.peer(3).core.status).to.include({ serving: true, epoch: 2 })
  })

  it('lets a voter join a leader whose other follower is silent', () => {
    const ensemble = new Ensemble()
    ensemble.cut(2)
    ensemble.unlink(1, 2)
    ensemble.unlink(1, 3)
    ensemble.settle()
    ensemble.link(1, 3)
    expect(ensemble.write(1)).to.equal(0)
    expect(ensemble.peer(1).core.status.epoch).to.equal(1)
  })
})

describe('the timeout of a probe', () => {
  const timeoutOf = () => new ProbeTimeout(protocolOptions())

  it('includes the shortest of the last three round trips', () => {
    const timeout = timeoutOf()
    const next = (roundTripMs: number) => {
      timeout.measured(roundTripMs)
      return timeout.ms(0)
    }
    expect([2, 160, 360, 170, 1].map(next)).to.deep.equal([302, 302, 302, 460, 301])
  })

  it('grows with late answers, up to four times, and shrinks again', () => {
    const timeout = timeoutOf()
    const next = (silentMs: number) => {
      timeout.heardAfter(silentMs, 0)
      return timeout.ms(0)
    }
    expect([100, 200, 5000, 5000, 5000].map(next)).to.deep.equal([300, 400, 800, 1200, 1200])
    expect([30_000, 90_000].map(now => timeout.ms(now))).to.deep.equal([600, 300])
  })

  describe('when deposed leaders return', () => {
    /** The timeout after each pause. A pause begins every `everyMs`, and is cut short by an election after 300 ms. */
    function timeoutsAfter(pausesMs: number[], everyMs = 10_000, timeout = timeoutOf()): number[] {
      return pausesMs.map((pauseMs, index) => {
        const [leader, at] = [(index + 1) as PeerId, index * everyMs]
        timeout.left(leader, 300, at + 300)
        timeout.notified(leader, true, at + pauseMs)
        return timeout.ms(at + pauseMs)
      })
    }

    it('is twice their pause from the second one on, and half of syncLimitTicks at most', () => {
      expect(timeoutsAfter([1000, 1000, 2000, 4000])).to.deep.equal([300, 2000, 4000, 5000])
    })

    it('stays if they return late, or rarely', () => {
      expect(timeoutsAfter([5001, 5001, 5001])).to.deep.equal([300, 300, 300])
      expect(timeoutsAfter([1000, 1000, 1000], 121_000)).to.deep.equal([300, 300, 300])
    })

    it('is renewed by late answers, until it has decayed once', () => {
      const timeout = timeoutOf()
      timeoutsAfter([2000, 2000], 10_000, timeout)
      const next = (now: number) => {
        for (const _ of [1, 2, 3, 4]) timeout.heardAfter(3000, now)
        return timeout.ms(now)
      }
      expect([30_000, 50_000, 200_000].map(next)).to.deep.equal([4000, 4000, 1200])
    })
  })

  it('doubles when a leader is deposed before it has served, or has answered the same request', () => {
    const timeout = timeoutOf()
    const next = (wasEstablished: boolean, waiting: object[]) => {
      timeout.deposed(wasEstablished, waiting, 0)
      return timeout.ms(0)
    }
    const request = {}
    const times = [next(true, [{}]), next(true, [request]), next(true, [request]), next(false, [])]
    expect(times).to.deep.equal([300, 300, 600, 1200])
  })
})
