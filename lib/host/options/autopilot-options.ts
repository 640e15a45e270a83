/** The option `autopilot` of Peer.open: its meaning, bounds and checks. */
import { checkNumber, chosen, isRecord } from '../../platform/option-checks.js'

const DAY_MS = 86_400_000

export const autopilotNumbers = {
  /** A voter that is gone for this long is replaced, and a standby is removed, in ms. @default 60_000 */
  replaceAfterMs: { min: 100, max: 30 * DAY_MS, byDefault: 60_000, cfg: 'vivarium.autopilot.replaceAfterMs' },
  /** How long a standby must keep up with the leader before it gets a vote, in ms. @default 2000 */
  promoteAfterMs: { min: 0, max: DAY_MS, byDefault: 2000, cfg: 'vivarium.autopilot.promoteAfterMs' },
} as const

type AutopilotNumbers = { readonly [Name in keyof typeof autopilotNumbers]: number }

/** @example { voters: 5, replaceAfterMs: 300_000 } */
export interface AutopilotOptions extends Partial<AutopilotNumbers> {
  /** How many members should vote. @default 3, or as many as `members` or `bootstrap` begin with */
  readonly voters?: 3 | 5 | 7
  /** Whether `close()` says goodbye, as `leave()` does. @default true for ':memory:' with `join`, else false */
  readonly leaveOnClose?: boolean
}

export type ResolvedAutopilot = Required<AutopilotOptions>

const VOTERS = [3, 5, 7] as const

export function autopilotComplaint(given: unknown): string | undefined {
  if (typeof given === 'boolean') return undefined
  if (!isRecord(given)) return 'must be true, false or an object such as { voters: 5 }'
  const wrong = Object.entries(given).flatMap(([name, value]) => {
    const complaint = value === undefined ? undefined : complaintAbout(name, value)
    return complaint === undefined ? [] : [`${name} ${complaint}`]
  })
  return wrong.length === 0 ? undefined : `is wrong: ${wrong.join(', and ')}`
}

function complaintAbout(name: string, value: unknown): string | undefined {
  if (name === 'voters') return VOTERS.some(count => count === value) ? undefined : 'must be 3, 5 or 7'
  if (name === 'leaveOnClose') return typeof value === 'boolean' ? undefined : 'must be true or false'
  if (!Object.hasOwn(autopilotNumbers, name)) return 'is not an option'
  return checkNumber(autopilotNumbers[name as keyof AutopilotNumbers], value)
}

/** @param peer `neverReturns`: the next process in its place is another member. */
export function resolveAutopilot(
  given: boolean | AutopilotOptions | undefined,
  peer: { readonly firstVoters: number; readonly neverReturns: boolean },
): ResolvedAutopilot | undefined {
  if (!given) return undefined
  const options = given === true ? {} : given
  return {
    ...chosen(autopilotNumbers, options),
    voters: options.voters ?? VOTERS.findLast(count => count <= peer.firstVoters) ?? 3,
    leaveOnClose: options.leaveOnClose ?? peer.neverReturns,
  }
}
