/**
 * The JSON that the admin page's server sends to its script. Both sides are compiled against these types.
 * Times are wall-clock milliseconds. Zxids are hexadecimal text with `0x`.
 */
import type { ConsumerRow, Verdict } from '../../../model/messages/consumers.ts'
import type {
  Crash,
  InspectedQuorum,
  InspectedSession,
  Inspections,
  RoleChange,
  Rows,
} from '../../../model/messages/inspection.ts'

export interface Failure {
  readonly code: string
  readonly message: string
  /** A change that has failed so may have taken effect. */
  readonly isInDoubt?: boolean | undefined
  /** The answers of the instances, if their objections have stopped a change. */
  readonly verdict?: Verdict | undefined
  /** The znode that it is about. */
  readonly path?: string | undefined
  /** For AMBIGUOUS. */
  readonly meanings?: readonly Meaning[] | undefined
}

/** What a path that an operator has typed may stand for. */
export interface Meaning {
  readonly path: string
  /** Present if the path is that of a key of a shared map. */
  readonly entry?: { readonly map: string; readonly key: string }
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
  readonly service: string | undefined
  /** Its machine or pod. Of a member that is down, the last that the page has seen. */
  readonly host: string | undefined
  /** Its version of vivarium or of Apache ZooKeeper. */
  readonly release: string | undefined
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
  /** An observer that autopilot may give a vote. */
  readonly standby: boolean
  readonly links: readonly { readonly id: number; readonly connected: boolean }[]
  /** False if all its facts come from other members. */
  readonly asked: boolean
  readonly problems: readonly Problem[]
}

export interface CrashView extends Crash {
  readonly isRecent: boolean
}

export interface EnsembleView {
  readonly name: string | undefined
  readonly readOnly: boolean
  readonly verdict: 'healthy' | 'degraded' | 'down'
  /** The store's failure, as a member reports it or as the page itself meets it. */
  readonly store: Problem | undefined
  readonly leader: string | undefined
  readonly epoch: number | undefined
  readonly znodes: number | undefined
  readonly sessions: number | undefined
  /** Undefined while no member serves, and for Apache ZooKeeper. */
  readonly quorum: InspectedQuorum | undefined
  readonly members: readonly MemberView[]
  /** The newest first. */
  readonly crashes: readonly CrashView[]
}

export interface ActivityStep {
  readonly writesPerSecond: number
  /** The latency is absent if no client has written. */
  readonly meanMs?: number
  readonly maxMs?: number
}

export interface ActivityView {
  /** False if no member records its activity. */
  readonly measured: boolean
  readonly stepMs: number
  /** The oldest first. */
  readonly steps: readonly ActivityStep[]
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
  /** The name of its process, if the data are the id of a partition's member. */
  readonly process?: string
  readonly since: number
  readonly session: string | undefined
  readonly mode: 'read' | 'write' | undefined
}

