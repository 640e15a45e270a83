/** Typed settings. `settings` loads its implementation on the first call. */

import { loadOnce } from '../../platform/descriptors.ts'
import type { Client } from '../client.ts'
import type { Frozen } from '../values/frozen.ts'
import type { StandardSchema } from '../values/schema.ts'
import type { Settings } from './live-settings.ts'
import type { SettingsOptions } from './open-settings.ts'

export type { SettingsOptions }

/** Cached, because a second import may take real time, during which virtual time would advance. */
export const loadSettings = loadOnce(() => import('./open-settings.ts'))

/** A deep partial of the settings. */
export type Defaults<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? { readonly [K in keyof T]?: Defaults<T[K]> }
    : T

/** The part of a Standard Schema that has the type of its input. */
export interface SchemaInput<Input> {
  readonly '~standard': { readonly vendor: string; readonly types?: { readonly input: Input } | undefined }
}

/**
 * One typed object, merged from defaults, the tree and the environment, always valid and always current. Each source
 * overrides the one before it.
 *
 * `path` holds one JSON object, or a subtree of small znodes (`/config/gateway/tls/port` is `tls.port`), or both.
 * Without a schema, each value must have the type of its default. A change that gives a list items of another type is
 * refused, but settings open with such a list.
 *
 * Rejects with INVALID_DATA if the sources do not fit at the start, and with CONNECTION_LOSS if the tree cannot be read
 * within `timeout`. Rejects with BAD_ARGUMENTS for a misspelt name in `secrets`, and for a variable that is not UTF-8.
 * If an ACL hides `path`, settings behave as `Client.mirror` does.
 *
 * - Objects merge, also those of variables. Numbers, strings, lists and `null` replace.
 * - Without a schema, fields that the defaults lack are left out. `explain()` marks what is left out as `unused`.
 * - `value` is frozen. It has the values of `secrets` too. A secret name inside a list hides the list.
 * - With `secrets`, `explain()` also hides unused values.
 *
 * Variables are read once, and an empty one counts as missing. A name takes the spelling that the schema, the defaults
 * or the tree have, and otherwise camel case. The log warns of variables with the prefix that match no setting.
 *
 * A variable for one key keeps the other values of the schema's default for its section. If the schema would not read
 * one of them back unchanged, the call rejects with INVALID_DATA, and names it. A variable with a whole object replaces
 * that default.
 *
 * A text means the same in a variable and in the tree:
 * - It becomes a number, bigint, boolean, list or object only if the schema refuses the text. So `007` can stay text.
 * - A boolean is `true`, `1`, `yes` or `on`, and `false`, `0`, `no` or `off`, in any case. Lists and objects are JSON.
 * - `false` is false under `z.coerce.boolean()` too, and `z.coerce.number()` makes no 0 of `off` or `null`.
 * - A number that JavaScript would change stays text, also within JSON. A setting that must be a number refuses it.
 * - If the schema takes several types, a variable gets the type of the value that it replaces, or stays text. A znode
 *   with JSON has the type of that JSON.
 *
 * `NAME_FILE` gives a setting the content of a file of up to 1 MiB, without its last line break:
 * - A setting whose own name ends in `File`, such as `logFile`, gets the path instead.
 * - A number, a boolean or an object is read from a file only if `secrets` names it.
 * - The call rejects with BAD_ARGUMENTS if `NAME` is set too, or if the file is empty or cannot be read.
 *
 * Before the client's first session, the call waits for the ensemble with `wait: true`, or if the settings are not
 * valid without it. The CONNECTION_LOSS after `timeout` then names the setting. Under `start()`, settings without data
 * also wait for the join by default, without a limit.
 *
 * `vivarium settings set` stores a text in the type that the instances report for its setting:
 * - `true` and `false` are booleans if the schema accepts one or nothing gives the type. `null` is null if the schema
 *   accepts that and the setting is no string. A text that the schema only coerces or replaces needs `--force`.
 * - Without a schema, a new key below a default `{}` gets the type of the other values there. In an empty object, a
 *   number stays text unless it is given as JSON, as in `limits={"bob":7}`.
 * - A key that no instance knows gets the type of its value in the tree, or stays text.
 * - A key whose type differs between services stays text, unless the fallback of one schema would replace that text.
 * - A key that has a znode of its own is changed there. Concurrent changes of different znodes are each checked without
 *   the other, and one check covers at most 350 KiB.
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
export function settings<T, Input = unknown>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & {
    readonly schema: StandardSchema<T> & SchemaInput<Input>
    readonly defaults?: Defaults<T> | undefined
  },
): Promise<Settings<T, Frozen<T>, Input>>
export function settings<T extends object>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema?: undefined; readonly defaults: T },
): Promise<Settings<T, Frozen<T>, T>>
export async function settings<T>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema?: StandardSchema<T> | undefined; readonly defaults?: unknown },
): Promise<Settings<T>> {
  const { openSettings } = await loadSettings()
  return openSettings(zk, path, options)
}
