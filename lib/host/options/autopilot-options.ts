/** The option `autopilot` of Peer.open: its meaning, bounds and checks. */
import { STAYS, type Stay } from '../../model/members/ensemble-config.ts'
import { chosen, type NumberOptions, type WithDefaults } from '../../model/option-types.ts'
import { DAY_MS } from '../../model/timing.ts'
import { checksFor, oneOf, trueOrFalse, wholeNumber } from '../../platform/option-checks.ts'

export const autopilotNumbers = {
  /** After this many ms of absence, a voter is replaced and a standby is removed. @default 60_000 */
  replaceAfterMs: { min: 100, max: 30 * DAY_MS, byDefault: 60_000, cfg: 'vivarium.autopilot.replaceAfterMs' },
  /** How long a standby must stay caught up before it is promoted to voter, in ms. @default 2000 */
  promoteAfterMs: { min: 0, max: DAY_MS, byDefault: 2000, cfg: 'vivarium.autopilot.promoteAfterMs' },
} as const

/**
 * The option `autopilot` of `Peer.open`.
 *
 * Members that join are standbys. Other observers are promoted only with `standby: true`, and otherwise removed only
 * when they leave. A member is caught up if the leader has heard it within one tick, and its log is at most two ticks
 * behind. A standby is ready once it has been caught up for `promoteAfterMs`.
 *
 * - A caught-up standby at once takes the vote of a member that leaves or closes, or whose address it has. It also does
 *   when a member in memory has ended: its address refuses connections, or its link has been closed for 2 s.
 * - A ready standby replaces a voter that lags or is away for `replaceAfterMs`. That member enters again by itself only
 *   if it has `join`. Time without a leader does not count, and after four ticks of it both waits begin again.
 * - Ready standbys are promoted up to an odd number, and of 4 or 6 voters one becomes a standby. Lowering `voters`
 *   takes no vote from a caught-up member: use `reconfigure()` for that. With a store, a fleet of two has two voters.
 * - A standby that is away for `replaceAfterMs` is removed from the list.
 * - Votes go to the zones with the fewest, and members without a zone count as one zone. An ensemble that survives the
 *   loss of any zone does not grow into one that does not.
 * - Within the zones, votes go to the nodes with the fewest, if the store knows them, as `kubernetes://` does. On
 *   exactly two nodes, two members vote while all are in memory and one of the two can use the store.
 * - Votes move to permanent members as soon as those have caught up, until they are a quorum. That takes two for 3
 *   `voters`, three for 5 and four for 7, and that many stay listed while they are away. The other votes follow after
 *   `promoteAfterMs`, unless a temporary voter is better for the zones or the nodes.
 * - If all members have a store that can take the tree, and the service of a permanent member also runs in memory,
 *   temporary members may succeed all permanent ones, and none stays listed. A vote moves from a disk to memory only
 *   after the store has the whole tree.
 * - With weights or groups, autopilot only replaces and removes, and a successor inherits both. At `close()`, only a
 *   standby in the same zone takes the vote.
 * - A swap costs an election only if the leader gives up its vote. The leader notices a silent death after a tick, and
 *   may give that member a vote until then.
 *
 * `stay` and `leaveOnClose` may differ between members. `peer.status.autopilot` has the last 10 decisions.
 *
 * @example { voters: 5, replaceAfterMs: 300_000 }
 */
export interface AutopilotOptions extends NumberOptions<typeof autopilotNumbers> {
  /**
   * The target number of voters. With 1, one member votes until there are three, and then three do. A given
   * number also holds on two Kubernetes nodes, where two members vote by default.
   * @default 3, or the initial number in `members` or `bootstrap` if that is larger
   */
  readonly voters?: 1 | 3 | 5 | 7 | undefined
  /**
   * Whether this member comes back after a stop. Autopilot keeps a majority of the votes with permanent members.
   * @example { stay: ordinal < 3 ? 'permanent' : 'temporary' }
   * @default 'temporary' with `leaveOnClose` or ':memory:', otherwise 'permanent'
   */
  readonly stay?: Stay | undefined
  /**
   * Whether `close()` leaves the ensemble, as `leave()` does.
   * @default true if `stay` is given as 'temporary', and for ':memory:' with `join`; otherwise false
   */
  readonly leaveOnClose?: boolean | undefined
}

export type ResolvedAutopilot = WithDefaults<AutopilotOptions> & {
  /** The application has chosen the number of voters, so the nodes do not change it. */
  readonly hasOwnVoters?: true
}

const VOTERS = [3, 5, 7] as const

export const autopilotChecks = {
  ...checksFor(autopilotNumbers, wholeNumber),
  voters: oneOf([1, ...VOTERS]),
  stay: oneOf(STAYS),
  leaveOnClose: trueOrFalse,
}

/** @param peer `neverReturns`: after a restart, this process joins as a new member. */
export function resolveAutopilot(
  given: boolean | AutopilotOptions | undefined,
  peer: { readonly firstVoters: number; readonly inMemory: boolean; readonly neverReturns: boolean },
): ResolvedAutopilot | undefined {
  if (!given) return undefined
  const options = given === true ? {} : given
  const { leaveOnClose = options.stay === 'temporary' || peer.neverReturns } = options
  return {
    ...chosen(autopilotNumbers, options),
    voters: options.voters ?? VOTERS.findLast(count => count <= peer.firstVoters) ?? 3,
    ...((options.voters !== undefined || peer.firstVoters >= 5) && { hasOwnVoters: true }),
    stay: options.stay ?? (leaveOnClose || peer.inMemory ? 'temporary' : 'permanent'),
    leaveOnClose,
  }
}
