/**
 * Decides when a store that keeps deleted data may lose a backup. A delete frees nothing there until a vacuum or an
 * expiry, and the lack of room is often that of another user of the store, and brief.
 */
import type { Clock } from '../../platform/clock.ts'
import { type Index, uploadsIn } from '../backup-index.ts'

const LASTING_MS = 600_000
/** A write that is still needed is tried again sooner. So the store has had room after a longer pause. */
const PAUSE_MS_MAX = 60_000

export class LastingRefusals {
  readonly #clock: Pick<Clock, 'now'>
  #series: { readonly since: number; readonly lastAt: number; readonly backups: string } | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /**
   * Notes a refusal, and returns whether they have lasted for ten minutes.
   * The time begins again after a new base, and after any peer has given up a backup.
   */
  note(index: Index | undefined): boolean {
    const [now, before] = [this.#clock.now(), this.#series]
    const older = index ? uploadsIn({ ...index, latest: undefined }) : []
    const backups = `${index?.latest?.id} ${older.map(({ id }) => id)}`
    const goesOn = before?.backups === backups && now - before.lastAt <= PAUSE_MS_MAX
    this.#series = { since: goesOn ? before.since : now, lastAt: now, backups }
    return now - this.#series.since >= LASTING_MS
  }
}
