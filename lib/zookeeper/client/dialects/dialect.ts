/**
 * A dialect gives requests the same semantics as at a local peer, on any server version.
 * Dialects are layered. This file has the bottom layers; watch-modes.ts and old-server.ts build on them.
 */
import { ANY_VERSION, type ClientRequest, isZnodeWrite, traceOf } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import { requestTrailer } from '../../jute/extensions.ts'
import type { WireCall } from '../calls/wire-call.ts'
import { wireCall } from '../calls/wire-calls.ts'
import type { Answered, WireConnection } from '../wire-connection.ts'
import { Level, levelFor, type ServerCapabilities } from './server-capabilities.ts'

/** Responses arrive in request order. */
export type Send = (request: ClientRequest, answered: Answered) => void

/** Sends each request unchanged, or rejects it with UNIMPLEMENTED. */
export function sendDirect(connection: WireConnection, capabilities: ServerCapabilities): Send {
  return (request, answered) => {
    const call = levelFor(request) <= capabilities.level ? wireCall(request, capabilities) : undefined
    if (call === undefined) connection.completeLocally({ kind: 'refused', code: 'UNIMPLEMENTED' }, answered)
    else connection.send(withTrailer(call, request, capabilities), answered)
  }
}

const EMPTY_WRITE: ClientRequest = { kind: 'multi', steps: [{ kind: 'check', path: '/', version: ANY_VERSION }] }

/**
 * A quorum confirms each `sync` (C8). Apache ZooKeeper's leader answers a `sync` alone, also when it is deposed
 * (ZOOKEEPER-2136), so a no-op write is sent in its place.
 */
export function withQuorumSync(connection: WireConnection, capabilities: ServerCapabilities): Send {
  const send = sendDirect(connection, capabilities)
  if (capabilities.level === Level.vivarium) return send
  return (request, answered) => {
    if (request.kind !== 'sync') return send(request, answered)
    send(EMPTY_WRITE, (answer, zxid) => {
      const result = answer.kind === 'multi' ? answer.results[0]! : answer
      // A write that fails its ACL check is committed too.
      answered(result.kind === 'error' && result.code === 'NO_AUTH' ? DONE : result, zxid)
    })
  }
}

/**
 * An `auth` must apply only to later requests. Apache ZooKeeper applies it on arrival, also to requests that it has
 * queued. So an `auth` and all later requests wait for the earlier responses.
 */
export function withOrderedAuth(connection: WireConnection, send: Send): Send {
  let waiting: Parameters<Send>[] | undefined
  const inOrder: Send = (request, answered) => {
    if (waiting !== undefined) return void waiting.push([request, answered])
    if (request.kind !== 'auth') return send(request, answered)
    const later: Parameters<Send>[] = []
    waiting = later
    connection.completeLocally(DONE, () => {
      waiting = undefined
      send(request, answered)
      for (const each of later) inOrder(...each)
    })
  }
  return inOrder
}

/** Appends the request's trace context and flag to its body. Only vivarium servers receive them. */
function withTrailer(call: WireCall, request: ClientRequest, { level }: ServerCapabilities): WireCall {
  const trace = traceOf(request)
  const durable = isZnodeWrite(request) ? (request.durable ?? true) : undefined
  if ((trace === undefined && durable === undefined) || level !== Level.vivarium) return call
  return {
    ...call,
    write(writer) {
      call.write(writer)
      requestTrailer.write(writer, { trace, durable })
    },
  }
}
