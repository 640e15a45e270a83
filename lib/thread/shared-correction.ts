/**
 * What the peer adds to its machine's clock (host/members/majority-clock.ts), in shared memory for the application.
 * The threads share a difference and not a time, so a test that fakes the application's `Date` keeps its effect.
 */

import { type CorrectedClock, correctedClock, StepDetector } from '../host/clients/corrected-clock.ts'
import type { MajorityClock } from '../host/members/majority-clock.ts'
import type { Clock } from '../platform/clock.ts'

const [CORRECTION, IS_CONFIRMED, IS_DISPUTED] = [0, 1, 2]

/** For the peer's thread. */
export function shareCorrection(time: Pick<MajorityClock, 'onVote'>): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT)
  const cells = new BigInt64Array(memory)
  time.onVote((correctionMs, isConfirmed, isDisputed) => {
    Atomics.store(cells, CORRECTION, BigInt(correctionMs))
    Atomics.store(cells, IS_CONFIRMED, isConfirmed ? 1n : 0n)
    Atomics.store(cells, IS_DISPUTED, isDisputed ? 1n : 0n)
  })
  return memory
}

/** @param checkClock blocks until the peer has read its clock. It may not have noticed a step yet. */
export function applicationClock(clock: Clock, memory: SharedArrayBuffer, checkClock: () => void): CorrectedClock {
  const [cells, steps] = [new BigInt64Array(memory), new StepDetector(clock)]
  const correctedWall = (): number => {
    // In this order, the correction cannot be for a step that `wall` lacks.
    const correctionMs = Number(Atomics.load(cells, CORRECTION))
    const wall = clock.wall()
    if (!steps.hasStepped(wall)) return wall + correctionMs
    try {
      checkClock()
    } catch {
      // `health()` reports a thread that is silent or has ended.
    }
    return wall + Number(Atomics.load(cells, CORRECTION))
  }
  const isSet = (cell: number) => (): boolean => Atomics.load(cells, cell) === 1n
  return correctedClock(clock, correctedWall, isSet(IS_CONFIRMED), isSet(IS_DISPUTED))
}
