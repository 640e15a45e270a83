/** The plugin for Fastify. It imports only types from Fastify. */
import type { FastifyInstance, LogLevel, RegisterOptions } from 'fastify'
import { type StartedClient, type StartOptions, start } from '../../index.ts'
import { DEFAULT_DRAIN_MS, TIMER_MS_MAX } from '../../model/timing.ts'
import { pinoLogger } from '../../platform/logger.ts'
import { checkOptions, wholeNumber } from '../../platform/option-checks.ts'
import { startAfresh } from '../../platform/shutdown.ts'
import { closeTogether } from './closing.ts'
import { addRoutes, type FastifyRouteOptions, routeChecks } from './routes.ts'

declare module 'fastify' {
  interface FastifyInstance {
    /** The client of `start()`, added by `fastifyVivarium`. A route also has it as `request.server.zk`. */
    readonly zk: StartedClient
  }
}

/** The options of `fastifyVivarium`: those of `start`, and those of its routes. */
export interface FastifyVivariumOptions extends StartOptions, FastifyRouteOptions {
  /** Calls `app.close()` at SIGTERM and SIGINT, and when the peer fails. The process then ends. @default false */
  readonly stopOnSignal?: boolean | undefined
  /**
   * How long the client waits for the last requests once closing has begun, in ms. With `stopOnSignal`, the process
   * ends after that too. @default 10_000
   */
  readonly closeTimeoutMs?: number | undefined
  /** @default Fastify's logger, or that of `start` if Fastify has none */
  readonly logger?: StartOptions['logger']
  /** Goes before the paths of the plugin's routes, such as `/internal`. @default none */
  readonly prefix?: string
  /** The log level of the plugin's routes. @default 'warn', so that probes and scrapes do not fill the log */
  readonly logLevel?: LogLevel
  /** Fastify's serializers for the log of the plugin's routes. @default those of the application */
  readonly logSerializers?: NonNullable<RegisterOptions['logSerializers']>
}

const checks = { ...routeChecks, closeTimeoutMs: wholeNumber({ min: 0, max: TIMER_MS_MAX }) }

/**
 * Calls `start()` and adds its client as `app.zk`, with routes for probes and, if asked, metrics and the admin page.
 * `app.close()` aborts `app.zk.signal`, lets requests and jobs end, and then closes the session and the peer.
 *
 * Registering it rejects with BAD_OPTIONS, and with the errors of `start`.
 *
 * - To keep metrics and the admin page off the public port, register the plugin in a second application too. Both get
 *   the same client, and the last one that closes stops it.
 * - With `wait: true`, raise Fastify's `pluginTimeout` above the `timeout` of `start()`. Their defaults are 10 s and 30
 *   s.
 * - Fastify answers 503 to a request that arrives during `app.close()`, unless it has `return503OnClosing: false`.
 *
 * @example
 * await app.register(fastifyVivarium, { stopOnSignal: true, metrics: true, admin: { token } })
 * app.get('/motto', async () => (await app.zk.get('/config/motto')).value)
 */
export async function fastifyVivarium(app: FastifyInstance, options: FastifyVivariumOptions): Promise<void> {
  const {
    probes,
    metrics,
    admin,
    prefix = '',
    closeTimeoutMs = DEFAULT_DRAIN_MS,
    logLevel,
    logSerializers,
    ...others
  } = options
  checkOptions('fastifyVivarium', { probes, metrics, admin, closeTimeoutMs }, checks)
  // The logger of an application without logging has no level.
  const logger = others.logger ?? (app.log.level === undefined ? undefined : pinoLogger(app.log))
  const zk = await startAfresh(() => start({ ...others, logger }))
  const release = closeTogether(app, zk, others.stopOnSignal === true, closeTimeoutMs)
  try {
    app.decorate('zk', zk)
    await app.register(async scope => addRoutes(scope, zk, { probes, metrics, admin }), {
      prefix,
      logLevel: logLevel ?? 'warn',
      ...(logSerializers && { logSerializers }),
    })
  } catch (error) {
    // An application that fails to load is rarely closed, and the peer would keep its process alive.
    await Promise.allSettled([release()])
    throw error
  }
}

// As fastify-plugin does: `app.zk` is visible outside the plugin, and other plugins can depend on `vivarium`.
// Fastify refuses the plugin in a version without the hook `preClose`.
Object.assign(fastifyVivarium, {
  [Symbol.for('skip-override')]: true,
  [Symbol.for('fastify.display-name')]: 'vivarium',
  [Symbol.for('plugin-meta')]: { name: 'vivarium', fastify: '>=4.16' },
})
