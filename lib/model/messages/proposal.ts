import type { SessionId } from '../ids.js'
import type { Zxid } from '../zxid.js'
import type { Txn } from './txn.js'

/** One entry of the replicated log: a txn with its zxid. The leader makes it, and it never changes. */
export interface Proposal {
  readonly zxid: Zxid
  /** The zxid of the entry before it, so that a gap is detected (Z14). */
  readonly previous: Zxid
  /** The session and its request number. The peer that serves the session matches the answer by them. */
  readonly session: SessionId
  readonly cxid: number
  /** The leader's wall clock in milliseconds. Never earlier than in the entry before. */
  readonly time: number
  readonly txn: Txn
  /**
   * The encoded record, set by the codec on the first encoding or on decoding.
   * So every follower and every log gets the same bytes. The core never reads it.
   */
  record?: Uint8Array
}

/** What a log needs of an entry that will not be applied: its position in the chain, and its age. */
export type ProposalHeader = Pick<Proposal, 'zxid' | 'previous' | 'time'>
