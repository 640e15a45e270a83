import { expect } from 'chai'
import { Alarm } from '../../../lib/host/alarm.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

describe('alarm', () => {
  let clock: VirtualClock
  let rings: number[]
  let alarm: Alarm
  beforeEach(() => {
    clock = new VirtualClock()
    rings = []
    alarm = new Alarm(clock, () => rings.push(clock.now()))
  })

  it('fires once, at the time set last', () => {
    alarm.set(100)
    alarm.set(50)
    alarm.set(80)
    clock.advanceSync(200)
    expect(rings).to.deep.equal([80])
  })

  it('may be set again after it has fired', () => {
    alarm.set(10)
    clock.advanceSync(10)
    alarm.set(15)
    clock.advanceSync(10)
    expect(rings).to.deep.equal([10, 15])
  })

  it('keeps at most one timer, and none after cancel', () => {
    alarm.set(100)
    alarm.set(50)
    alarm.set(500)
    expect(clock.pending).to.equal(1)
    alarm.cancel()
    expect(clock.pending).to.equal(0)
    clock.advanceSync(1000)
    expect(rings).to.deep.equal([])
  })

  it('arms one timer for many writes of a learner, and does not wake up for the heartbeats after them', () => {
    const counts = { armed: 0, woken: 0 }
    const schedule = clock.schedule.bind(clock)
    alarm.set(1050)
    clock.schedule = (afterMs, callback) => {
      counts.armed++
      return schedule(afterMs, () => {
        counts.woken++
        callback()
      })
    }
    for (let write = 0; write < 40; write++) {
      alarm.set(clock.now() + 50)
      clock.advanceSync(1)
      alarm.set(clock.now() + 1050)
    }
    expect(counts).to.deep.equal({ armed: 1, woken: 0 })
    for (let heartbeat = 0; heartbeat < 5; heartbeat++) {
      clock.advanceSync(1000)
      alarm.set(clock.now() + 1050)
    }
    expect([counts.woken, rings]).to.deep.equal([1, []])
  })

  it('can be brought forward twice', () => {
    for (const at of [100, 50, 20]) alarm.set(at)
    clock.advanceSync(200)
    expect(rings).to.deep.equal([20])
  })

  it('does not fire before its deadline when a timer is early', () => {
    const schedule = clock.schedule.bind(clock)
    clock.schedule = (afterMs, callback) => {
      clock.schedule = schedule
      return schedule(afterMs - 3, callback)
    }
    alarm.set(10)
    clock.advanceSync(30)
    expect(rings).to.have.length(1)
    expect(rings[0]).to.be.at.least(10)
  })
})
