/** Requests of ZooKeeper's protocol as frames, encoded once and sent often. */

import { ZERO } from '../../lib/model/zxid.ts'
import { OpCode } from '../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../lib/zookeeper/jute/records.ts'
import type { Jute } from '../../lib/zookeeper/jute/schema.ts'
import { JuteWriter } from '../../lib/zookeeper/jute/writer.ts'

/** A whole frame: length, xid (filled in when it is sent), type, body. */
export type RequestFrame = Buffer
export const XID_AT = 4

export const NODE_EXISTS = -110
export const NO_NODE = -101

const OPEN_ACL = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
export const Flag = { persistent: 0, ephemeral: 1, sequential: 2, ephemeralSequential: 3 } as const

/** What a client needs to continue its session on another connection. */
export type Credentials = Pick<records.ConnectRequest, 'sessionId' | 'passwd'>

const NEW_SESSION: Credentials = { sessionId: records.NO_SESSION, passwd: new Uint8Array(records.PASSWORD_BYTES) }

export function connectFrame(timeoutMs: number, { sessionId, passwd } = NEW_SESSION): Buffer {
  return frame(writer =>
    records.connectRequest.write(writer, {
      protocolVersion: 0,
      lastZxidSeen: ZERO,
      timeOut: timeoutMs,
      sessionId,
      passwd,
      readOnly: false,
    }),
  )
}

export function requestFrame<B>(type: number, body?: Jute<B>, value?: B): RequestFrame {
  return frame(writer => {
    records.requestHeader.write(writer, { xid: 0, type })
    body?.write(writer, value as B)
  })
}

export const get = (path: string, watch = false): RequestFrame =>
  requestFrame(OpCode.getData, records.watchRequest, { path, watch })

export const set = (path: string, data: Uint8Array, version = -1): RequestFrame =>
  requestFrame(OpCode.setData, records.setDataRequest, { path, data, version })

export const create = (path: string, data: Uint8Array, flags: number = Flag.persistent): RequestFrame =>
  requestFrame(OpCode.create, records.createRequest, { path, data, acl: OPEN_ACL, flags })

export const sync = (path: string): RequestFrame => requestFrame(OpCode.sync, records.syncRequest, { path })

function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter()
  writer.begin()
  write(writer)
  writer.end()
  return Buffer.from(writer.take())
}
