/**
 * Converts between the text lists of ZooKeeper's `reconfig` request and a membership change.
 *
 * - Unparsable text yields a `malformed` change. The leader rejects it after its earlier checks.
 * - As in ZooKeeper, a non-numeric id or weight is MARSHALLING_ERROR, and other errors are BAD_ARGUMENTS.
 * ZooKeeper: PrepRequestProcessor.
 */

import type { PeerId } from '../../model/ids.ts'
import { isHostAndPort, isPlain, type Member, memberErrors } from '../../model/members/ensemble-config.ts'
import type { MemberChange } from '../../model/members/member-list.ts'
import { linesIn, memberLines, parseServer, peerOf, readMembers } from '../../model/members/server-lines.ts'
import { sameZxid } from '../../model/zxid.ts'
import { NO_ZXID } from './op-codes.ts'
import type { ReconfigRecord } from './records.ts'

/** The limit for all lists of a request together, in characters. */
const TEXT_MAX = 128 * 1024
const INVALID: MemberChange = { malformed: 'BAD_ARGUMENTS' }
const NO_NUMBER: MemberChange = { malformed: 'MARSHALLING_ERROR' }

export function changeOf(record: ReconfigRecord): MemberChange {
  const { curConfigId: version } = record
  return { ...listsOf(record), ...(!sameZxid(version, NO_ZXID) && { version }), source: 'text' }
}

/** Whether `recordOf` can express the whole change. */
export function fitsText({ join = [], members = join }: MemberChange): boolean {
  const fits = ({ address, electionPort, zone, standby }: Member) =>
    isHostAndPort(/^tcp:\/\/(.*)/.exec(address)?.[1]) && electionPort !== undefined && zone === undefined && !standby
  return members.every(fits) && join.every(isPlain)
}

export function recordOf({ join, leave, members, version = NO_ZXID }: MemberChange): ReconfigRecord {
  return {
    joiningServers: join === undefined ? null : memberLines(join).join(),
    leavingServers: leave?.join() ?? null,
    newMembers: members === undefined ? null : memberLines(members).join(),
    curConfigId: version,
  }
}

function listsOf({ joiningServers, leavingServers, newMembers }: ReconfigRecord): MemberChange {
  if ([joiningServers, leavingServers, newMembers].join('').length > TEXT_MAX) return INVALID
  if (newMembers !== null) return wholeList(newMembers)
  const leaving = partsOf(leavingServers, ',')
  if (!leaving.every(isNumber)) return NO_NUMBER
  const join = new Map<PeerId, Member>()
  for (const line of partsOf(joiningServers, ',')) {
    const [key = '', value, more] = partsOf(line, '=')
    if (value === undefined || more !== undefined) return INVALID
    const number = key.slice(key.lastIndexOf('.') + 1)
    if (!isNumber(number)) return NO_NUMBER
    const [id, server] = [peerOf(number), parseServer(value)]
    if (id === undefined || server === undefined || !isValid({ id, ...server })) return INVALID
    join.set(id, { id, ...server })
  }
  return { join: [...join.values()], leave: [...new Set(leaving.flatMap(id => peerOf(id.replace('+', '')) ?? []))] }
}

function wholeList(text: string): MemberChange {
  const lines = linesIn(text.replaceAll(',', '\n'))
  const listed = [...lines.values].filter(([key]) => key !== 'version')
  if (!listed.every(([key]) => /^(?:server|group|weight)\./.test(key))) return INVALID
  const numbers = listed.flatMap(([key, value]) => [
    key.slice(key.indexOf('.') + 1),
    ...(key.startsWith('server') ? [] : value.split(':')),
  ])
  if (!numbers.every(isNumber)) return NO_NUMBER
  const members = readMembers(lines).sort((a, b) => a.id - b.id)
  return lines.errors.length === 0 && members.every(isValid) ? { members } : INVALID
}

function partsOf(text: string | null, separator: string): string[] {
  return (text ?? '').split(separator).flatMap(part => part.trim() || [])
}

function isNumber(text: string): boolean {
  return /^[+-]?\d{1,18}$/.test(text)
}

function isValid(member: Member): boolean {
  return memberErrors(member).length === 0
}