export interface LockView {
  readonly path: string
  readonly kind: 'Lock or election' | 'Read-write lock' | 'Semaphore' | 'Bus service'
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

export interface Paged<Row> {
  readonly rows: readonly Row[]
  readonly offset: number
  readonly pageSize: number
  /** The rows of all pages. */
  readonly total: number
}

/** A child has no stat if it may not be read. `preview` is the beginning of its value. */
export type ChildrenView = Paged<{
  readonly name: string
  readonly key: BranchRow['key']
  readonly stat: StatView | undefined
  readonly preview: string | undefined
}>

/** An unfolded znode. The position selects a page of its children: by an offset, or by a name on it. */
export type OpenBranch = readonly [path: string, position: number | string]

export interface BranchRow {
  readonly name: string
  /** The key of a shared map that the name stands for, if the two differ. */
  readonly key: string | undefined
  /** Undefined if it may not be read. */
  readonly children: number | undefined
  readonly owner: string | undefined
}

export interface BranchView extends Paged<BranchRow> {
  readonly path: string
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
  /** The decoded value as text, if the data are CBOR of at most 64 KiB. */
  readonly cbor?: string | undefined
  readonly version: number
  readonly mzxid: string
}

export interface HistoryRow {
  /** The view `value` gives this state for this zxid. */
  readonly zxid: string
  readonly time: number
  readonly author?: string | undefined
  /** Absent if the znode was deleted. */
  readonly state?: {
    readonly version: number
    readonly dataLength: number
    readonly preview: string
    readonly ephemeral: boolean
  }
}

export interface HistoryView {
  readonly kept: boolean
  /** The newest first. */
  readonly rows: readonly HistoryRow[]
  readonly hasMore: boolean
}

export interface InstanceView {
  readonly path: string
  readonly name: string
  readonly address: string
  readonly health: 'up' | 'down'
  readonly data: string
  readonly since: number
  readonly session: string
}

export interface ServiceView {
  readonly path: string
  readonly instances: Rows<InstanceView>
  /** The group is that of a bus's instances. */
  readonly isBus?: boolean
}

export interface RunView {
  readonly began: number
  readonly tookMs: number | undefined
  readonly attempt: number
  readonly by: string
  /** done, failed or interrupted. Empty while it runs. */
  readonly outcome: string
  readonly error: string
}

export interface ScheduleView {
  readonly path: string
  readonly cron: string
  readonly timeZone: string
  readonly running: RunView | undefined
  readonly last: RunView | undefined
  readonly next: number | undefined
  /** When a run was asked for that has not begun yet. */
  readonly requestedAt: number | undefined
  /** The process that starts the next run, and how many can. */
  readonly leader: string | undefined
  readonly processes: number
}

export interface QueueView {
  readonly path: string
  readonly waiting: number
  readonly inProgress: number
  readonly delayed: number
  readonly dead: number
  /** Undefined unless the queue is paused. */
  readonly pausedAt: number | undefined
  /** The zxids of the counts. A change that names one leaves the later items or dead letters alone. */
  readonly upTo: { readonly items: string; readonly letters: string }
}

export interface LetterView {
  readonly id: string
  /** The znode of the item, and the start of its value. An item that is deleted or unreadable has none. */
  readonly path: string
  readonly value: string | undefined
  readonly reason: string
  readonly taker: string
  readonly deliveries: number | undefined
  readonly since: number
}

export interface ItemSearch {
  /** How many values were searched, and how many items the list has. */
  readonly searched: number
  readonly of: number
  /** The state of the item with exactly this key or id, if it is in another list. */
  readonly elsewhere: 'waiting' | 'delayed' | 'running' | 'dead' | undefined
}

/** A page of the items of one queue in one state. */
export interface QueuePage<Row> extends Paged<Row> {
  /** Undefined if the path is no queue. */
  readonly queue: QueueView | undefined
  /** Undefined without a filter. */
  readonly search: ItemSearch | undefined
}

export type LettersView = QueuePage<LetterView>

export interface ItemView extends Pick<LetterView, 'id' | 'path' | 'taker'> {
  /** Tells it from a later put of its key. */
  readonly revision: string
  /** The start of its value. */
  readonly value: string
  /** The item is running, and `value` is that of a later put, which runs next. */
  readonly hasLaterPut: boolean
  readonly lastError: string
  readonly deliveries: number
  readonly putAt: number
  readonly dueAt: number | undefined
  /** Undefined unless it is running. */
  readonly takenAt: number | undefined
}

export type ItemsView = QueuePage<ItemView>

export interface LimitView {
  readonly path: string
  readonly limit: number
  readonly windowMs: number
  /** The number of keys, and how many of them were read. */
  readonly keys: number
  readonly keysRead: number
  /** The keys with the most tokens in use. */
  readonly busiest: readonly { readonly key: string; readonly path: string; readonly used: number }[]
}

/** The answer to a change that has taken effect. */
export interface Changed {
  readonly path: string
  /** How many of the things that the operator has confirmed it has changed. Absent if it is all or nothing. */
  readonly count: number | undefined
  /** Why the store does not have it yet. */
  readonly warning: string | undefined
  /** The instances that lack it, refuse it or were left out, as lines. Absent if there is none. */
  readonly unconfirmed?: readonly string[]
}

/** By the name in `-/api/NAME`. */
export interface Answers extends Pick<Inspections, 'sessions' | 'ephemerals' | 'watches' | 'serviceNames' | 'work'> {
  readonly ensemble: EnsembleView
  readonly locate: { readonly path: string | undefined }
  readonly activity: ActivityView
  readonly elections: ElectionsView
  readonly services: Rows<ServiceView>
  /** `missing` has the paths of settings that have no znode yet. */
  readonly settings: Rows<ConsumerRow> & { readonly missing: readonly string[] }
  readonly locks: Rows<LockView>
  readonly schedules: Rows<ScheduleView>
  readonly queues: Rows<QueueView>
  readonly letters: LettersView
  readonly items: ItemsView
  readonly limits: Rows<LimitView>
  readonly branches: readonly BranchView[]
  readonly tree: TreeView
  readonly value: ValueView
  readonly history: HistoryView
}
