/** The module that an application imports. It provides the options; core-module.ts acts on them. */
import * as nest from '@nestjs/common'
import { type DynamicModule, Module } from '@nestjs/common'
import { ZooKeeperError } from '../../model/errors.ts'
import { CoreModule, OPTIONS } from './core-module.ts'
import type { VivariumModuleAsyncOptions, VivariumModuleOptions } from './module-options.ts'
import { type RegisteredSettingsOptions, settingsModule } from './settings-module.ts'

// A named import would fail in an older Nest, with an error that does not say why.
if (nest.ConfigurableModuleBuilder === undefined)
  throw new ZooKeeperError('BAD_OPTIONS', 'vivarium/nestjs cannot run on Nest 8 or older. Upgrade to Nest 11 or later')

const { ConfigurableModuleClass } = new nest.ConfigurableModuleBuilder<VivariumModuleOptions>({
  optionsInjectionToken: OPTIONS,
})
  .setFactoryMethodName('createVivariumOptions')
  .build()

/**
 * Calls `start()` at boot, and runs the methods with `@FleetCron`, `@OnLeader` and `@QueueWorker`. Every module can
 * inject `Client` and `VivariumHealthIndicator`.
 *
 * At `app.close()`, `zk.signal` aborts and the jobs end. Then HTTP drains, and the session and the peer close.
 *
 * Applications in one process share the client, also during a hot reload, and the last one that closes stops it. The
 * module warns of variables that `ConfigModule` has dropped, if it finds them in a file of a usual name.
 *
 * @example
 * \@Module({ imports: [VivariumModule.forRoot()] })
 * export class AppModule {}
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class VivariumModule {
  /**
   * Import it once. The boot fails with BAD_OPTIONS, and with the other errors of `start`.
   *
   * @example VivariumModule.forRoot({ peer: { thread: true } })
   */
  static forRoot(options: VivariumModuleOptions = {}): DynamicModule {
    return rootModule({ providers: [{ provide: OPTIONS, useValue: options }] })
  }

  /**
   * Like `forRoot`, with options from other providers.
   *
   * @example
   * VivariumModule.forRootAsync({
   *   inject: [ConfigService],
   *   useFactory: (config: ConfigService) => ({ jobs: config.get('ROLE') === 'worker' }),
   * })
   */
  static forRootAsync(options: VivariumModuleAsyncOptions): DynamicModule {
    return rootModule(ConfigurableModuleClass.registerAsync(options))
  }

  /**
   * Opens `settings(zk, path, options)` at boot. Every module can inject them with `@InjectSettings(name)`, and
   * `ConfigService` has their current values under `name`. The boot fails with the errors of `settings`.
   *
   * `ConfigService` cannot set these values, and its `changes$` does not report them: subscribe to `value$`. A factory
   * that reads them from `ConfigService` must have `getSettingsToken(name)` in `inject`, or the read throws.
   *
   * @example VivariumModule.registerSettings('shop', '/config/shop', { defaults: { newCheckout: false } })
   * @param name letters, digits, `_` and `-`, beginning with a letter
   * @throws BAD_ARGUMENTS for another name
   */
  static registerSettings<T>(name: string, path: string, options: RegisteredSettingsOptions<T>): DynamicModule {
    return settingsModule(name, path, options)
  }
}
Module({})(VivariumModule)

function rootModule({ imports = [], providers = [] }: Omit<DynamicModule, 'module'>): DynamicModule {
  return { module: VivariumModule, global: true, imports: [...imports, CoreModule], providers, exports: [OPTIONS] }
}
