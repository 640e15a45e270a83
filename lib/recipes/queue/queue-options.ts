/** The options of a `Queue`, their checks, and the codecs and the back-off that follow from them. */
import { callbackLog } from '../../client/session/callback.ts'
import { codecOf, internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { type Codec, decodeValue, invalidData, json, raw } from '../../client/values/codec.ts'
import {
  checkSchema,
  type StandardSchema,
  validate,
  withoutSchema,
  withoutUpdates,
  withSchema,
} from '../../client/values/schema.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isBytes } from '../../model/is-bytes.ts'
import { onRejection } from '../../platform/async-context.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { backOff } from '../../platform/waits.ts'
import type { RecipeOptions } from '../lease/recipe-options.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { DeliveryLimit } from './delivery-record.ts'

/** A Standard Schema of zod, valibot or arktype, with the types of its output and of its input. */
export type ItemSchema<Output, Input = unknown> = StandardSchema<Output> & {
  readonly '~standard': { readonly types?: { readonly input: Input } | undefined }
}

/** Options of a `Queue`. */
export interface QueueOptions<T = never, Input = unknown> extends RecipeOptions {
  /**
   * Checks each item, on top of the client's codec, or of `json` if that is `raw`. `put` takes the schema's input, and
   * rejects an invalid one with INVALID_DATA. Takers get its output, also for an item without data, which it sees as
   * `undefined`. It does not apply to the steps of `done`.
   *
   * @example new Queue(zk, '/queues/mails', { schema: z.object({ to: z.email() }) })
   * @default none
   */
  readonly schema?: ItemSchema<T, Input> | undefined
  /**
   * After this many failures, an item becomes a dead letter. At least 1. Graceful stops and `postpone` do not count.
   * Crashes have their own limit of 10 in a row. It excludes `deliveriesMax`. @default 10
   */
  readonly attempts?: number | undefined
  /**
   * How long a failed item waits, in ms. A function gets the number of the failure, from 1. If it throws or returns no
   * such time, that is logged, and the default applies.
   *
   * @example { attempts: 30, backoff: failures => Math.min(1000 * 2 ** failures, 3_600_000) }
   * @default 1 s, doubling up to a minute
   */
  readonly backoff?: number | ((failures: number) => number) | undefined
  /**
   * After this many deliveries without `done()`, an item becomes a dead letter. At least 1. Stops and crashes count
   * too, and only `postpone` does not. With 1, a crash makes each running item a dead letter.
   * @default none: see `attempts`
   */
  readonly deliveriesMax?: number | undefined
  /**
   * The most items in the queue, dead letters included, from 1 to 40,000. ZooKeeper's own clients cannot list more.
   * `put` rejects with QUEUE_FULL at the limit, also if many processes put at once. @default 10_000
   */
  readonly sizeMax?: number | undefined
}

export interface QueueRules extends DeliveryLimit {
  readonly sizeMax: number
  readonly itemCodec: Codec<unknown>
  /** The value that a taker gets. Throws CODEC_ERROR and INVALID_DATA. */
  readonly decodeItem: (data: Uint8Array | undefined, path: string) => unknown
  /** For the steps of `done`. */
  readonly resultCodec: Codec<unknown>
  /** In ms. */
  readonly backoff: (failures: number) => number
}

export const QUEUE_OPTIONS = ['schema', 'attempts', 'backoff', 'deliveriesMax', 'sizeMax']

const SIZE_MAX = 40_000
const DELIVERIES_MAX = 10
const DELAY_MS_MAX = 10 * 365 * 24 * 3_600_000
const FIRST_RETRY_MS = 1000
const LONGEST_RETRY_MS = 60_000

/** The results of a raw client whose items are JSON. */
const bytesOrJson: Codec<unknown> = { ...json, encode: value => (isBytes(value) ? raw : json).encode(value as never) }

/** Throws BAD_ARGUMENTS. */
export function rulesOf(zk: AnyClient, path: string, options: QueueOptions<unknown>): QueueRules {
  const { schema, attempts, deliveriesMax = DELIVERIES_MAX, sizeMax = 10_000 } = options
  const countsAll = options.deliveriesMax !== undefined
  for (const [name, limit] of Object.entries({ deliveriesMax, attempts }))
    if (limit !== undefined && (!Number.isInteger(limit) || limit < 1))
      throw badArguments(`Queue: ${name} must be a whole number from 1`, path)
  if (attempts !== undefined && countsAll)
    throw badArguments('Queue: attempts counts failures, and deliveriesMax counts crashes too. Set only one', path)
  if (!isWhole(sizeMax, 1, SIZE_MAX))
    throw badArguments(`Queue: sizeMax must be a whole number from 1 to ${SIZE_MAX}`, path)
  const backoff = backoffOf(zk, path, options.backoff)
  return { attempts, deliveriesMax, countsAll, sizeMax, backoff, ...codecsOf(codecOf(zk), path, schema) }
}

function codecsOf(
  ofClient: Codec<unknown>,
  path: string,
  schema: StandardSchema<unknown> | undefined,
): Pick<QueueRules, 'itemCodec' | 'decodeItem' | 'resultCodec'> {
  const resultCodec = withoutSchema(ofClient)
  if (schema === undefined) {
    const decodeItem: QueueRules['decodeItem'] = (data, at) => decodeValue(ofClient, data ?? null, at)
    return { itemCodec: withoutUpdates(ofClient), decodeItem, resultCodec }
  }
  try {
    checkSchema('Queue', schema)
  } catch (error) {
    throw error instanceof ZooKeeperError ? badArguments(error.reason, path) : error
  }
  // The client may come from another copy of this package, so the name tells its codec.
  const isRaw = ofClient === resultCodec && ofClient.name === raw.name
  const stored = isRaw ? json : ofClient
  return {
    itemCodec: withoutUpdates(withSchema(stored, schema)),
    decodeItem: checkedDecoder(stored, schema),
    resultCodec: isRaw ? bytesOrJson : resultCodec,
  }
}

/** `withSchema` lets `undefined` pass, but a handler relies on the schema's type. */
function checkedDecoder(stored: Codec<unknown>, schema: StandardSchema<unknown>): QueueRules['decodeItem'] {
  const outputOf = (input: unknown): unknown => {
    const result = validate(schema, input)
    if (result.issues !== undefined) throw invalidData(result.issues)
    return result.value
  }
  const ofData = { ...stored, decode: (bytes: Uint8Array) => outputOf(stored.decode(bytes)) }
  const ofNothing = { ...stored, decode: () => outputOf(undefined) }
  return (data, path) => decodeValue(data === undefined ? ofNothing : ofData, data ?? new Uint8Array(), path)
}

function backoffOf(zk: AnyClient, path: string, option: QueueOptions['backoff']): QueueRules['backoff'] {
  const usual = (failures: number) => backOff(failures - 1, FIRST_RETRY_MS, LONGEST_RETRY_MS)
  if (option === undefined) return usual
  if (typeof option !== 'function') {
    if (typeof option !== 'number')
      throw badArguments(
        'Queue: backoff must be a number of ms, or a function such as failures => failures * 1000',
        path,
      )
    checkDelay('Queue', option, 'backoff')
    return () => option
  }
  return failures => {
    try {
      const ms = option(failures)
      // A promise is logged as an invalid result.
      onRejection(ms, () => undefined)
      checkDelay('Queue', ms, 'the result of backoff')
      return ms
    } catch (error) {
      callbackLog(internalsOf(zk)).failed({ what: 'the backoff of a queue', path }, error)
      return usual(failures)
    }
  }
}

/** Throws BAD_ARGUMENTS unless the delay is from 0 ms to ten years. */
export function checkDelay(call: string, delay: unknown, name = 'delay'): void {
  if (typeof delay === 'number' && delay >= 0 && delay <= DELAY_MS_MAX) return
  throw badArguments(`${call}: ${name} must be from 0 to ${DELAY_MS_MAX} ms`)
}
