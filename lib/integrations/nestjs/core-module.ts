/**
 * The client and the jobs of an application, in Nest's life cycle. The modules are static, so an application has each
 * once, whether `VivariumModule` imports them, or the testing module, or both.
 * - The jobs start after every `onApplicationBootstrap` of the application, and end before every `onModuleDestroy`.
 * - The client closes after every `onApplicationShutdown`, and so after the HTTP server.
 * - Applications in one process share the client, as during a hot reload. The last one closes it.
 */
import {
  type FactoryProvider,
  Global,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
  type OnModuleInit,
  type Type,
} from '@nestjs/common'
import { DiscoveryModule, DiscoveryService } from '@nestjs/core'
import { Client } from '../../client/client-class.js'
import { start } from '../../peer.js'
import { guardLogger } from '../../platform/logger.js'
import { throwIfAny } from '../../platform/option-checks.js'
import { SHUTDOWN } from '../../platform/shutdown.js'
import type { StartedClient } from '../../start/started-client.js'
import { findJobs } from './find-jobs.js'
import { VivariumHealthIndicator } from './health-indicator.js'
import { JobRunner } from './job-runner.js'
import { type ResolvedModuleOptions, resolveModuleOptions } from './module-options.js'

/** The token of the options. Tokens are named after the call that provides them, because errors show them. */
export const OPTIONS = 'VivariumModule.forRoot()'
/** The token of a replacement for `start`. */
export const START = 'VivariumTestingModule.forRoot()'
const RESOLVED = Symbol('vivarium options')
const CLIENT_HOOKS = Symbol('vivarium client hooks')

/** The applications that use a client. The key is the same for all its codecs. */
const applications = new WeakMap<object, Set<DiscoveryService>>()

const options: FactoryProvider<ResolvedModuleOptions> = {
  provide: RESOLVED,
  inject: [DiscoveryService, { token: OPTIONS, optional: true }],
  useFactory(discovery: DiscoveryService, given) {
    refuseDuplicates(discovery)
    return resolveModuleOptions(given)
  },
}

const client: FactoryProvider<StartedClient> = {
  provide: Client,
  inject: [RESOLVED, { token: START, optional: true }],
  useFactory: (options: ResolvedModuleOptions, open = start) => open(options.start),
}

const indicator: FactoryProvider<VivariumHealthIndicator> = {
  provide: VivariumHealthIndicator,
  inject: [Client],
  useFactory: (zk: StartedClient) => new VivariumHealthIndicator(zk),
}

const clientHooks: FactoryProvider<OnApplicationShutdown> = {
  provide: CLIENT_HOOKS,
  inject: [Client, DiscoveryService],
  useFactory(zk: StartedClient, discovery: DiscoveryService) {
    setDistance(discovery, CoreModule, Number.POSITIVE_INFINITY)
    const shared: object = Reflect.get(zk, SHUTDOWN)
    const open = applications.get(shared) ?? new Set()
    applications.set(shared, open.add(discovery))
    return {
      async onApplicationShutdown() {
        if (open.delete(discovery) && open.size === 0) await zk.close()
      },
    }
  },
}

const jobHooks: FactoryProvider<OnModuleInit & OnApplicationBootstrap & OnModuleDestroy> = {
  provide: Symbol('vivarium job hooks'),
  inject: [Client, DiscoveryService, RESOLVED, CLIENT_HOOKS],
  useFactory(
    zk: StartedClient,
    discovery: DiscoveryService,
    options: ResolvedModuleOptions,
    own: OnApplicationShutdown,
  ) {
    setDistance(discovery, JobsModule, -1)
    const logger = guardLogger(options.start.logger, {}, () => undefined)
    const runner = new JobRunner(zk, logger)
    return {
      async onModuleInit() {
        try {
          await runner.prepare(findJobs(discovery))
        } catch (error) {
          // Nest 11 calls no shutdown hook after a failed boot, and the peer would keep the process alive.
          await own.onApplicationShutdown()
          throw error
        }
      },
      onApplicationBootstrap: () => options.jobs && runner.start(),
      onModuleDestroy: () => runner.stop(options.jobStopTimeoutMs),
    }
  },
}

class JobsModule {}
Module({ imports: [DiscoveryModule], providers: [jobHooks] })(JobsModule)

export class CoreModule {}
Global()(CoreModule)
Module({
  imports: [DiscoveryModule, JobsModule],
  providers: [options, client, indicator, clientHooks],
  exports: [RESOLVED, CLIENT_HOOKS, Client, VivariumHealthIndicator],
})(CoreModule)

/**
 * Nest starts the modules by falling distance from the root module, and stops them in reverse. It has no option for
 * this order. Without a distance of their own, the jobs would still run while a service closes its database.
 */
function setDistance(discovery: DiscoveryService, module: Type, distance: number): void {
  discovery.getProviders().find(({ token }) => token === module)!.host!.distance = distance
}

/** Nest would inject one of the two, and ignore the other. */
function refuseDuplicates(discovery: DiscoveryService): void {
  const tokens = discovery.getProviders().map(({ token }) => token)
  const own = tokens.filter(token => typeof token === 'string' && /^Vivarium(Testing)?Module\./.test(token))
  const twice = new Set(own.filter((token, index) => own.indexOf(token) !== index))
  const errors = [...twice].map(token => `${String(token)} is imported twice. It is global, so import it once`)
  throwIfAny('', errors)
}
