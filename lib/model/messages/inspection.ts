/**
 * The queries by which an operator inspects a peer, and their results as plain JSON.
 * Zxids are hexadecimal text with `0x`, session ids 16 hexadecimal digits, and times wall-clock ms of that peer.
 * host/status/inspector.ts answers them. monitoring/admin/ sends them, in the process or over the client port.
 */
import type { HealthCause } from '../health-causes.js'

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

export interface InspectedLink {
  readonly id: number
  readonly address: string
  readonly votes: boolean
  readonly connected: boolean
  /** False between two members that do not vote, which need no link. Earlier releases omit it. */
  readonly needed?: boolean
  readonly trouble?: string | undefined
  /** Only a leader knows the end of a learner's durable log. */
  readonly acked?: string | undefined
}

export interface InspectedMember {
  readonly id: number
  readonly ensemble: string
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
  /** Earlier releases omit it. */
  readonly safeToStop?: boolean
  /** All members, this peer included. */
  readonly links: readonly InspectedLink[]
  /** Oldest first. */
  readonly roles: readonly RoleChange[]
}

export interface InspectedSession {
  readonly session: string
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
}

/** A filter is a session id or a substring of a path. For `sessions` it is a substring of an id or identity. */
export interface Inspections {
  readonly member: InspectedMember
  readonly sessions: Rows<InspectedSession>
  readonly ephemerals: Rows<OwnedPath>
  readonly watches: Rows<OwnedPath & { readonly kind: WatchKind; readonly member: number }>
  /** The wait queues: parents of ephemeral znodes that are named like the contenders of a lock. */
  readonly lines: Rows<string>
}

export type Topic = keyof Inspections

/** Attached clients first, so that each member's own rows survive truncation. Then by ephemerals plus watches. */
export function bySessionWeight(a: InspectedSession, b: InspectedSession): number {
  const weightOf = ({ client, ephemerals }: InspectedSession) => ephemerals + (client?.watches ?? 0)
  const attached = Number(b.client !== undefined) - Number(a.client !== undefined)
  return attached || weightOf(b) - weightOf(a) || (a.session < b.session ? -1 : 1)
}

const CONTENDER = /(-lock-|__lock__|-latch-|-lease-|-__READ__|__rlock__|-__WRIT__)(\d{10}|-\d{9,10})$/

/** The label and number in the name of a contender, as the recipes, Curator and kazoo write them. */
export function contenderOf(name: string): { readonly label: string; readonly number: number } | undefined {
  const [, label, number] = CONTENDER.exec(name.slice(-32)) ?? []
  return label === undefined ? undefined : { label, number: Number(number) }
}
