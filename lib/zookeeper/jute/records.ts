/**
 * The records of ZooKeeper's client protocol, with their fields in wire order.
 * Names follow ZooKeeper's IDL, zookeeper.jute. translate.ts maps them to `model/`.
 */
import {
  bool,
  buffer,
  type Decoded,
  data,
  int,
  type Jute,
  list,
  long,
  present,
  record,
  session,
  text,
  ustring,
  vector,
  zxid,
} from './schema.ts'

export { NO_SESSION } from '../../model/ids.ts'
export const PASSWORD_BYTES = 16

// --- connection

/** The last field of a record. Older versions do not send it. */
const optionalBool: Jute<boolean | undefined> = {
  bytesMin: 0,
  read: reader => (reader.remaining === 0 ? undefined : reader.bool()),
  write(writer, value) {
    if (value !== undefined) writer.bool(value)
  },
}

export const connectRequest = record({
  protocolVersion: int,
  lastZxidSeen: zxid,
  timeOut: int,
  sessionId: session,
  passwd: buffer,
  /** Undefined for clients before 3.4, which do not send it. The response then omits it too. */
  readOnly: optionalBool,
})
export type ConnectRequest = Decoded<typeof connectRequest>

export const connectResponse = record({
  protocolVersion: int,
  /** 0: the session is refused. */
  timeOut: int,
  sessionId: session,
  passwd: buffer,
  readOnly: optionalBool,
})
export type ConnectResponse = Decoded<typeof connectResponse>

export const requestHeader = record({ xid: int, type: int })
export const replyHeader = record({ xid: int, zxid, err: int })
export const watcherEvent = record({ type: int, state: int, path: text })

// --- shared

export const stat = record({
  czxid: zxid,
  mzxid: zxid,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  /** NO_SESSION if the znode is not ephemeral. */
  ephemeralOwner: session,
  dataLength: int,
  numChildren: int,
  pzxid: zxid,
})
export type StatRecord = Decoded<typeof stat>

const id = record({ scheme: ustring, id: ustring })
export const acl = record({ perms: int, id })
export type AclRecord = Decoded<typeof acl>

// --- requests

const path = text
const strings = list(text)
const paths = present(text)

export const ephemeralsRequest = record({ prefixPath: ustring })
export const pathRequest = record({ path })
export const watchRequest = record({ path, watch: bool })
export const versionRequest = record({ path, version: int })
export const setDataRequest = record({ path: ustring, data, version: int })
export type SetDataRecord = Decoded<typeof setDataRequest>

export const setAclRequest = record({ path: ustring, acl: list(acl), version: int })

const createFields = { path, data, acl: list(acl), flags: int }
export const createRequest = record(createFields)
export type CreateRecord = Decoded<typeof createRequest>

/**
 * The steps of a multi. A null ACL is kept, and the multi is rejected before it gets a zxid.
 * A null path makes the multi malformed.
 */
export const createStep = record({ ...createFields, acl: vector(acl) })
export const setDataStep = record({ path, data, version: int })
export const createTtlRequest = record({ ...createFields, ttl: long })

export const reconfigRequest = record({
  joiningServers: ustring,
  leavingServers: ustring,
  newMembers: ustring,
  curConfigId: zxid,
})
export type ReconfigRecord = Decoded<typeof reconfigRequest>

export const syncRequest = record({ path: ustring })
export const addWatchRequest = record({ path: ustring, mode: int })
export const watchesOfType = record({ path: ustring, type: int })

const oneShotWatches = { relativeZxid: zxid, dataWatches: paths, existWatches: paths, childWatches: paths }
export const setWatchesRequest = record(oneShotWatches)
export const setWatches2Request = record({
  ...oneShotWatches,
  persistentWatches: paths,
  persistentRecursiveWatches: paths,
})
export type SetWatches2Record = Decoded<typeof setWatches2Request>

export const authPacket = record({ type: int, scheme: ustring, auth: buffer })

/** Precedes each step of a multi and each result. With `done` it ends the list. */
export const multiHeader = record({ type: int, done: bool, err: int })
export const MULTI_END = { type: -1, done: true, err: -1 } as const

// --- responses

export const pathResponse = record({ path: ustring })
export const createdResponse = record({ path, stat })
export const statResponse = record({ stat })
export const dataResponse = record({ data: buffer, stat })
export const childrenResponse = record({ children: strings })
export const children2Response = record({ children: strings, stat })
export const aclResponse = record({ acl: list(acl), stat })
/** In both directions of a SASL exchange. */
export const saslToken = record({ token: buffer })
export const errorResponse = record({ err: int })
export const countResponse = record({ totalNumber: int })
export const clientInfos = record({
  clientInfo: list(record({ authScheme: text, user: text })),
})
