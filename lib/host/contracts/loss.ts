/** What members report about their data, and about a lost majority. The fields are part of the wire format. */
import type { PeerId } from '../../model/ids.ts'
import { isRecoveryId } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import type { Zxid } from '../../model/zxid.ts'

/** One member's copy of the data. */
export interface Copy {
  readonly incarnation: string
  readonly address: string
  /** `leading` and `following` include the time before a leader is established. */
  readonly role: 'looking' | 'leading' | 'following'
  /** Damaged or diverged. */
  readonly faulty: boolean
  /** The epoch of its last leader. 0 if it has never synced with one. */
  readonly epoch: number
  /** The end of its log. */
  readonly zxid: Zxid
  /** The time of the last applied txn, in milliseconds since 1970. */
  readonly time: number
  /** No application has changed its tree. */
  readonly unused: boolean
  /** The last list in its log, if that is not the committed one. */
  readonly logged?: DynamicConfig | undefined
}

/** The members that answer have no quorum. The others may be lost, or only away. */
export interface Loss {
  /** The consent to recover from this loss, and from no other. */
  readonly token: string
  /** The address of the member with the best copy. */
  readonly address: string
  /** The voters that do not answer with their data. */
  readonly missing: readonly PeerId[]
  /** What a recovery keeps and loses. */
  readonly message: string
  /** How to give the consent. */
  readonly next: string
}

export function isToken(value: unknown): value is string {
  return typeof value === 'string' && isRecoveryId(value)
}
