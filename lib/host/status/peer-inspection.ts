/**
 * Lets the admin page inspect the application's peer, without a public method on `Peer`.
 * The key is a registered symbol, so another copy of this package finds it too.
 */
import type { InspectionKind, Inspections } from '../../model/messages/inspection.js'
import type { Identities } from '../../model/tree/acl.js'

export interface Question {
  readonly topic: InspectionKind
  readonly filter: string
  /** Undefined grants all rights. */
  readonly identities?: Identities | undefined
  readonly address?: string | undefined
}

/** Undefined if the caller lacks permission. */
export type Inspected = Inspections[InspectionKind] | undefined

const INSPECT = Symbol.for('vivarium.inspect')

/** With `thread: true` it throws CLOSED if the thread has ended, and OPERATION_TIMEOUT if it does not respond. */
export type Inspect = (question: Question) => Inspected

export function offerInspection(peer: object, inspect: Inspect): void {
  Object.defineProperty(peer, INSPECT, { value: inspect })
}

export function inspectionOf(peer: object): Inspect {
  return (peer as { readonly [INSPECT]: Inspect })[INSPECT]
}
