/** What autopilot and health know of a member's store. */
import type { HealthCause } from '../../model/health-causes.js'
import type { Member } from '../../model/members/ensemble-config.js'

export interface StoreStatus {
  /** Whether the record has these members among its voters. If not, the leader writes them, and then publishes. */
  mayPromote(members: readonly Member[]): boolean
  /** False while the leader cannot write the record. */
  readonly canPromote: boolean
  /** Whether one of two voters can go on alone: every member has the store. */
  readonly breaksTies: boolean
  readonly causes: readonly HealthCause[]
}
