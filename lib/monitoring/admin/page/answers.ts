/**
 * The JSON that the admin page's server sends to its script. Both sides are compiled against these types.
 * Times are wall-clock milliseconds. Zxids are hexadecimal text with `0x`.
 */
import type { InspectedSession, Inspections, RoleChange, Rows } from '../../../model/messages/inspection.js'

export interface Failure {
  readonly code: string
  readonly message: string
}

export interface Problem extends Failure {
  readonly next: string
  readonly blocking: boolean
  /** The other member that reports it. */
  readonly seenBy?: number | undefined
}

export interface MemberView {
  readonly name: string
  readonly id: number | undefined
  readonly address: string | undefined
  readonly server: string | undefined
  /** leader, follower, observer, looking, unreachable, unknown, or the state of a peer that does not run. */
  readonly role: string
  readonly zxid: string | undefined
  /** Transactions behind the leader. */
  readonly lag: number | undefined
  readonly clients: number | undefined
  readonly watches: number | undefined
  readonly safeToStop: boolean | undefined
  readonly links: readonly { readonly id: number; readonly connected: boolean }[]
  /** False if the member was not queried, so all its facts come from other members. */
  readonly asked: boolean
  readonly problems: readonly Problem[]
}

export interface EnsembleView {
  readonly name: string | undefined
  readonly readOnly: boolean
  readonly verdict: 'healthy' | 'degraded' | 'down'
  readonly leader: string | undefined
  readonly epoch: number | undefined
  readonly znodes: number | undefined
  readonly sessions: number | undefined
  readonly members: readonly MemberView[]
}

export interface Election {
  readonly at: number
  readonly epoch: number
  readonly leader: string
  /** How long the first member that saw this leader had been without one. */
  readonly leaderlessMs: number | undefined
}

export interface ElectionsView {
  readonly lanes: readonly { readonly name: string; readonly changes: readonly RoleChange[] }[]
  /** The newest first. */
  readonly elections: readonly Election[]
}

export interface Contender {
  readonly path: string
  /** The znode's data: the name of its process. */
  readonly name: string
  readonly since: number
  readonly session: string | undefined
  readonly mode: 'read' | 'write' | undefined
}

export interface LockView {
  readonly path: string
  readonly kind: 'Lock or election' | 'Read-write lock' | 'Semaphore'
  readonly holders: Rows<Contender>
  /** The next holder first. */
  readonly waiters: Rows<Contender>
}

export interface StatView {
  readonly czxid: string
  readonly mzxid: string
  readonly ctime: number
  readonly mtime: number
  readonly version: number
  readonly dataLength: number
  readonly numChildren: number
  /** The session of an ephemeral znode. */
  readonly owner: string | undefined
}

export interface ChildrenView {
  /** A child has no stat if it may not be read. */
  readonly rows: readonly { readonly name: string; readonly stat: StatView | undefined }[]
  readonly offset: number
  readonly pageSize: number
  /** How many match the filter. */
  readonly total: number
}

export interface TreeView {
  readonly path: string
  readonly stat: StatView
  /** Such as `world:anyone:cdrwa`. */
  readonly acl: readonly string[]
  /** Undefined if they may not be listed. */
  readonly children: ChildrenView | undefined
  readonly owner: InspectedSession | undefined
  readonly lock: LockView | undefined
}

export interface ValueView {
  /** Null for a znode without data. */
  readonly base64: string | null
  readonly version: number
  readonly mzxid: string
}

/** By the name in `-/api/NAME`. */
export interface Answers extends Pick<Inspections, 'sessions' | 'ephemerals' | 'watches'> {
  readonly ensemble: EnsembleView
  readonly elections: ElectionsView
  readonly locks: Rows<LockView>
  readonly tree: TreeView
  readonly value: ValueView
}
