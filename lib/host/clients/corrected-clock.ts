/** The clock of a member's clients. Its wall time is the machine's, unless most members outvote that (C32). */
import type { Clock } from '../../platform/clock.ts'
import { attachBusNetwork, busNetworkOf } from '../../platform/transport/bus-network.ts'

export interface CorrectedClock extends Omit<Clock, 'afterLoop' | 'takeStall'> {
  /** For a time that other code compares with `Date.now()`. */
  machineWall(): number
  /** Whether `wall` is the time of a majority of clocks. False until this member has heard one. */
  isWallConfirmed(): boolean
  /** Whether another member's clock disagrees with `wall`, and no majority decides. */
  isWallDisputed(): boolean
}

/** A wall clock that has moved by this much against the monotonic one has stepped. */
const STEP_MS = 1000

export function correctedClock(
  clock: Omit<Clock, 'afterLoop' | 'takeStall'>,
  wall: () => number,
  isWallConfirmed: () => boolean,
  isWallDisputed = (): boolean => false,
): CorrectedClock {
  const corrected: CorrectedClock = {
    wall,
    isWallConfirmed,
    isWallDisputed,
    machineWall: () => clock.wall(),
    now: () => clock.now(),
    schedule: (afterMs, callback) => clock.schedule(afterMs, callback),
    ...(clock.scheduleCoarse && { scheduleCoarse: clock.scheduleCoarse.bind(clock) }),
    ...(clock.onStall && { onStall: clock.onStall.bind(clock) }),
    ...(clock.waiting && { waiting: clock.waiting.bind(clock) }),
  }
  const network = busNetworkOf(clock)
  if (network !== undefined) attachBusNetwork(corrected, network)
  return corrected
}

/** Detects a step of the wall clock at the first reading after it, so that no reading has a stale correction. */
export class StepDetector {
  readonly #clock: Pick<Clock, 'now'>
  #checkedWall: number
  /** The wall clock minus the monotonic one, at the last step. */
  #offsetMs: number

  constructor(clock: Pick<Clock, 'now' | 'wall'>) {
    this.#clock = clock
    this.#checkedWall = clock.wall()
    this.#offsetMs = this.#checkedWall - clock.now()
  }

  /** True once for each step. Without `now`, it reads the monotonic clock about once a second. */
  hasStepped(wall: number, now?: number): boolean {
    if (now === undefined && wall >= this.#checkedWall && wall < this.#checkedWall + STEP_MS) return false
    this.#checkedWall = wall
    const offsetMs = wall - (now ?? this.#clock.now())
    if (Math.abs(offsetMs - this.#offsetMs) < STEP_MS) return false
    this.#offsetMs = offsetMs
    return true
  }
}
