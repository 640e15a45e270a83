/** The option `autopilot` of Peer.open: its meaning, bounds and checks. */
import { STAYS, type Stay } from '../../model/members/ensemble-config.js'
import { chosen, type NumberOptions, type WithDefaults } from '../../model/option-types.js'
import { DAY_MS } from '../../model/timing.js'
import { checksFor, oneOf, trueOrFalse, wholeNumber } from '../../platform/option-checks.js'

export const autopilotNumbers = {
  /** After this many ms of absence, a voter is replaced and a standby is removed. @default 60_000 */
  replaceAfterMs: { min: 100, max: 30 * DAY_MS, byDefault: 60_000, cfg: 'vivarium.autopilot.replaceAfterMs' },
  /** How long a standby must stay caught up before it is promoted to voter, in ms. @default 2000 */
  promoteAfterMs: { min: 0, max: DAY_MS, byDefault: 2000, cfg: 'vivarium.autopilot.promoteAfterMs' },
} as const

/**
 * The option `autopilot` of `Peer.open`.
 *
 * @example { voters: 5, replaceAfterMs: 300_000 }
 */
export interface AutopilotOptions extends NumberOptions<typeof autopilotNumbers> {
  /**
   * The target number of voters. With 1, one member votes until there are three, and then three do.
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

export type ResolvedAutopilot = WithDefaults<AutopilotOptions>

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
    stay: options.stay ?? (leaveOnClose || peer.inMemory ? 'temporary' : 'permanent'),
    leaveOnClose,
  }
}
