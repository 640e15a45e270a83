/** Mounts the handlers of `vivarium/http` as routes of Fastify. */
import type { FastifyInstance, FastifySchema } from 'fastify'
import { adminHandler } from '../../monitoring/admin/admin-handler.ts'
import type { AdminOptions } from '../../monitoring/admin/source.ts'
import { type HealthHandlerOptions, healthHandler, healthPaths } from '../../monitoring/health-handler.ts'
import { type MetricsHandlerOptions, metricsHandler } from '../../monitoring/metrics-handler.ts'
import { type Check, type Checks, isRecord } from '../../platform/option-checks.ts'
import type { StartedClient } from '../../start/started-client.ts'

/** The routes that `fastifyVivarium` adds. */
export interface FastifyRouteOptions {
  /**
   * `/livez`, `/readyz`, `/startupz` and `/stopz`, with the options of `healthHandler`. Here `details` is false by
   * default, because the reasons name addresses. @default true
   */
  readonly probes?: boolean | HealthHandlerOptions | undefined
  /** Prometheus text at `path`, by default `/metrics`. The route checks no credentials. @default false */
  readonly metrics?: boolean | (MetricsHandlerOptions & { readonly path?: string | undefined }) | undefined
  /** The admin page at `path`, by default `/admin`, with the options of `adminHandler`. @default false */
  readonly admin?: false | (AdminOptions & { readonly token: string; readonly path?: string | undefined }) | undefined
}

const aRoute: Check = value => {
  if (typeof value === 'boolean') return undefined
  if (!isRecord(value)) return 'must be true, false or an object'
  const { path } = value
  const isPath = path === undefined || (typeof path === 'string' && /^\/[\w./~-]*[\w~-]$/.test(path))
  return isPath ? undefined : 'must have a path such as /internal/name, without a slash at its end'
}

/** The handlers check their own options. */
export const routeChecks: Checks<FastifyRouteOptions> = {
  probes: aRoute,
  metrics: aRoute,
  admin: value => {
    const { token } = isRecord(value) ? value : { token: undefined }
    return value === false || token !== undefined ? aRoute(value) : 'must be false, or an object with a token'
  },
}

/** `@fastify/swagger` and `@fastify/rate-limit` leave the routes out. */
const ROUTE = { schema: { hide: true } as FastifySchema, config: { rateLimit: false } } as const

/** @param app a scope of its own, because its body parsers are replaced */
export function addRoutes(app: FastifyInstance, zk: StartedClient, options: FastifyRouteOptions): void {
  const { probes = true, metrics = false, admin = false } = options
  if (probes !== false) {
    const given = probes === true ? {} : probes
    const probe = healthHandler(zk, { ...given, details: given.details ?? false })
    // The router may have ignored the case of the URL, or a slash at its end.
    for (const url of healthPaths)
      app.get(url, ROUTE, ({ method }, reply) => {
        // Given the reply itself, a probe that waits for the peer's thread would bypass the hooks.
        probe({ method, url }, { raw: reply.raw, code: status => reply.code(status) })
        return reply
      })
  }
  if (metrics !== false) {
    const { path = '/metrics', ...others } = metrics === true ? {} : metrics
    app.get(path, ROUTE, metricsHandler(zk, others))
  }
  if (admin !== false) {
    const { path = '/admin', ...others } = admin
    const page = adminHandler(zk, others)
    // The page reads a body by itself, after the token and up to its own limit.
    app.removeAllContentTypeParsers()
    app.addContentTypeParser('*', (_request, _body, done) => done(null))
    for (const url of [path, `${path}/*`]) app.route({ ...ROUTE, url, method: ['GET', 'POST'], handler: page })
    // `onClose` runs after the last request, and a live stream does not end by itself.
    app.addHook('preClose', () => page.close())
  }
}
