/**
 * The queries by which an operator inspects a peer, and their results as plain JSON.
 * Zxids are hexadecimal text with `0x`, session ids 16 hexadecimal digits, and times wall-clock ms of that peer.
 * host/status/inspector.ts answers them. monitoring/admin/ sends them, in the process or over the client port.
 */
import type { HealthCause } from '../health-causes.ts'
import type { RecipeKind } from '../tree/recipe-marks.ts'
import type { RunTally } from '../tree/run-tally.ts'

/** The maximum number of rows in a list. A filter finds the others. */
export const ROWS_MAX = 200
export const FILTER_LENGTH_MAX = 1024

export interface Rows<Row> {
  readonly rows: readonly Row[]
  /** The number of entries that match the filter. */
  readonly total: number
  /** The search has stopped at its limit, so more may match. */
  readonly partial: boolean
}

/** The peer had this role from time `at` on. */
export interface RoleChange {
  readonly at: number
  readonly role: string
  /** Absent while the peer has no established leader. */
  readonly leader?: number | undefined
  readonly epoch: number
}

/** A member that has ended without a stop: it has crashed, or the others have removed it for its silence. */
export interface Crash {
  readonly id: number
  /** When its link ended. */
  readonly at: number
  readonly address: string
  readonly service?: string | undefined
  /** Absent if the member has not named its machine. */
  readonly host?: string | undefined
}

export interface InspectedLink {
  readonly id: number
  readonly address: string
  readonly votes: boolean
  readonly connected: boolean
  /** False between two members that do not vote, which need no link. */
  readonly needed: boolean
  /** It does not vote, and autopilot may give it a vote. */
  readonly standby?: boolean | undefined
  /** Its option `service`. */
  readonly service?: string | undefined
  readonly trouble?: string | undefined
  /** Only a leader knows the end of a learner's durable log. */
  readonly acked?: string | undefined
}

/** The voters, as a member that serves counts them. */
export interface InspectedQuorum {
  readonly voters: readonly number[]
  /** Those that keep up with the leader. */
  readonly caughtUp: readonly number[]
  /** Those without which the others are no quorum. */
  readonly needed: readonly number[]
}

export const ACTIVITY_STEP_MS = 2000

/** A member's last minutes. Each list has one entry per step, the oldest first. */
export interface Activity {
  /** The transactions that it has logged: the writes of the whole ensemble. */
  readonly logged: readonly number[]
  /** The writes of its own clients, and the sum and maximum of their latencies. */
  readonly answered: readonly number[]
  readonly sumMs: readonly number[]
  readonly maxMs: readonly number[]
}

export interface InspectedMember {
  readonly id: number
  readonly ensemble: string
  /** The name of its machine or pod, and its version of vivarium. */
  readonly host: string
  readonly release: string
  readonly state: string
  readonly role: string
  readonly serving: boolean
  readonly leader?: number | undefined
  readonly epoch: number
  readonly applied: string
  readonly znodes: number
  readonly sessions: number
  readonly clients: number
  readonly watches: number
  readonly causes: readonly HealthCause[]
  readonly safeToStop: boolean
  /** Absent while it does not serve or knows of no quorum. */
  readonly quorum?: InspectedQuorum | undefined
  /** Absent with `metrics: false`. */
  readonly activity?: Activity | undefined
  /** This peer and the other members. A report for another member omits those that need no link. */
  readonly links: readonly InspectedLink[]
  /** Oldest first. */
  readonly roles: readonly RoleChange[]
  /** Those that this member has seen in the last day. */
  readonly crashes: readonly Crash[]
}

export interface InspectedSession {
  readonly session: string
  /** Such as `orders/web-1`. Absent if its client has stated none. */
  readonly author?: string | undefined
  /** Absent for a local session, which the ensemble does not know. */
  readonly timeoutMs?: number | undefined
  readonly ephemerals: number
  /** Present if its client is attached to the peer that answers. */
  readonly client?: InspectedClient | undefined
}

