/** Typed settings. `settings` loads its implementation on the first call. */
import type { Client } from '../client.js'
import type { CallOptions } from '../values/client-options.js'
import type { Codec } from '../values/codec.js'
import type { StandardSchema } from '../values/schema.js'
import type { Variables } from './environment.js'
import type { Settings } from './live-settings.js'

/** `signal` and `timeout` apply until the tree has been read. */
export interface SettingsOptions extends CallOptions {
  /**
   * The environment variables that override the tree: a prefix, or a table of names.
   * With `'GATEWAY'`, `GATEWAY_MAX_RETRIES` is `maxRetries`, and `GATEWAY_TLS__PORT` is `tls.port`.
   *
   * @default none
   * @example { retries: 'GATEWAY_RETRIES', 'tls.port': 'HTTPS_PORT' }
   */
  readonly env?: string | Readonly<Record<string, string>> | undefined
  /** The environment variables. They are read once. @default process.env */
  readonly variables?: Variables | undefined
  /** Settings that `explain()`, errors and warnings never show, with all below them. @example ['password', 'tls.key'] */
  readonly secrets?: readonly string[] | undefined
  /** How the znodes are encoded. @default JSON, or plain text in the znodes below `path` */
  // biome-ignore lint/suspicious/noExplicitAny: the schema checks what it decodes
  readonly codec?: Codec<any> | undefined
  /**
   * With false, the call does not wait for the tree, so a service can start while the ensemble is down. Until the tree
   * is loaded, the settings come from the defaults and the environment, and `state$` emits `loading`.
   * @default true
   */
  readonly wait?: boolean | undefined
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
  const { openSettings } = await import('./open-settings.js')
  return openSettings(zk, path, options)
}
