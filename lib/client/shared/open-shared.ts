/** Opens a shared value or map: validates the options, and joins a mirror and a writer. */
import { ZooKeeperError } from '../../model/errors.js'
import type { Client } from '../client.js'
import { SHARED_NAMES, type SharedMirrorOptions } from '../mirror/mirror.js'
import { type ClientInternals, internalsOf } from '../session/client-internals.js'
import { badArguments, type CallOptions, callNames, checkCallOptions, checkCodec } from '../values/client-options.js'
import { type Codec, json } from '../values/codec.js'
import { checkSchema, type StandardSchema, withSchema } from '../values/schema.js'
import { keyOfName } from './key-names.js'
import { SharedMap } from './shared-map.js'
import { SharedValue } from './shared-value.js'
import { ValueFormat } from './value-format.js'
import { WriteBatches } from './write-batches.js'
import { ZnodeWriter } from './znode-writer.js'

/** Options of `sharedValue` and `sharedMap`. `signal` and `timeout` apply until the data are loaded. */
export interface SharedOptions<Stored = unknown> extends CallOptions {
  /** @default json, whatever the client's codec */
  readonly codec?: Codec<Stored> | undefined
  /** As in `MirrorOptions`. Until the data are loaded, a value is `initial` and a map is empty. */
  readonly wait?: boolean | undefined
}

export interface AllOptions extends SharedOptions {
  readonly schema?: StandardSchema<unknown> | undefined
  readonly initial?: unknown
}

const names = new Set([...callNames, 'schema', 'initial', 'codec', 'wait'])
/** Two objects for one path keep the order of their calls too. */
const batchesByClient = new WeakMap<ClientInternals, WriteBatches>()

export async function openValue(zk: Client<unknown>, path: string, options: AllOptions): Promise<SharedValue<unknown>> {
  const { mirror, writer, format } = await open('sharedValue', zk, path, options, name => name === '')
  return new SharedValue(mirror, writer, format.initial?.value)
}

export async function openMap(zk: Client<unknown>, path: string, options: AllOptions): Promise<SharedMap<unknown>> {
  if (options?.initial !== undefined)
    throw badArguments('sharedMap has no option initial. An update can have a default: (count = 0) => count + 1', path)
  const { mirror, writer } = await open('sharedMap', zk, path, options, name => keyOfName(name) !== undefined)
  return new SharedMap(mirror, writer, internalsOf(zk).warn)
}

async function open(
  call: string,
  zk: Client<unknown>,
  path: string,
  options: AllOptions,
  has: (name: string) => boolean,
) {
  if (typeof zk?.transact !== 'function')
    throw badArguments(`${call} needs a client: await start(), peer.client() or connect()`)
  const internals = internalsOf(zk)
  if (internals.queuedCalls === undefined)
    throw new ZooKeeperError('UNIMPLEMENTED', `${call}: the client is from a copy of vivarium before 0.8. Upgrade it`)
  checkCallOptions(options, names)
  const { schema, initial, codec = json, signal, timeout, wait } = options
  checkCodec(call, codec, path)
  if (schema !== undefined) checkSchema(call, schema)
  const format = new ValueFormat(schema === undefined ? codec : withSchema(codec, schema), path, initial, internals)
  const batches = batchesByClient.get(internals) ?? new WriteBatches(internals, internals.queuedCalls)
  batchesByClient.set(internals, batches)
  const ofMirror: SharedMirrorOptions<unknown> = { codec: format.codec, signal, timeout, wait, [SHARED_NAMES]: has }
  return { mirror: await zk.mirror(path, ofMirror), writer: new ZnodeWriter(zk, format, batches), format }
}
