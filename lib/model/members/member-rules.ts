/** What a member and a member list must satisfy. Options, requests and the leader use the same rules. */
import { type Member, VOTERS_MAX, votersOf } from './ensemble-config.js'

const SHARE_MAX = 1_000_000
const PORT_MAX = 65_535

type Rule = readonly [field: keyof Member, fits: (value: unknown) => boolean, must: string]

const isWhole = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
/** It fits into one line of `/zookeeper/config` or of a log. */
const isLine = (value: unknown, lengthMax: number): boolean =>
  typeof value === 'string' && value.length <= lengthMax && /^[^\p{Cc}\p{Cs}]+$/u.test(value)
const isShare = (value: unknown): boolean => isWhole(value, 0, SHARE_MAX)
const isSwitch = (value: unknown): boolean => typeof value === 'boolean'

const optionalFields: readonly Rule[] = [
  ['weight', isShare, `a whole number from 0 to ${SHARE_MAX}`],
  ['group', isShare, `a whole number from 0 to ${SHARE_MAX}`],
  ['zone', value => isLine(value, 255), 'a line of 1 to 255 characters'],
  ['standby', isSwitch, 'true or false'],
  ['clientAddress', isHostAndPort, "a host and a port, such as '10.0.0.1:2181'"],
  ['secureClientAddress', isHostAndPort, "a host and a port, such as '10.0.0.1:2281'"],
  ['electionPort', isPort, `a whole number from 1 to ${PORT_MAX}`],
]

export function isPort(value: unknown): boolean {
  return isWhole(value, 1, PORT_MAX)
}

export function isHostAndPort(value: unknown): boolean {
  const port = typeof value === 'string' && /^(?:\[[\w:.%-]{2,64}\]|[\w.-]{1,253}):(\d{1,5})$/.exec(value)?.[1]
  return isPort(Number(port))
}

/** The fields of `member` may have any type. */
export function memberErrors(member: Member): string[] {
  const { address, role, weight, group } = member
  const errors: string[] = []
  if (!isLine(address, 1024)) errors.push("the address must be a string such as 'tcp://10.0.0.1:2888'")
  if (role !== 'participant' && role !== 'observer') errors.push("role must be 'participant' or 'observer'")
  if (role === 'observer' && (weight !== undefined || group !== undefined))
    errors.push('an observer has neither weight nor group')
  for (const [field, fits, must] of optionalFields)
    if (member[field] !== undefined && !fits(member[field])) errors.push(`${field} must be ${must}`)
  return errors
}

/** 1 to 7 members vote. All participants have a group, or none has. */
export function memberListErrors(members: readonly Member[]): string[] {
  const errors: string[] = []
  const participants = members.filter(({ role }) => role === 'participant')
  const without = participants.filter(({ group }) => group === undefined)
  if (without.length > 0 && without.length < participants.length)
    errors.push(`members ${without.map(({ id }) => id).join(', ')} have no group, but others have`)
  const voters = votersOf({ members }).size
  if (voters > VOTERS_MAX)
    errors.push(`members has ${voters} participants, but at most ${VOTERS_MAX} may vote: make the others observers`)
  if (voters === 0) errors.push('members has no participant that votes')
  return errors
}

/** Whether the member has the default weight and no group. */
export function isPlain({ weight = 1, group }: Member): boolean {
  return weight === 1 && group === undefined
}
