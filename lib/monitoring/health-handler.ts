/**
 * Answers /livez, /readyz and /startupz for node:http, express and fastify. It imports none of them.
 *
 * - It reads the method and the path of a request, and nothing else. No answer quotes the request.
 * - It has no timer and no subscription, so there is nothing to close.
 */
import { ZooKeeperError } from '../model/errors.js'
import { failure, type Health, healthOf } from '../model/health-causes.js'
import { type HealthPath, healthPaths, OPENING, probe } from './probes.js'

interface HasHealth {
  health(): Health
}

/** A peer, the promise of `Peer.open`, or a function that returns the peer once it is open. */
export type HealthSource = HasHealth | PromiseLike<HasHealth> | (() => HasHealth | undefined)

export interface HealthHandlerOptions {
  /** The application's own condition for /readyz, such as a warm cache. @default always true */
  readonly ready?: () => boolean
  /** With false an answer has only `ok`, for a public port. Reasons name addresses and certificates. @default true */
  readonly details?: boolean
}

interface Request {
  readonly method?: string | undefined
  readonly url?: string | undefined
}
interface NodeResponse {
  writeHead(status: number, headers: Record<string, string>): { end(body: string): unknown }
}
interface FastifyReply {
  code(status: number): { headers(headers: Record<string, string>): { send(body: string): unknown } }
}

/** A listener of node:http, a middleware or route of express, and an `onRequest` hook or route of fastify. */
export type HealthHandler = (request: Request, response: NodeResponse | FastifyReply, next?: () => void) => void

const HEADERS = {
  'content-type': 'application/json; charset=utf-8',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
}

/**
 * Probes for Kubernetes and load balancers. Each answers 200 or 503, with `{ ok, reasons, causes }` as JSON.
 * - `/livez`: the peer has not failed. It does not depend on the other members.
 * - `/readyz`: the peer serves, with a quorum.
 * - `/startupz`: `Peer.open` has resolved, and the peer has not failed.
 *
 * As a middleware it answers these three paths, and passes on all others. As a server or a route it goes by the end of
 * the path, and answers 404 to others. Methods other than GET and HEAD get 405.
 *
 * @example createServer(healthHandler(peer)).listen(8080)
 * @example app.use(healthHandler(Peer.open(options))) // express; answers while the peer opens
 * @example app.addHook('onRequest', healthHandler(peer)) // fastify
 * @throws BAD_OPTIONS
 */
export function healthHandler(source: HealthSource, options: HealthHandlerOptions = {}): HealthHandler {
  const { ready = () => true, details = true } = checked(options)
  const look = follow(source)
  const answer = (path: HealthPath): Health => {
    try {
      return probe(path, { ...look(), isReady: () => ready() === true })
    } catch (error) {
      // A function of the application has thrown. That must not end the process from within a probe.
      return failedWith(error)
    }
  }
  return (request, response, next) => {
    const send = (status: number, body: object, more = {}): void => {
      const [headers, text] = [{ ...HEADERS, ...more }, JSON.stringify(body)]
      if ('writeHead' in response) response.writeHead(status, headers).end(text)
      else response.code(status).headers(headers).send(text)
    }
    const [asked = ''] = (request.url ?? '').split('?', 1)
    // express calls a route with `next`, too.
    const isMiddleware = next !== undefined && !('route' in request && request.route !== undefined)
    const path = healthPaths.find(each => (isMiddleware ? asked === each : asked.endsWith(each)))
    if (path === undefined) return next ? next() : send(404, { error: `the probes are ${healthPaths.join(', ')}` })
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return send(405, { error: 'a probe takes GET or HEAD' }, { allow: 'GET, HEAD' })
    const health = answer(path)
    send(health.ok ? 200 : 503, details ? health : { ok: health.ok })
  }
}

function follow(source: HealthSource): () => { readonly health: Health; readonly isOpen: boolean } {
  let peer: HasHealth | undefined
  let before = OPENING
  if (hasMethod<HasHealth>(source, 'health')) peer = source
  else if (hasMethod<PromiseLike<HasHealth>>(source, 'then'))
    source.then(
      opened => (peer = opened),
      (error: unknown) => (before = failedWith(error)),
    )
  else if (typeof source !== 'function')
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      'healthHandler takes a peer, a promise of one, or a function that returns one',
    )
  return () => {
    const open = typeof source === 'function' ? source() : peer
    return { health: open?.health() ?? before, isOpen: open !== undefined }
  }
}

function failedWith(error: unknown): Health {
  return healthOf([failure(error instanceof ZooKeeperError ? error : { code: 'INTERNAL', message: String(error) })])
}

function hasMethod<Type>(value: unknown, name: keyof Type): value is Type {
  return typeof (value as Type | undefined)?.[name] === 'function'
}

function checked(options: HealthHandlerOptions): HealthHandlerOptions {
  const refuse = (what: string) => new ZooKeeperError('BAD_OPTIONS', `healthHandler: ${what}`)
  if (typeof options !== 'object' || options === null) throw refuse('the options must be an object')
  const { ready, details, ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw refuse(`there is no option ${unknown}; the options are ready and details`)
  if (ready !== undefined && typeof ready !== 'function') throw refuse('ready must be a function')
  if (details !== undefined && typeof details !== 'boolean') throw refuse('details must be true or false')
  return options
}
