/** When an entry of a shared map expires, by the options `ttl` and `expiresAt`. All times are ms since 1970. */
import { onRejection } from '../../platform/async-context.js'
import type { Clock } from '../../platform/clock.js'
import type { Data } from '../calls/transaction-view.js'
import type { ClientInternals } from '../session/client-internals.js'
import { badArguments } from '../values/client-options.js'
import { type Codec, tryDecode } from '../values/codec.js'

export interface ExpiryOptions {
  readonly ttl?: number | undefined
  readonly expiresAt?: ((value: never) => unknown) | undefined
}

export const NEVER = Number.POSITIVE_INFINITY
export const EXPIRY_HINT = 'ttl and expiresAt are options of a whole map: sharedMap(zk, path, { ttl })'
/** In 1973. As seconds, it would be in the year 5138. */
const TIME_MIN = 1e11

export function hasExpiryOption(options: unknown): boolean {
  return typeof options === 'object' && options !== null && ('ttl' in options || 'expiresAt' in options)
}

export class ExpiryRule {
  readonly #path: string
  readonly #ttl: number
  readonly #expiresAt: ExpiryOptions['expiresAt']
  readonly #codec: Codec<unknown>
  readonly #internals: ClientInternals
  readonly #warnings = new Set<string>()

  /** Throws BAD_ARGUMENTS. */
  constructor(path: string, { ttl, expiresAt }: ExpiryOptions, codec: Codec<unknown>, internals: ClientInternals) {
    if (ttl !== undefined && !(Number.isFinite(ttl) && ttl > 0)) {
      const found = typeof ttl === 'number' ? `is ${ttl}` : `has the type ${typeof ttl}`
      throw badArguments(`sharedMap: ttl must be a positive number of milliseconds, and ${found}`, path)
    }
    if (expiresAt !== undefined && typeof expiresAt !== 'function')
      throw badArguments('sharedMap: expiresAt must be a function, such as token => token.until', path)
    this.#path = path
    this.#ttl = ttl ?? NEVER
    this.#expiresAt = expiresAt
    this.#codec = codec
    this.#internals = internals
  }

  /** The wall clock of this instance. The clock of every channel has one. */
  now(): number {
    return (this.#internals.clock as Clock).wall()
  }

  /** @param value undefined for invalid data, which only `ttl` ends */
  timeOf(value: unknown, mtime: number): number {
    return Math.min(mtime + this.#ttl, value === undefined ? NEVER : this.#timeIn(value))
  }

  /** For data that a transaction has read, or is about to write. */
  hasExpired(path: string, data: Data, now = this.now()): boolean {
    if (data === undefined) return false
    const value = this.#expiresAt && tryDecode(this.#codec, data.bytes, path).value
    return this.timeOf(value, data.mtime ?? NEVER) <= now
  }

  warnOnce(message: string, fields: Readonly<Record<string, unknown>>): void {
    if (!this.#warnings.has(message)) this.#internals.warn(message, { path: this.#path, ...fields })
    this.#warnings.add(message)
  }

  #timeIn(value: unknown): number {
    let result: unknown
    try {
      result = this.#expiresAt?.(value as never) ?? NEVER
    } catch (error) {
      // The message of the error may quote the entry.
      return this.#ignore(`it throws ${error instanceof Error ? error.name : typeof error}`)
    }
    const isDate = Object.prototype.toString.call(result) === '[object Date]'
    const time = isDate ? Number(result) : result
    // These two dates are the usual way to delete a cookie. The number 0 often means never.
    if (isDate && (time === 0 || time === 1)) return time
    if (typeof time === 'number') return time >= TIME_MIN ? time : this.#ignore(`it returns ${time}`)
    // The warning reports an async function.
    onRejection(result, () => undefined)
    return this.#ignore(`its result has the type ${typeof result}`)
  }

  #ignore(why: string): number {
    const remedy = 'Return a Date, undefined, or milliseconds since 1970: multiply seconds by 1000'
    this.warnOnce(`expiresAt gives no valid time for an entry, and does not end it. ${remedy}`, { why })
    return NEVER
  }
}
