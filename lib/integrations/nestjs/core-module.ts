/**
 * The client and the jobs of an application, in Nest's life cycle. The modules are static, so an application has each
 * once, whether `VivariumModule` imports them, or the testing module, or both.
 * One starts before all modules of the application, and the other after them. Both call lifecycle.ts.
 */
import {
  type FactoryProvider,
  Global,
  Module,
  type OnApplicationBootstrap,
  type OnModuleInit,
  type Type,
} from '@nestjs/common'
import { DiscoveryModule, DiscoveryService } from '@nestjs/core'
import { Client } from '../../client/client-class.ts'
import { start } from '../../peer.ts'
import { throwIfAny } from '../../platform/option-checks.ts'
import { startAfresh } from '../../platform/shutdown.ts'
import { WHY_ALONE } from '../../start/start-options.ts'
import type { StartedClient } from '../../start/started-client.ts'
import { droppedVariables, VALIDATED } from './dropped-variables.ts'
import { findJobs } from './find-jobs.ts'
import { VivariumHealthIndicator } from './health-indicator.ts'
import { Lifecycle, type StopHooks } from './lifecycle.ts'
import { type ResolvedModuleOptions, resolveModuleOptions } from './module-options.ts'

/** The token of the options. Tokens are named after the call that provides them, because errors show them. */
export const OPTIONS = 'VivariumModule.forRoot()'
/** The token of a replacement for `start`. */
export const START = 'VivariumTestingModule.forRoot()'
const RESOLVED = Symbol('vivarium options')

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
  inject: [RESOLVED, DiscoveryService, { token: START, optional: true }],
  useFactory({ start: options }: ResolvedModuleOptions, discovery: DiscoveryService, open = start) {
    const isValidated = discovery.getProviders().some(({ token }) => token === VALIDATED)
    const dropped = open === start && options.env === undefined && isValidated ? droppedVariables() : undefined
    // A member may lack its directory, and `start` may refuse the rest. Neither says why.
    if (dropped !== undefined) options.logger.warn(dropped)
    const withCause = { ...options, [WHY_ALONE]: dropped }
    return startAfresh(() => open(withCause))
  },
}

const lifecycle: FactoryProvider<Lifecycle> = {
  provide: Lifecycle,
  inject: [Client, RESOLVED],
  useFactory: (zk: StartedClient, options: ResolvedModuleOptions) => new Lifecycle(zk, options),
}

const indicator: FactoryProvider<VivariumHealthIndicator> = {
  provide: VivariumHealthIndicator,
  inject: [Client, DiscoveryService],
  useFactory(zk: StartedClient, discovery: DiscoveryService) {
    const names = discovery.getProviders().map(({ name }) => name)
    const hasTerminus10 = names.includes('HealthCheckExecutor') && !names.includes('HealthIndicatorService')
    return new VivariumHealthIndicator(zk, hasTerminus10)
  },
}

/** The hooks of the module that starts first. */
const firstHooks: FactoryProvider<StopHooks> = {
  provide: Symbol('vivarium first hooks'),
  inject: [Lifecycle, DiscoveryService],
  useFactory(lifecycle: Lifecycle, discovery: DiscoveryService) {
    setOrder(discovery, FirstModule, Number.POSITIVE_INFINITY)
    return lifecycle.stopHooks()
  },
}

/** The hooks of the module that starts last. */
const lastHooks: FactoryProvider<OnModuleInit & OnApplicationBootstrap & StopHooks> = {
  provide: Symbol('vivarium last hooks'),
  inject: [Lifecycle, DiscoveryService],
  useFactory(lifecycle: Lifecycle, discovery: DiscoveryService) {
    setOrder(discovery, JobsModule, -1)
    return {
      onModuleInit: () => lifecycle.prepare(() => findJobs(discovery)),
      onApplicationBootstrap: () => lifecycle.start(),
      ...lifecycle.stopHooks(),
    }
  },
}

/** Nest overwrites the priority of a global module, and of those from which one injects. */
class FirstModule {}
Module({ imports: [DiscoveryModule], providers: [firstHooks] })(FirstModule)

class JobsModule {}
Module({ imports: [DiscoveryModule], providers: [lastHooks] })(JobsModule)

export class CoreModule {}
Global()(CoreModule)
Module({
  imports: [DiscoveryModule, FirstModule, JobsModule],
  providers: [options, client, indicator, lifecycle],
  exports: [RESOLVED, Lifecycle, Client, VivariumHealthIndicator],
})(CoreModule)

/**
 * Nest starts the modules by falling `hooksPriority`, which versions up to 12.7 lack, and then by falling distance from
 * the root module. It has no option for this order.
 * Without a place of their own, the jobs would still run while a service closes its database.
 */
function setOrder(discovery: DiscoveryService, module: Type, rank: number): void {
  const { host } = discovery.getProviders().find(({ token }) => token === module)!
  Object.assign(host!, { distance: rank, hooksPriority: rank })
}

/** Nest would inject one of the two, and ignore the other. */
function refuseDuplicates(discovery: DiscoveryService): void {
  const tokens = discovery.getProviders().map(({ token }) => token)
  const own = tokens.filter(token => typeof token === 'string' && /^Vivarium(Testing)?Module\./.test(token))
  const twice = new Set(own.filter((token, index) => own.indexOf(token) !== index))
  const errors = [...twice].map(token => `${String(token)} is imported twice. It is global, so import it once`)
  throwIfAny('', errors)
}
