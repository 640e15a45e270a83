/**
 * A dialect gives the requests of a client the meaning that they have at a peer, whichever server answers them.
 * Dialects are layers. This file has the lowest, watch-modes.ts and old-server.ts have the others.
 */
import { ANY_VERSION, type ClientRequest } from '../../../model/messages/request.js'
import { DONE } from '../../../model/messages/response.js'
import { withTrace } from '../calls/traced-call.js'
import { wireCall } from '../calls/wire-calls.js'
import type { Answered, WireConnection } from '../wire-connection.js'
import { Level, levelFor, type Partner } from './server-capabilities.js'

/** Answers come in the order of the requests. */
export type Send = (request: ClientRequest, answered: Answered) => void

/** Sends each request as it is, or refuses it with UNIMPLEMENTED. */
export function plainly(connection: WireConnection, partner: Partner): Send {
  return (request, answered) => {
    const call = levelFor(request) <= partner.level ? wireCall(request, partner) : undefined
    if (call === undefined) connection.answerHere({ kind: 'refused', code: 'UNIMPLEMENTED' }, answered)
    else connection.send(withTrace(call, request, partner), answered)
  }
}

const EMPTY_WRITE: ClientRequest = { kind: 'multi', steps: [{ kind: 'check', path: '/', version: ANY_VERSION }] }

/**
 * A quorum confirms each `sync` (C8). Apache ZooKeeper's leader answers a `sync` alone, also when it is deposed
 * (ZOOKEEPER-2136). So it gets a write that changes nothing.
 */
export function withQuorumSync(connection: WireConnection, partner: Partner): Send {
  const send = plainly(connection, partner)
  if (partner.level === Level.vivarium) return send
  return (request, answered) => {
    if (request.kind !== 'sync') return send(request, answered)
    send(EMPTY_WRITE, (answer, zxid) => {
      const result = answer.kind === 'multi' ? answer.results[0]! : answer
      // A write that an ACL refuses is committed too.
      answered(result.kind === 'error' && result.code === 'NO_AUTH' ? DONE : result, zxid)
    })
  }
}

/**
 * An identity holds from its place in the order of requests. Apache ZooKeeper adds it on arrival, also for the requests
 * that it has queued. So an `auth`, and all after it, waits for the earlier answers.
 */
export function withAuthInTurn(connection: WireConnection, send: Send): Send {
  let waiting: Parameters<Send>[] | undefined
  const inTurn: Send = (request, answered) => {
    if (waiting !== undefined) return void waiting.push([request, answered])
    if (request.kind !== 'auth') return send(request, answered)
    const later: Parameters<Send>[] = []
    waiting = later
    connection.answerHere(DONE, () => {
      waiting = undefined
      send(request, answered)
      for (const each of later) inTurn(...each)
    })
  }
  return inTurn
}
