/** Converts single values between Jute records and `model/`. */

import { type ErrorCode, type ReplyCode, ZooKeeperError, zookeeperCodes } from '../../model/errors.ts'
import type { CreateRequest, SetDataRequest } from '../../model/messages/request.ts'
import type { WatchEvent, WatchEventType } from '../../model/messages/watch-event.ts'
import type { Acl, AclEntry } from '../../model/tree/acl.ts'
import { createModeFromFlag, type Lifetime } from '../../model/tree/create-mode.ts'
import type { Stat } from '../../model/tree/znode.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import { NO_ZXID } from './op-codes.ts'
import type { JuteReader } from './reader.ts'
import { type AclRecord, type CreateRecord, NO_SESSION, type SetDataRecord, type StatRecord } from './records.ts'
import { session, text, zxid } from './schema.ts'
import type { JuteWriter } from './writer.ts'

/** An unknown flag is rejected later, in request order. The opcode determines `lifetime`. */
export function createOf({ path, data, acl, flags }: CreateRecord, lifetime?: Lifetime): CreateRequest {
  const create = { kind: 'create', path, data, acl: aclOf(acl), mode: createModeFromFlag(flags) } as const
  return lifetime === undefined ? create : { ...create, lifetime }
}

/**
 * Reads a `records.watchRequest` field by field, for speed.
 * In reads, the empty path is an alias of the root. A watch on it never fires.
 */
export function readWatched<K extends 'exists' | 'getData' | 'getChildren'>(kind: K, reader: JuteReader) {
  const path = text.read(reader)
  const watch = reader.bool()
  return { kind, path: rootOr(path), watch: watch && path !== '' }
}

export function rootOr(path: string): string {
  return path === '' ? '/' : path
}

/** A null path becomes an invalid one, which fails with BAD_ARGUMENTS in request order. */
export function setDataOf({ path, data, version }: SetDataRecord): SetDataRequest {
  return { kind: 'setData', path: path ?? '', data, version }
}

/** A null id or scheme becomes an empty one, so the ACL is rejected. */
export function aclOf(acl: readonly AclRecord[]): Acl {
  return acl.map(({ perms, id }) => ({ perms, scheme: id.scheme ?? '', id: id.id ?? '' }))
}

export function aclRecord({ perms, scheme, id }: AclEntry): AclRecord {
  return { perms, id: { scheme, id } }
}

export function statRecord(stat: Stat): StatRecord {
  return { ...stat, ephemeralOwner: stat.ephemeralOwner ?? NO_SESSION }
}

/** Writes the bytes of `records.stat` field by field, for speed: most responses end with a Stat. */
export function writeStat(writer: JuteWriter, stat: Stat): void {
  zxid.write(writer, stat.czxid)
  zxid.write(writer, stat.mzxid)
  writer.long(stat.ctime)
  writer.long(stat.mtime)
  writer.int(stat.version)
  writer.int(stat.cversion)
  writer.int(stat.aversion)
  if (stat.ephemeralOwner === undefined) writer.words(0, 0)
  else session.write(writer, stat.ephemeralOwner)
  writer.int(stat.dataLength)
  writer.int(stat.numChildren)
  zxid.write(writer, stat.pzxid)
}

/** ZooKeeper's zxids are signed. A negative one is older than all others. */
export function asSeen(zxid: Zxid): Zxid {
  return zxid.epoch > 0x7fffffff ? ZERO : zxid
}

/** ZooKeeper's numeric watch event types. The server only ever sends the state SyncConnected. */
const types: readonly WatchEventType[] = ['created', 'deleted', 'dataChanged', 'childrenChanged']

export const STATE_CONNECTED = 3

export function typeOfEvent(type: WatchEventType): number {
  return types.indexOf(type) + 1
}

/** Decodes a watch event from a server. Before ZooKeeper 3.9 it has no zxid. */
export function eventOf({ type, path }: { readonly type: number; readonly path: string }, zxid: Zxid): WatchEvent {
  const kind = types[type - 1]
  if (kind === undefined) throw new ZooKeeperError('PROTOCOL_ERROR', `no such event: ${type}`)
  return { type: kind, path, zxid: sameZxid(zxid, NO_ZXID) ? undefined : zxid }
}

/**
 * The reply code for a request that was rejected before it took effect. A ZooKeeper client never sees vivarium's own
 * codes: a limit that ZooKeeper lacks maps to the nearest code. Undefined if none fits; the connection must then close.
 */
export function replyCodeOf(code: ErrorCode): ReplyCode | undefined {
  return ourLimits.get(code) ?? (Object.hasOwn(zookeeperCodes, code) ? (code as ReplyCode) : undefined)
}

const ourLimits: ReadonlyMap<ErrorCode, ReplyCode> = new Map([
  ['STORAGE_LOW', 'QUOTA_EXCEEDED'],
  ['DATA_TOO_LARGE', 'BAD_ARGUMENTS'],
  ['ANSWER_TOO_LARGE', 'BAD_ARGUMENTS'],
  ['IDENTITY_LIMIT', 'BAD_ARGUMENTS'],
])

/** Whether the code is from a vivarium limit. These fail only the request and leave the session intact. */
export function isOurLimit(code: ErrorCode): boolean {
  return ourLimits.has(code)
}
