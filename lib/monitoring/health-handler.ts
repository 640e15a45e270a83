/**
 * Answers /livez, /readyz, /startupz and /stopz for node:http, express and fastify. It imports none of them.
 *
 * - It reads the method and the path of a request, and nothing else. No answer quotes the request.
 * - It has no subscription, so there is nothing to close.
 * - It does not block on the thread of a peer: it answers when that has reported.
 */
import { WAITS_FOR } from '../host/peer-class.ts'
import { type Reports, reportsOf } from '../host/status/peer-inspection.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { failure, type Health, type HealthCause, healthOf, unknownHealth } from '../model/health-causes.ts'
import { checkOptions, trueOrFalse, withInherited } from '../platform/option-checks.ts'
import { forLater, type HttpResponse, isRead, isSent, respond } from './http-adapter.ts'
import { Readiness, type ReadinessOptions, readinessChecks } from './readiness.ts'

/** The paths that `healthHandler` answers. */
export const healthPaths = Object.freeze(['/livez', '/readyz', '/startupz', '/stopz'] as const)
type HealthPath = (typeof healthPaths)[number]

interface Probed {
  readonly health: Health
  /** `Peer.open` has resolved. */
  readonly isOpen: boolean
}

/** The source at one request. */
interface Followed {
  /** Throws what a function of the application has thrown. */
  probed(): Probed
  readonly reports?: Reports | undefined
}

const OPENING: Health = unknownHealth('not-running', 'the peer is opening')

/**
 * `ok` is the verdict of this probe. The reasons are all of the peer's, including those that the probe ignores.
 * - Liveness fails only if a restart helps. A restart does not restore a majority, and it destroys data in memory.
 * - Start-up does not wait for a majority either, since an orchestrator restarts what starts too slowly.
 */
export function probe(path: Exclude<HealthPath, '/readyz'>, { health, isOpen }: Probed): Health {
  switch (path) {
    case '/livez':
      return { ...health, ok: !hasFailed(health) }
    case '/startupz':
      return { ...health, ok: isOpen && !hasFailed(health) }
    case '/stopz':
      return { ...health, ok: health.safeToStop === true }
  }
}

/** The code alone is ambiguous: a peer with a damaged disk has either failed or waits for its repair. */
function hasFailed({ causes: [first] }: Health): boolean {
  return first !== undefined && (first.code === 'thread-silent' || first.failed === true)
}

/** Anything that reports its health, such as a peer. */
export interface HasHealth {
  health(): Health
}

/** The client of `start()`, a peer, the promise of `Peer.open`, or a function that returns the peer once it is open. */
export type HealthSource = HasHealth | PromiseLike<HasHealth> | (() => HasHealth | undefined)

/** Options of `healthHandler`. */
export interface HealthHandlerOptions extends ReadinessOptions {
  /** False answers only `ok`, for a public port: the reasons name addresses and certificates. @default true */
  readonly details?: boolean | undefined
}

/** The part of an HTTP request that `healthHandler` reads. */
export interface HealthRequest {
  readonly method?: string | undefined
  readonly url?: string | undefined
}

/** A listener of node:http, a middleware or route of express, and an `onRequest` hook or route of fastify. */
export type HealthHandler = (request: HealthRequest, response: HttpResponse, next?: () => void) => void

const JSON_TYPE = 'application/json; charset=utf-8'
const checks = { ...readinessChecks, details: trueOrFalse }

/**
 * Probes for Kubernetes and load balancers. Each answers 200 or 503, with `peer.health()` as JSON.
 * - `/livez`: the peer has not failed. It does not depend on the other members.
 * - `/readyz`: the peer serves, with a quorum. With `stayReadyWithoutQuorum`, it has done so and is still sound.
 * - `/startupz`: `start()` or `Peer.open` has resolved, and the peer has not failed.
 * - `/stopz`: this member can stop now without costing the quorum.
 *
 * As a middleware it answers these four paths, and passes on all others. As a server or a route it matches the end of
 * the path, and answers 404 to others. Methods other than GET and HEAD get 405.
 *
 * - Fastify without the plugin takes `app.addHook('onRequest', probes)`, or a route for each of `healthPaths`.
 * - Probes answer in the application's thread, so they fail while it is blocked. Beside a peer's thread they wait up to
 *   5 s for its report, and in a Fastify route of your own they bypass `onSend` hooks.
 * - `readyWhenSafeToStop` waits at most `syncLimitTicks` × `tickMs`, by default 10 s. A standby with autopilot adds
 *   `replaceAfterMs` and `promoteAfterMs`, which makes 72 s.
 *
 * @example createServer(healthHandler(await start())).listen(8080)
 * @example app.use(healthHandler(Peer.open(options))) // express; says why the peer has not joined yet
 * @example app.addHook('onRequest', healthHandler(peer)) // fastify
 * @throws BAD_OPTIONS
 */
