/**
 * The replicated state of one peer: tree and sessions after the txn `zxid`.
 * Always holds:
 * - Equal txns give equal replicas (Z26). `digest` shows it in 64 bits: the sum of the stat, ACL and session digests.
 * - The znodes below `/zookeeper/` have a separate digest, so that the rest stays comparable with the stores and peers
 *   of earlier releases.
 * - Only operations/apply-txn.ts changes a replica.
 * - Images and changes are captured between two txns, so neither is fuzzy (Z27).
 */

import { invariant } from '../model/invariant.ts'
import { addDigests, type StateDigest, sameDigest } from '../model/tree/digest.ts'
import type { ReplicaImage } from '../model/tree/replica-image.ts'
import type { Znode } from '../model/tree/znode.ts'
import { isAtMost, sameZxid, ZERO, type Zxid } from '../model/zxid.ts'
import { SessionTable } from './session/session-table.ts'
import { DataTree } from './tree/data-tree.ts'
import type { SharedChanges } from './tree/shared-znodes.ts'

const EPOCHS_KEPT = 16

export class Replica {
  readonly tree: DataTree
  readonly sessions: SessionTable
  #zxid: Zxid
  #time: number
  /** The last txn that it has applied of each earlier epoch. */
  #epochEnds: readonly Zxid[] = []

  constructor(tree: DataTree, sessions: SessionTable, zxid: Zxid, time: number) {
    this.tree = tree
    this.sessions = sessions
    this.#zxid = zxid
    this.#time = time
  }

  /** Only the system znodes, at zxid zero. */
  static empty(): Replica {
    return new Replica(new DataTree(), new SessionTable(), ZERO, 0)
  }

  /**
   * Builds a replica from a checkpoint or a snapshot, and consumes its iterables at once. The caller verifies the
   * result with `hasDigest`.
   */
  static from(image: ReplicaImage): Replica {
    return new Replica(new DataTree(image.nodes), new SessionTable(image.sessions), image.zxid, image.time)
  }

  /** The last txn applied. */
  get zxid(): Zxid {
    return this.#zxid
  }

  /** The time of that txn, in wall-clock milliseconds. No later txn has an earlier time. */
  get time(): number {
    return this.#time
  }

  get digest(): StateDigest {
    const { statDigest, aclDigest, systemDigest } = this.tree
    const { high, low } = addDigests(addDigests(statDigest, aclDigest), this.sessions.digest)
    return { high, low, system: systemDigest }
  }

  /**
   * Verifies a loaded image: checksums of single entries cannot prove that none is missing. A new store has no digest
   * yet, and must be empty.
   */
  hasDigest(expected: StateDigest): boolean {
    const { digest } = this
    return sameDigest(digest, expected) || (sameZxid(this.#zxid, ZERO) && sameDigest(digest, Replica.empty().digest))
  }

  /** The txn has been applied, in full. */
  applied(zxid: Zxid, time: number): void {
    invariant(!isAtMost(zxid, this.#zxid), 'txns are applied in order, each once')
    if (zxid.epoch !== this.#zxid.epoch) this.#epochEnds = [...this.#epochEnds.slice(-EPOCHS_KEPT), this.#zxid]
    this.#zxid = zxid
    this.#time = Math.max(this.#time, time)
  }

  /** Whether this txn is in its history. False also for an epoch before its image, or many epochs ago. */
  hasApplied(zxid: Zxid): boolean {
    return [...this.#epochEnds, this.#zxid].some(last => last.epoch === zxid.epoch && isAtMost(zxid, last))
  }

  /** What changed since the last call, for the next checkpoint. */
  captureChanges(): SharedChanges {
    return {
      zxid: this.#zxid,
      time: this.#time,
      digest: this.digest,
      nodes: this.tree.captureDirty(),
      sessions: this.sessions.captureDirty(),
      ...(this.tree.isShared && { frozen: this.tree.freeze() }),
    }
  }

  /** A copy of the current state that later txns do not affect. It allocates an object for every znode. */
  image(): ReplicaImage {
    const nodes = new Map<string, Znode>(this.tree.entries())
    const sessions = [...this.sessions.all()]
    return { zxid: this.#zxid, time: this.#time, digest: this.digest, nodes, sessions }
  }
}
