/**
 * What the peer adds to its machine's clock (host/members/majority-clock.ts), in shared memory for the application.
 * The threads share a difference and not a time, so a test that fakes the application's `Date` keeps its effect.
 */

import { type CorrectedClock, correctedClock, StepDetector } from '../host/clients/corrected-clock.js'
import type { MajorityClock } from '../host/members/majority-clock.js'
import type { Clock } from '../platform/clock.js'

/** For the peer's thread. */
export function shareCorrection(time: Pick<MajorityClock, 'onVote'>): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)
  const cell = new BigInt64Array(memory)
  time.onVote(correctionMs => Atomics.store(cell, 0, BigInt(correctionMs)))
  return memory
}

/** @param checkClock blocks until the peer has read its clock. It may not have noticed a step yet. */
export function applicationClock(clock: Clock, memory: SharedArrayBuffer, checkClock: () => void): CorrectedClock {
  const [cell, steps] = [new BigInt64Array(memory), new StepDetector(clock)]
  return correctedClock(clock, () => {
    // In this order, the correction cannot be for a step that `wall` lacks.
    const correctionMs = Number(Atomics.load(cell, 0))
    const wall = clock.wall()
    if (!steps.hasStepped(wall)) return wall + correctionMs
    try {
      checkClock()
    } catch {
      // `health()` reports a thread that is silent or has ended.
    }
    return wall + Number(Atomics.load(cell, 0))
  })
}
