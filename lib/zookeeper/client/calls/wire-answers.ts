/** Decodes response bodies into `model/` values. Frequent ones are read field by field, for speed. */
import { type ReplyCode, zookeeperCodes } from '../../../model/errors.ts'
import { type SessionId, sessionIdFromWords } from '../../../model/ids.ts'
import type { CreatedResponse, DataResponse, Response, StatResponse } from '../../../model/messages/response.ts'
import type { Stat } from '../../../model/tree/znode.ts'
import { aclOf } from '../../jute/model-values.ts'
import type { JuteReader } from '../../jute/reader.ts'
import * as records from '../../jute/records.ts'
import { list, text } from '../../jute/schema.ts'

const codesByNumber = new Map<number, ReplyCode>(
  Object.entries(zookeeperCodes).map(([code, number]) => [number, code as ReplyCode]),
)
const aclEntries = list(records.acl)

/** An undocumented error code counts as a server fault. */
export function codeOf(number: number): ReplyCode {
  return codesByNumber.get(number) ?? 'RUNTIME_INCONSISTENCY'
}

export const readNames = (reader: JuteReader): readonly string[] => reader.texts()

export function readCreated(reader: JuteReader): CreatedResponse {
  return { kind: 'created', path: text.read(reader), stat: stat(reader) }
}

export function readStat(reader: JuteReader): StatResponse {
  return { kind: 'stat', stat: stat(reader) }
}

export function readData(reader: JuteReader): DataResponse {
  return { kind: 'data', data: reader.data(), stat: stat(reader) }
}

export function readChildren(reader: JuteReader): Response {
  return { kind: 'children', children: readNames(reader), stat: stat(reader) }
}

export function readAcl(reader: JuteReader): Response {
  return { kind: 'acl', acl: aclOf(aclEntries.read(reader)), stat: stat(reader) }
}

export function readPaths(reader: JuteReader): Response {
  return { kind: 'paths', paths: readNames(reader) }
}

export function readCount(reader: JuteReader): Response {
  return { kind: 'count', count: reader.int() }
}

export function readIdentities(reader: JuteReader): Response {
  const { clientInfo } = records.clientInfos.read(reader)
  return { kind: 'identities', identities: clientInfo.map(({ authScheme, user }) => ({ scheme: authScheme, user })) }
}

function stat(reader: JuteReader): Stat {
  return {
    czxid: reader.zxid(),
    mzxid: reader.zxid(),
    ctime: reader.long(),
    mtime: reader.long(),
    version: reader.int(),
    cversion: reader.int(),
    aversion: reader.int(),
    ephemeralOwner: owner(reader.int(), reader.int()),
    dataLength: reader.int(),
    numChildren: reader.int(),
    pzxid: reader.zxid(),
  }
}

function owner(high: number, low: number): SessionId | undefined {
  return high === 0 && low === 0 ? undefined : sessionIdFromWords(high >>> 0, low >>> 0)
}
