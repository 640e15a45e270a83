/** The options and keys of `Settings.change` and `reset`. */
import type { CallOptions } from '../values/client-options.ts'

/** Options of `Settings.reset`. */
export interface ResetOptions extends CallOptions {
  /**
   * The `revision` of the settings that the caller has seen, from any instance. If a znode of the keys is changed, new
   * or deleted since, the call rejects with BAD_VERSION. Keys that share a znode conflict with each other.
   *
   * @default none
   * @example await gateway.change(form.values, { revision: form.revision })
   */
  readonly revision?: string | undefined
  /**
   * Writes although some instances do not answer within a second, as a kill switch needs it. A refusal and an unknown
   * key still stop the change. If an instance lacks the value a second after the write, NOT_CONFIRMED names it.
   *
   * @default false
   * @example await gateway.change({ maintenance: true }, { skipUnanswered: true })
   */
  readonly skipUnanswered?: boolean | undefined
}

/** Options of `Settings.change`. */
export interface ChangeOptions<Key extends string = string> extends ResetOptions {
  /**
   * The keys whose objects replace the stored ones, and the schema's defaults for them. The option `defaults` of the
   * settings and their variables still merge with the new object.
   *
   * @default none
   * @example await config.change({ storage: { kind: 'disk', folder: '/srv' } }, { replace: 'storage' })
   */
  readonly replace?: Key | readonly Key[] | undefined
}

/**
 * The keys of a schema's input, with dots between their names. Below eight levels, any name fits.
 *
 * @example const key: SettingsKey<{ tls: { port: number } }> = 'tls.port'
 */
export type SettingsKey<Input, Depth extends readonly unknown[] = []> = unknown extends Input
  ? string
  : Depth['length'] extends 8
    ? string
    : Input extends readonly unknown[] | Date | URL | RegExp | ReadonlySet<unknown> | ReadonlyMap<unknown, unknown>
      ? never
      : Input extends object
        ? [keyof Input] extends [never]
          ? string
          : {
              [Name in keyof Input & (string | number)]-?: `${Name}` extends `${infer Head}.${string}`
                ? `${Head}\\.${string}`
                : `${Name}` | `${Name}.${SettingsKey<Input[Name], [...Depth, Name]>}`
            }[keyof Input & (string | number)]
        : never

/** What `Settings.reset` takes: one key or several. A key of the type `string` is checked only when the call runs. */
export type SettingsKeys<Input, Key extends string> = string extends Key
  ? Key | readonly Key[]
  : SettingsKey<Input> | readonly SettingsKey<Input>[]
