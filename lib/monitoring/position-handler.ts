/** Holds an HTTP request back until this client has reached the position of its sender (C33). */

import { internalsOf } from '../client/session/client-internals.ts'
import { POSITION_HEADER, parsePosition } from '../client/session/reach.ts'
import { type HttpResponse, isSent, respond } from './http-adapter.ts'

/** The part of an HTTP request that `positionHandler` reads. */
export interface PositionRequest {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
}

/** A middleware of express, an `onRequest` hook of fastify, and a step in a listener of node:http. */
export type PositionHandler = (request: PositionRequest, response: HttpResponse, next: () => void) => void

const MALFORMED = JSON.stringify({
  code: 'BAD_ARGUMENTS',
  error: `the header ${POSITION_HEADER} must have one text of position(), such as 0x10000002a`,
})

/**
 * Makes a route see all that the calling service had written or read. It waits until this client has reached the
 * position in the header `vivarium-position`, which a `GroupDispatcher` sends, and then calls `next`.
 *
 * - It calls `next` at once if the request has no such header, or if the client has no leader. After a second of
 *   waiting it calls `next` too. A client of `connect()` has no leader after a second without a server.
 * - A malformed header gets the status 400.
 * - Use it for routes between services. On a public route, any caller could cause a `sync` with a forged position.
 *
 * @param zk the client from which the routes read
 * @example app.use('/internal', positionHandler(zk)) // express
 * @example app.addHook('onRequest', positionHandler(zk)) // fastify
 * @example createServer((request, response) => caughtUp(request, response, () => route(request, response)))
 * @throws BAD_ARGUMENTS without a client
 */
export function positionHandler(zk: { position(): string }): PositionHandler {
  const { positions } = internalsOf(zk)
  return (request, response, next) => {
    const header = request.headers[POSITION_HEADER]
    if (header === undefined) return void next()
    const zxid = parsePosition(header)
    if (zxid === undefined)
      return void respond(response, 400, { 'content-type': 'application/json; charset=utf-8' }, MALFORMED)
    if (positions.check(zxid) !== undefined) return void next()
    // The promise keeps the async context of the request. A timeout of the application may answer meanwhile.
    void new Promise(resolve => positions.wait(zxid, resolve)).then(() => void (isSent(response) || next()))
  }
}
