/**
 * The replicated state machine: the replica (replica.ts), plus local data about it (znode ages and recent digests).
 * - The state changes only by committed txns in zxid order, or is replaced by a snapshot.
 * - A state that does not match its digest is never served.
 */

import { ZooKeeperError } from '../model/errors.ts'
import type { EnsembleConfig } from '../model/members/ensemble-config.ts'
import { type DynamicConfig, isDynamicConfig, MEMBERS_PATH, parseAs } from '../model/members/member-list.ts'
import { configText } from '../model/members/server-lines.ts'
import type { Proposal } from '../model/messages/txn.ts'
import type { ReplicaImage } from '../model/tree/replica-image.ts'
import type { Znode } from '../model/tree/znode.ts'
import { bytesOfData } from '../model/tree/znode-data.ts'
import { ZERO } from '../model/zxid.ts'
import { type Applied, applyTxn } from './operations/apply-txn.ts'
import { Replica } from './replica.ts'
import { LifetimeAges } from './tree/lifetime-ages.ts'
import { StateChecksums } from './zab/state-checksums.ts'

export const DIGEST_MISMATCH = 'the tree does not match its digest: znodes or sessions are missing, stale or corrupt'

export class StateMachine {
  readonly checksums: StateChecksums
  readonly ages: LifetimeAges
  readonly #config: EnsembleConfig
  readonly #digest = () => this.#replica.digest
  #replica: Replica
  #list: DynamicConfig | undefined

  /** @param image the last checkpoint. */
  constructor(image: ReplicaImage, config: EnsembleConfig, digestEvery: number, now: number) {
    const replica = verified(image)
    if (replica === undefined) throw new ZooKeeperError('DATA_CORRUPT', DIGEST_MISMATCH)
    this.#config = { version: ZERO, members: config.members }
    this.#replica = replica
    this.#showConfig()
    this.ages = new LifetimeAges(replica.tree, now)
    this.checksums = new StateChecksums(digestEvery)
  }

  /** Installing a snapshot replaces the object. */
  get replica(): Replica {
    return this.#replica
  }

  /** The last applied configuration. */
  get list(): DynamicConfig | undefined {
    return this.#list
  }

  apply(proposal: Proposal, now: number): Applied {
    const applied = applyTxn(this.#replica, proposal)
    if (proposal.txn.kind === 'reconfig') this.#list = proposal.txn.list
    this.ages.applied(applied.changes, this.#replica.tree, now)
    this.checksums.applied(proposal.zxid, this.#digest)
    return applied
  }

  /** Replaces the state by a snapshot. Returns false, and changes nothing, if the snapshot is incomplete. */
  replace(image: ReplicaImage, now: number): boolean {
    const replica = verified(image)
    if (replica === undefined) return false
    this.#replica = replica
    this.#showConfig()
    this.ages.replaced(replica.tree, now)
    this.checksums.replaced()
    return true
  }

  /**
   * Rewrites `/zookeeper/config` of a loaded tree from its dynamic configuration, or else from the static one. No
   * digest covers that znode, so its stored text is not trusted.
   */
  #showConfig(): void {
    this.#list = listIn(this.#replica.tree)
    const shown = this.#list ?? this.#config
    this.#replica.tree.showConfig(configText(shown), shown.version)
  }
}

/** Undefined when the image does not match its digest. */
function verified(image: ReplicaImage): Replica | undefined {
  const replica = Replica.from(image)
  return replica.hasDigest(image.digest) ? replica : undefined
}

/** The configuration stored in the tree. Undefined if no reconfig was applied to it. */
function listIn(tree: { get(path: string): Znode | undefined }): DynamicConfig | undefined {
  const bytes = bytesOfData(tree.get(MEMBERS_PATH)?.data ?? null)
  return bytes === null ? undefined : parseAs(isDynamicConfig, new TextDecoder().decode(bytes))
}
