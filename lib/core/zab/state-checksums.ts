/**
 * This peer's recent state digests, and whether its state has diverged. ZooKeeper: DataTree's digestLog.
 * - All peers record a digest at the same zxids: the first of an epoch, and every 128th.
 * - The digests ascend by zxid, and their number is bounded.
 * - Installing a snapshot clears the digests, `diverged` and `isCheckpointDamaged`.
 */
import type { StateChecksum, StateDigest } from '../../model/tree/digest.ts'
import { sameZxid, type Zxid } from '../../model/zxid.ts'

/** A learner that lags behind the oldest digest is not compared. */
const CHECKSUMS_MAX = 256

export class StateChecksums {
  /** The state is intact and is served, but only a snapshot repairs its copy on disk (D15). */
  isCheckpointDamaged = false
  readonly #every: number
  #checksums: StateChecksum[] = []
  #diverged = false

  /** @param every a digest is recorded when the counter of a zxid is a multiple of this. */
  constructor(every: number) {
    this.#every = every
  }

  /** The txn `zxid` has been applied. `digest` is called only if one is recorded at this zxid. */
  applied(zxid: Zxid, digest: () => StateDigest): void {
    if (zxid.counter !== 1 && zxid.counter % this.#every !== 0) return
    this.#checksums.push({ zxid, digest: digest() })
    if (this.#checksums.length > CHECKSUMS_MAX) this.#checksums = this.#checksums.slice(CHECKSUMS_MAX / 2)
  }

  get newest(): StateChecksum | undefined {
    return this.#checksums.at(-1)
  }

  /** In ascending order. */
  get all(): readonly StateChecksum[] {
    return this.#checksums
  }

  at(zxid: Zxid): StateDigest | undefined {
    for (let index = this.#checksums.length - 1; index >= 0; index--)
      if (sameZxid(this.#checksums[index]!.zxid, zxid)) return this.#checksums[index]!.digest
    return undefined
  }

  /** This state differs from the ensemble's, and is not served until a snapshot replaces it. The log still counts. */
  get diverged(): boolean {
    return this.#diverged
  }

  setAside(): void {
    this.#diverged = true
  }

  /** A snapshot has replaced the state. */
  replaced(): void {
    this.#checksums = []
    this.#diverged = false
    this.isCheckpointDamaged = false
  }
}
