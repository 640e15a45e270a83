/** Opens typed settings: validates the options and connects the sources. */
import type { Client } from '../client.js'
import { portsOf } from '../session/client-internals.js'
import { badArguments, callNames, checkCallOptions, isCodec } from '../values/client-options.js'
import { checkSchema, type StandardSchema } from '../values/schema.js'
import { checkEnvironment, putEnvironment } from './environment.js'
import { schemaLike } from './fitting.js'
import { Settings } from './live-settings.js'
import { copyOf, isPlainObject } from './plain-object.js'
import { Secrets } from './secrets.js'
import type { SettingsOptions } from './settings.js'
import { contentBy, jsonOrText } from './tree-source.js'

const names = new Set([...callNames, 'schema', 'defaults', 'env', 'variables', 'secrets', 'codec', 'wait'])

export async function openSettings<T>(
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  zk: Client<any>,
  path: string,
  options: SettingsOptions & { readonly schema?: StandardSchema<T> | undefined; readonly defaults?: unknown },
): Promise<Settings<T>> {
  const ports = portsOf(zk)
  checkCallOptions(options, names)
  const { schema, defaults, env, variables = process.env, secrets = [], codec, signal, timeout, wait } = options
  if (schema === undefined && defaults === undefined) throw badArguments('settings: needs a schema, defaults, or both')
  if (schema !== undefined) checkSchema('settings', schema)
  if (defaults !== undefined && !isPlainObject(defaults)) throw badArguments('settings: defaults must be an object')
  if (!Array.isArray(secrets) || secrets.some(name => typeof name !== 'string'))
    throw badArguments("settings: secrets must be a list of names, such as 'tls.key'")
  if (codec !== undefined && !isCodec(codec))
    throw badArguments('settings: a codec must have a name, encode and decode')
  checkEnvironment(env)
  const own = copyOf(defaults)
  const read = { ...variables }
  const mirror = await zk.mirror(path, {
    codec: codec === undefined ? jsonOrText : contentBy(codec),
    signal,
    timeout,
    wait,
  })
  try {
    return new Settings<T>({
      path,
      schema: schema ?? (schemaLike(own) as StandardSchema<T>),
      secrets: new Secrets(secrets),
      mirror,
      ports,
      putDefaults: given => given.put([], own, { from: 'default' }),
      putEnvironment: given => {
        if (env !== undefined) putEnvironment(given, env, read)
      },
    })
  } catch (error) {
    await mirror.close()
    throw error
  }
}
