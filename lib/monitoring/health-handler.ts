/**
 * Answers /livez, /readyz and /startupz for node:http, express and fastify. It imports none of them.
 *
 * - It reads the method and the path of a request, and nothing else. No answer quotes the request.
 * - It has no timer and no subscription, so there is nothing to close.
 */
import { ZooKeeperError } from '../model/errors.js'
import { blockingCause, FAILED, failure, type Health, healthOf } from '../model/health-causes.js'
import { aFunction, checkOptions, trueOrFalse, withInherited } from '../platform/option-checks.js'
import { type HttpResponse, isRead, respond } from './http-adapter.js'

/** The paths that `healthHandler` answers. */
export const healthPaths = Object.freeze(['/livez', '/readyz', '/startupz'] as const)
type HealthPath = (typeof healthPaths)[number]

interface Probed {
  readonly health: Health
  /** `Peer.open` has resolved. */
  readonly isOpen: boolean
  /** The application's own condition for readiness. */
  readonly isReady: () => boolean
}

const OPENING: Health = healthOf([blockingCause('not-running', 'the peer is opening')])

/**
 * `ok` is the verdict of this probe. The reasons are all of the peer's, including those that the probe ignores.
 * - Liveness fails only if a restart helps. A restart does not restore a majority, and it destroys data in memory.
 * - Start-up does not wait for a majority either, since an orchestrator restarts what starts too slowly.
 */
function probe(path: HealthPath, { health, isOpen, isReady }: Probed): Health {
  switch (path) {
    case '/livez':
      return { ...health, ok: !hasFailed(health) }
    case '/startupz':
      return { ...health, ok: isOpen && !hasFailed(health) }
    case '/readyz':
      if (!health.ok) return health
      // A partitioned leader has no quorum, although it steps down only after syncLimitTicks.
      if (health.causes.some(({ code }) => code === 'cut-off')) return { ...health, ok: false }
      return isReady()
        ? health
        : healthOf([blockingCause('not-running', 'the application is not ready'), ...health.causes])
  }
}

/** The code alone is ambiguous: a peer with a damaged disk has either failed or waits for its repair. */
function hasFailed({ causes: [first] }: Health): boolean {
  return first !== undefined && (first.code === 'thread-silent' || first.message.startsWith(FAILED))
}

interface HasHealth {
  health(): Health
}

/** A peer, the promise of `Peer.open`, or a function that returns the peer once it is open. */
export type HealthSource = HasHealth | PromiseLike<HasHealth> | (() => HasHealth | undefined)

export interface HealthHandlerOptions {
  /** The application's own condition for /readyz, such as a warm cache. @default always true */
  readonly ready?: () => boolean
  /** False answers only `ok`, for a public port: the reasons name addresses and certificates. @default true */
  readonly details?: boolean
}

interface Request {
  readonly method?: string | undefined
  readonly url?: string | undefined
}

/** A listener of node:http, a middleware or route of express, and an `onRequest` hook or route of fastify. */
export type HealthHandler = (request: Request, response: HttpResponse, next?: () => void) => void

const JSON_TYPE = 'application/json; charset=utf-8'
const checks = { ready: aFunction(), details: trueOrFalse }

/**
 * Probes for Kubernetes and load balancers. Each answers 200 or 503, with `{ ok, reasons, causes }` as JSON.
 * - `/livez`: the peer has not failed. It does not depend on the other members.
 * - `/readyz`: the peer serves, with a quorum.
 * - `/startupz`: `Peer.open` has resolved, and the peer has not failed.
 *
 * As a middleware it answers these three paths, and passes on all others. As a server or a route it matches the end of
 * the path, and answers 404 to others. Methods other than GET and HEAD get 405.
 *
 * @example createServer(healthHandler(peer)).listen(8080)
 * @example app.use(healthHandler(Peer.open(options))) // express; answers while the peer opens
 * @example app.addHook('onRequest', healthHandler(peer)) // fastify
 * @throws BAD_OPTIONS
 */
export function healthHandler(source: HealthSource, options: HealthHandlerOptions = {}): HealthHandler {
  checkOptions('healthHandler', withInherited(options, checks), checks)
  const { ready = () => true, details = true } = options
  const current = follow(source)
  const answer = (path: HealthPath): Health => {
    try {
      return probe(path, { ...current(), isReady: () => ready() === true })
    } catch (error) {
      // An application function threw. A probe must not crash the process.
      return failedWith(error)
    }
  }
  return (request, response, next) => {
    const send = (status: number, body: object, more = {}): void =>
      void respond(response, status, { 'content-type': JSON_TYPE, ...more }, JSON.stringify(body))
    const [requested = ''] = (request.url ?? '').split('?', 1)
    // express also passes `next` to a route.
    const isMiddleware = next !== undefined && !('route' in request && request.route !== undefined)
    const path = healthPaths.find(each => (isMiddleware ? requested === each : requested.endsWith(each)))
    if (path === undefined) return next ? next() : send(404, { error: `the probes are ${healthPaths.join(', ')}` })
    if (!isRead(request)) return send(405, { error: 'a probe takes GET or HEAD' }, { allow: 'GET, HEAD' })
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
