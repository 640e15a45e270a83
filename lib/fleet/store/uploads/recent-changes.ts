/**
 * Keeps the changed paths of a member's replica, also while it follows. The store lags by seconds, so a new leader
 * knows what it lacks, and needs no base. One that does not, as just after a snapshot, uploads a base.
 */
import type { Replica } from '../../../core/replica.ts'
import { isAfter, type Zxid } from '../../../model/zxid.ts'
import type { RestoredTree } from '../fleet-store.ts'
import { ChangedPaths } from './changed-paths.ts'

/** A follower calls `forgetOld` at this interval. */
export const FORGET_MS = 5000
/** It keeps the paths of so many intervals, and fewer if they are too many. */
const INTERVALS = 6
const PATHS_MAX = 50_000

export class RecentChanges {
  readonly #core: { readonly replica: Replica }
  readonly #changed: () => void
  #paths: ChangedPaths
  /** The state at the start of each interval, oldest first. */
  #starts: { readonly zxid: Zxid; readonly at: number }[] = []

  /** @param changed is called inside a step of the core */
  constructor(core: { readonly replica: Replica }, restored: RestoredTree | undefined, changed: () => void) {
    this.#core = core
    this.#changed = changed
    this.#paths = new ChangedPaths(core.replica, changed)
    const paths = restored?.paths.splice(0)
    // The first member list changes only system znodes, which are among these paths.
    if (paths?.length && !isAfter(core.replica.zxid, restored!.version)) this.#paths.restoredFrom(restored!.from, paths)
  }

  /** A snapshot replaces them. */
  get paths(): ChangedPaths {
    if (this.#paths.replica !== this.#core.replica) this.#restart()
    return this.#paths
  }

  forgetOld(now: number): void {
    if (this.paths.hasOverflowed) this.#restart()
    const [paths, starts] = [this.#paths, this.#starts]
    if (now < (starts.at(-1)?.at ?? Number.NEGATIVE_INFINITY) + FORGET_MS) return
    while (starts.length >= INTERVALS || (starts.length > 0 && paths.size > PATHS_MAX))
      paths.forgetUntil(starts.shift()!.zxid)
    starts.push({ zxid: paths.replica.zxid, at: now })
  }

  #restart(): void {
    this.#paths.close()
    this.#paths = new ChangedPaths(this.#core.replica, this.#changed)
    this.#starts = []
  }
}