export function healthHandler(source: HealthSource, options: HealthHandlerOptions = {}): HealthHandler {
  checkOptions('healthHandler', withInherited(options, checks), checks)
  const { details = true, ready, readyWhenSafeToStop, stayReadyWithoutQuorum } = options
  const conditions = { ready, readyWhenSafeToStop, stayReadyWithoutQuorum }
  const [current, readiness] = [follow(source), new Readiness()]
  const answer = (path: HealthPath, { probed }: Followed): Health => {
    try {
      return path === '/readyz' ? readiness.of(probed().health, conditions) : probe(path, probed())
    } catch (error) {
      // An application function threw. A probe must not crash the process.
      return { ...failedWith(error), safeToStop: false }
    }
  }
  return (request, response, next) => {
    const [requested = ''] = (request.url ?? '').split('?', 1)
    // express also passes `next` to a route.
    const isMiddleware = next !== undefined && !('route' in request && request.route !== undefined)
    const path = healthPaths.find(each => (isMiddleware ? requested === each : requested.endsWith(each)))
    if (path === undefined)
      return next ? next() : send(response, 404, { error: `the probes are ${healthPaths.join(', ')}` })
    if (!isRead(request)) return send(response, 405, { error: 'a probe takes GET or HEAD' }, { allow: 'GET, HEAD' })
    const followed = current()
    const sendAnswer = (to: HttpResponse): void => {
      const health = answer(path, followed)
      send(to, health.ok ? 200 : 503, details ? health : { ok: health.ok })
    }
    const { reports } = followed
    if (reports === undefined) return sendAnswer(response)
    const later = forLater(response)
    // A timeout of the application may answer meanwhile. Frameworks such as Koa wait for the promise.
    return reports.refresh().then(() => (isSent(later) ? undefined : reports.recent(() => sendAnswer(later))))
  }
}

function send(response: HttpResponse, status: number, body: object, more = {}): void {
  respond(response, status, { 'content-type': JSON_TYPE, ...more }, JSON.stringify(body))
}

function follow(source: HealthSource): () => Followed {
  let peer: HasHealth | undefined
  let failed: Health | undefined
  if (hasMethod<HasHealth>(source, 'health')) peer = source
  else if (hasMethod<PromiseLike<HasHealth>>(source, 'then'))
    source.then(
      opened => (peer = opened),
      (error: unknown) => (failed = failedWith(error)),
    )
  else if (typeof source !== 'function')
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      'healthHandler takes a peer, a promise of one, or a function that returns one',
    )
  return () => {
    try {
      const open = typeof source === 'function' ? source() : peer
      const probed = () => ({ health: open?.health() ?? failed ?? whileOpening(source), isOpen: open !== undefined })
      return { probed, reports: reportsOf(open) }
    } catch (error) {
      return {
        probed() {
          throw error
        },
      }
    }
  }
}

/** A peer that waits to join has no part in a quorum, so it is safe to stop. */
function whileOpening(opening: object): Health {
  const cause = (opening as { readonly [WAITS_FOR]?: HealthCause })[WAITS_FOR]
  return cause === undefined ? OPENING : healthOf([cause])
}

function failedWith(error: unknown): Health {
  return healthOf([failure(error instanceof ZooKeeperError ? error : { code: 'INTERNAL', message: String(error) })])
}

function hasMethod<Type>(value: unknown, name: keyof Type): value is Type {
  return typeof (value as Type | undefined)?.[name] === 'function'
}
