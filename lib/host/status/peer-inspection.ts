/**
 * Lets the probes and the admin page ask the application's peer, without a public method on `Peer`, and without
 * blocking on its thread. The keys are registered symbols, so another copy of this package finds them too.
 */
import type { InspectionKind, Inspections } from '../../model/messages/inspection.ts'
import type { Identities } from '../../model/tree/acl.ts'

export interface Question {
  readonly topic: InspectionKind
  readonly filter: string
  /** Undefined grants all rights. */
  readonly identities?: Identities | undefined
  readonly address?: string | undefined
}

/** Undefined if the caller lacks permission. */
export type Inspected = Inspections[InspectionKind] | undefined

export type Inspect = (question: Question) => Inspected | Promise<Inspected>

/** Rejects with CLOSED if the peer's thread has ended, and with OPERATION_TIMEOUT if it does not respond. */
type InspectLater = (question: Question) => Promise<Inspected>

/** The status and health of a peer in a thread, for callers that must not block. */
export interface Reports {
  /** Resolves when the thread has reported, or has stayed silent for too long. Never rejects. */
  refresh(): Promise<void>
  /** While `read` runs, `status` and `health()` give the last report. It is never older than `status$`. */
  recent<T>(read: () => T): T
}

const INSPECT = Symbol.for('vivarium.inspect')
const REPORTS = Symbol.for('vivarium.reports')

export function offerInspection(peer: object, inspect: InspectLater, reports: Reports | undefined): void {
  Object.defineProperties(peer, { [INSPECT]: { value: inspect }, [REPORTS]: { value: reports } })
}

export function inspectionOf(peer: object): InspectLater {
  return (peer as { readonly [INSPECT]: InspectLater })[INSPECT]
}

interface Reporting {
  readonly [REPORTS]?: Reports | undefined
  readonly peer?: Reporting | undefined
}

/** Undefined unless `source` is a peer in a thread, or a started client with one. */
export function reportsOf(source: object | undefined): Reports | undefined {
  const reporting = source as Reporting | undefined
  return reporting?.[REPORTS] ?? reporting?.peer?.[REPORTS]
}

/** Calls `read`, in which the `status` and `health()` of `source` do not block. */
export function readRecent<T>(source: object, read: () => T): T {
  const reports = reportsOf(source)
  return reports === undefined ? read() : reports.recent(read)
}

/** The same, after a new report. */
export async function readRenewed<T>(source: object, read: () => T): Promise<T> {
  await reportsOf(source)?.refresh()
  return readRecent(source, read)
}

export function recentStatus<Status>(peer: { readonly status: Status }): Status {
  return readRecent(peer, () => peer.status)
}