export interface InspectedClient {
  readonly member: number
  /** The client runs in the process of that member. */
  readonly embedded: boolean
  /** Such as `ip:10.0.0.7` and `digest:alice`, without password hashes. */
  readonly identities: readonly string[]
  readonly watches: number
}

export type WatchKind = 'data' | 'children' | 'persistent' | 'recursive'

export interface OwnedPath {
  readonly path: string
  readonly session: string
  /** The bus that the path belongs to. */
  readonly bus?: string
}

/** The rows of buses come last. */
export interface PathRows<Row> extends Rows<Row> {
  /** How many of `total` belong to each bus. */
  readonly buses?: readonly { readonly path: string; readonly count: number }[]
}

/** The hosts that have a session with this option `service`. */
export interface InspectedService {
  readonly service: string
  readonly hosts: Rows<string>
}

export interface RunningItem {
  readonly id: string
  /** When it was taken. */
  readonly since: number
}

export interface InspectedQueue {
  readonly path: string
  readonly waiting: number
  readonly running: number
  readonly delayed: number
  readonly dead: number
  /** The age of the oldest waiting item, or 0. */
  readonly oldestMs: number
  /** The running item that was taken first. */
  readonly oldestRun?: RunningItem | undefined
  /** Absent unless the queue is paused. */
  readonly pausedAt?: number | undefined
}

export interface InspectedSchedule extends Omit<RunTally, 'due'> {
  readonly path: string
  /** How many can run the job. */
  readonly processes: number
  /** When the next run is due, or was. Undefined if there is none, or an earlier release has written the state. */
  readonly next: number | undefined
}

export type WorkProblem = { readonly path: string } & (
  | { readonly kind: 'backlog' | 'paused'; readonly count: number; readonly since: number }
  | { readonly kind: 'dead-letters'; readonly count: number }
  | { readonly kind: 'failing'; readonly count: number; readonly succeeded: number | undefined }
  | { readonly kind: 'overdue'; readonly since: number }
  | { readonly kind: 'no-process' }
)

/** The oldest running item of a queue, if it has run for too long. */
export interface StuckItem extends RunningItem {
  readonly path: string
  readonly kind: 'stuck'
}

/** The number of queues and schedules, and the items of all queues. */
export interface InspectedWork extends Pick<InspectedQueue, 'waiting' | 'running' | 'dead'> {
  readonly queues: number
  readonly schedules: number
  readonly problems: Rows<WorkProblem>
  /** Absent if there is none. Apart from `problems`, since the page of release 0.14 fails on an unknown kind. */
  readonly stuck?: Rows<StuckItem>
}

/**
 * A filter is a session id or a substring of a path. For `sessions` it is a substring of an id, author or identity.
 * A kind of recipe lists the paths of those recipes.
 */
export interface Inspections extends Readonly<Record<RecipeKind, Rows<string>>> {
  readonly member: InspectedMember
  /** The reports of the other members. While `pending`, newer ones are about to arrive. */
  readonly others: { readonly reports: readonly InspectedMember[]; readonly pending: boolean }
  readonly sessions: Rows<InspectedSession>
  readonly serviceNames: Rows<InspectedService>
  readonly work: InspectedWork
  readonly ephemerals: PathRows<OwnedPath>
  readonly watches: PathRows<OwnedPath & { readonly kind: WatchKind; readonly member: number }>
}

export type InspectionKind = keyof Inspections

/** Attached clients first, so that each member's own rows survive truncation. Then by ephemerals plus watches. */
export function bySessionWeight(a: InspectedSession, b: InspectedSession): number {
  const weightOf = ({ client, ephemerals }: InspectedSession) => ephemerals + (client?.watches ?? 0)
  const attached = Number(b.client !== undefined) - Number(a.client !== undefined)
  return attached || weightOf(b) - weightOf(a) || (a.session < b.session ? -1 : 1)
}
