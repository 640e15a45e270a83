import { expect } from 'chai'
import { systemClock } from '../../../lib/platform/clock.ts'
import { applicationClock, shareCorrection } from '../../../lib/thread/shared-correction.ts'

const HOUR = 3_600_000

describe("the time of the application beside a peer's thread", () => {
  let [now, aheadMs, checks] = [0, 0, 0]
  let vote: (correctionMs: number, isConfirmed: boolean) => void

  function clockWith(checkClock: () => void) {
    ;[now, aheadMs, checks] = [0, 0, 0]
    const memory = shareCorrection({ onVote: listener => (vote = listener) })
    return applicationClock({ ...systemClock(), now: () => now, wall: () => now + aheadMs }, memory, () => {
      checks++
      checkClock()
    })
  }

  it('C32: is right at the first reading after a step, and blocks only for that', () => {
    const clock = clockWith(() => vote(-aheadMs, true))
    for (; now < 10_000; now += 100) expect(clock.wall()).to.equal(now)
    aheadMs = HOUR
    expect([clock.wall(), clock.wall(), clock.machineWall(), checks]).to.deep.equal([now, now, now + HOUR, 1])
  })

  it('is confirmed while the peer has a majority', () => {
    const clock = clockWith(() => undefined)
    expect(clock.isWallConfirmed()).to.equal(false)
    for (const isConfirmed of [true, false]) {
      vote(0, isConfirmed)
      expect(clock.isWallConfirmed()).to.equal(isConfirmed)
    }
  })

  it('follows a Date that a test fakes in this thread only', () => {
    const clock = clockWith(() => undefined)
    aheadMs = HOUR
    expect(clock.wall()).to.equal(HOUR)
  })

  it("keeps the last correction if the peer's thread does not answer", () => {
    const clock = clockWith(() => expect.fail('no answer'))
    vote(-HOUR, true)
    aheadMs = 3 * HOUR
    expect(clock.wall()).to.equal(2 * HOUR)
  })
})
