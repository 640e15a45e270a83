/**
 * When this process first saw the data of some znodes, oldest first. A future `mtime` counts from then.
 * - `mtime` stays in the future if a leader's clock was ahead once (C12).
 * - Data are written before they are seen, and their age is on the monotonic clock. So no lifetime ends early, even if
 *   it is the clock of this process that is behind, and is set later.
 */
import type { Clock } from '../../platform/clock.ts'
import type { Stat } from '../values/stat.ts'

/** Clocks that differ by less count as equal. */
const AHEAD_MS_MAX = 5000

export type Written = Pick<Stat, 'mtime' | 'mzxid'>

export const isAhead = (mtime: number, time: number): boolean => mtime > time + AHEAD_MS_MAX

export class FirstSeen extends Map<string, { readonly mzxid: bigint; readonly at: number }> {
  note(name: string, { mzxid }: Written, clock: Pick<Clock, 'now'>): void {
    if (this.get(name)?.mzxid === mzxid) return
    this.delete(name)
    this.set(name, { mzxid, at: clock.now() })
  }

  /** When these data were first seen, by the present wall clock. Undefined unless their `mtime` is well after that. */
  timeBefore(name: string, { mtime, mzxid }: Written, clock: Pick<Clock, 'now'> & Partial<Clock>): number | undefined {
    const seen = this.get(name)
    if (seen?.mzxid !== mzxid || clock.wall === undefined) return undefined
    const time = clock.wall() - (clock.now() - seen.at)
    return isAhead(mtime, time) ? time : undefined
  }
}
