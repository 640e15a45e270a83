/** Typed settings. `settings` loads its implementation on the first call. */

import type { Client } from '../client.js'
import type { StandardSchema } from '../values/schema.js'
import type { Settings } from './live-settings.js'
import type { SettingsOptions } from './open-settings.js'

export type { SettingsOptions }

let implementation: Promise<typeof import('./open-settings.js')> | undefined

/** Cached, because a second import may take real time, during which virtual time would advance. */
export function loadSettings(): Promise<typeof import('./open-settings.js')> {
  implementation ??= import('./open-settings.js')
  return implementation
}

/** A deep partial of the settings. */
export type Defaults<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? { readonly [K in keyof T]?: Defaults<T[K]> }
    : T

/**
 * One typed object, merged from defaults, the tree and the environment, always valid and always current. Each source
 * overrides the one before it.
 *
 * `path` holds one JSON object, or a subtree of small znodes (`/config/gateway/tls/port` is `tls.port`), or both.
 * Without a schema, each value must have the type of its default.
 *
 * Rejects with INVALID_DATA if the sources do not fit at the start, and with CONNECTION_LOSS if the tree cannot be read
 * within `timeout`.
 *
 * - Objects merge, also those of variables. Numbers, strings, lists and `null` replace.
 * - Without a schema, fields that the defaults lack are left out. `explain()` marks what is left out as `unused`.
 * - `value` is frozen. It has the values of `secrets` too. A secret name inside a list hides the list.
 * - With `secrets`, `explain()` also hides unused values, and the log warns at the start of a name that has no value.
 *
 * @example
 * const gateway = await settings(zk, '/config/gateway', {
 *   schema: z.object({ retries: z.number().int(), password: z.string() }),
 *   defaults: { retries: 2 },
 *   env: 'GATEWAY',
 *   secrets: ['password'],
 * })
 * gateway.value.retries
 */
export function settings<T>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema: StandardSchema<T>; readonly defaults?: Defaults<T> | undefined },
): Promise<Settings<T>>
export function settings<T extends object>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema?: undefined; readonly defaults: T },
): Promise<Settings<T>>
export async function settings<T>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema?: StandardSchema<T> | undefined; readonly defaults?: unknown },
): Promise<Settings<T>> {
  const { openSettings } = await loadSettings()
  return openSettings(zk, path, options)
}
