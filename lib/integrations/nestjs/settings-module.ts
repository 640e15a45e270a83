/** Live settings as a provider, and in `ConfigService` if the application has that. */
import { type DynamicModule, type FactoryProvider, Inject, Module } from '@nestjs/common'
import { ModuleRef } from '@nestjs/core'
import { Client } from '../../client/client-class.ts'
import type { Settings } from '../../client/settings/live-settings.ts'
import { type Defaults, type SettingsOptions, settings } from '../../client/settings/settings.ts'
import { badArguments } from '../../client/values/client-options.ts'
import type { StandardSchema } from '../../client/values/schema.ts'

/** The options of `settings`. They need a schema, defaults, or both. */
export interface RegisteredSettingsOptions<T = unknown> extends SettingsOptions {
  /** Validates the settings. @default each value must have the type of its default */
  readonly schema?: StandardSchema<T> | undefined
  /** The values that neither the tree nor the environment has. @default none */
  readonly defaults?: Defaults<T> | undefined
}

/**
 * The token under which `@nestjs/config` provides the object that `ConfigService` reads. `ConfigService.set` is no
 * alternative, because it also writes each value to `process.env`.
 */
const CONFIGURATION = 'CONFIGURATION_TOKEN'

/**
 * The injection token of registered settings.
 *
 * @example app.get<Settings<Shop>>(getSettingsToken('shop'))
 */
export function getSettingsToken(name: string): string {
  return `VivariumModule.registerSettings('${name}')`
}

/**
 * Injects the `Settings` of `VivariumModule.registerSettings(name, …)`.
 *
 * @example constructor(\@InjectSettings('shop') private readonly shop: Settings<Shop>) {}
 */
export function InjectSettings(name: string): PropertyDecorator & ParameterDecorator {
  return Inject(getSettingsToken(name))
}

class SettingsModule {}
Module({})(SettingsModule)

/** Implements `VivariumModule.registerSettings`. The settings close with the client. */
export function settingsModule<T>(name: string, path: string, options: RegisteredSettingsOptions<T>): DynamicModule {
  if (typeof name !== 'string' || !/^[a-z][\w-]*$/i.test(name))
    throw badArguments("registerSettings: name must be letters, digits, _ and -, beginning with a letter, as in 'shop'")
  const token = getSettingsToken(name)
  const opened: FactoryProvider = {
    provide: token,
    inject: [Client],
    // Each overload of `settings` requires one of the two options, and the call checks that.
    useFactory: (zk: Client<unknown>) => settings(zk, path, options as never),
  }
  const inConfiguration: FactoryProvider = {
    // Nest 10 merges modules that it cannot tell apart.
    provide: Symbol(`${name} of ${String(path)} in ConfigService`),
    inject: [ModuleRef, { token: CONFIGURATION, optional: true }],
    useFactory: (module: ModuleRef, configuration?: object) =>
      configuration && addTo(configuration, name, () => module.get(token)),
  }
  return { module: SettingsModule, global: true, providers: [opened, inConfiguration], exports: [token] }
}

/** @param current returns nothing until the settings have opened */
function addTo(configuration: object, name: string, current: () => Settings<unknown> | null | undefined): void {
  const refuse = (): never => {
    throw badArguments(`ConfigService: '${name}' is the name of live settings, so nothing else can set or register it`)
  }
  if (Object.hasOwn(configuration, name)) refuse()
  const get = (): unknown => {
    const opened = current()
    if (opened) return opened.value
    // Undefined would silently give the caller its fallback.
    throw badArguments(
      `ConfigService: the settings '${name}' are still opening. To read them in a constructor or factory, ` +
        `also inject them: @InjectSettings('${name}') or getSettingsToken('${name}')`,
    )
  }
  Object.defineProperty(configuration, name, { get, set: refuse })
}
