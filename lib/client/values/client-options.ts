/**
 * The options of a client and of its calls, and their checks.
 * All errors in a client's options are reported in one BAD_OPTIONS. An error in a call's options is BAD_ARGUMENTS.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import { isAcl, isIdentities, isInt32 } from '../../model/messages/request-check.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import type { Acl, Identities } from '../../model/tree/acl.ts'
import { validatePath } from '../../model/tree/path.ts'
import {
  abortSignal,
  type Checks,
  isObject,
  must,
  oneOf,
  optionErrors,
  shortLine,
  throwIfAny,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import { type Codec, raw } from './codec.ts'

/** Options of `peer.client`. */
export interface ClientOptions<T = Uint8Array> {
  /** How values become bytes. @default raw (Uint8Array) */
  readonly codec?: Codec<T> | undefined
  /**
   * The requested session timeout in ms. The ensemble clamps it to its own limits, 4 to 40 s by default.
   * @default 10_000
   */
  readonly sessionTimeoutMs?: number | undefined
  /**
   * What happens when the session expires. `end`: the client ends, and with it every call and stream. `renew`: the
   * client opens a new session. Calls in flight reject with SESSION_EXPIRED, later calls wait, and streams continue.
   * Ephemeral znodes are gone: recreate them when `session$` emits.
   * @default 'end'
   */
  readonly onExpiry?: 'end' | 'renew' | undefined
  /**
   * With false, the client is returned at once, and opens its session whenever the ensemble is available. Until then
   * settings, mirrors and state streams give the last committed state of this process's replica, marked stale. Without
   * one, settings have their defaults. Calls and leases wait for the session, each within its own limits.
   *
   * @example const zk = await peer.client({ wait: false, onExpiry: 'renew' })
   * @default true: opening waits for a session, within `timeout`
   */
  readonly wait?: boolean | undefined
  /**
   * With false, writes do not wait for the fleet's store, and go on while it is down. A crash of all instances can then
   * lose those of the last seconds, unless `durable()` has confirmed them. `IdAllocator` and `Schedule` still wait.
   * It has no effect where the voters have data directories.
   * @default true
   */
  readonly durable?: boolean | undefined
  /** The default timeout of a call, and the timeout of opening and closing, in ms. @default 30_000 */
  readonly timeout?: number | undefined
  /** The path that this client sees as `/`. It is not created. @default '/' */
  readonly chroot?: string | undefined
  /** The maximum number of unanswered calls. Further calls are refused with OVERLOADED. @default 65_536 */
  readonly pendingCallsMax?: number | undefined
  /** The maximum total size of the data in those calls, in bytes. @default 67_108_864 (64 MiB) */
  readonly pendingBytesMax?: number | undefined
  /** The maximum number of calls in flight. The others queue in the client, in order. @default 1000 */
  readonly inFlightMax?: number | undefined
  /**
   * The identities of the client. ACLs are checked against them, and `addAuth` adds to them.
   * @default all rights, as scheme `super`
   */
  readonly identities?: Identities | undefined
  /**
   * The ACL of each znode that this client creates without an `acl` of the call: also of missing parents, and in
   * `multi`, `transact`, `upsert`, `syncFolder` and the recipes.
   *
   * @example await connect('zk1:2181', { auth: [{ scheme: 'digest', credentials }], acl: CREATOR_ALL_ACL })
   * @default every client has all rights
   */
  readonly acl?: Acl | undefined
  /**
   * The name of the service that this client belongs to. Others see it in the holders of locks.
   *
   * @example service: 'orders'
   * @default its peer's `service`, or `VIVARIUM_SERVICE` for `start()`
   */
  readonly service?: string | undefined
  /**
   * The name that the history of znodes shows for the changes of this client, with at most 255 characters.
   *
   * @example author: 'alice'
   * @default its service and host, as in `orders/web-1`. With `connect('host:port')`, none unless it has a `service`
   */
  readonly author?: string | undefined
  /** Aborts opening. It has no effect once the client is returned. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Options of every call.
 *
 * Calls refuse an unknown option with BAD_ARGUMENTS, and also `timeout: 0`, which only recipes take.
 */
export interface CallOptions {
  /** Aborts the call, which rejects with ABORTED at once. */
  readonly signal?: AbortSignal | undefined
  /** In ms. After it the call rejects with CONNECTION_LOSS. @default the client's `timeout` */
  readonly timeout?: number | undefined
}

/** The options of a client, with their defaults filled in. */
export type ResolvedOptions<T> = Readonly<ReturnType<typeof resolveClientOptions<T>>>

const positive = wholeNumber({ min: 1, max: TIMER_MS_MAX })
const checks: Checks<ClientOptions> = {
  codec: must(isCodec, 'a codec with a name, encode and decode'),
  sessionTimeoutMs: positive,
  onExpiry: oneOf(['end', 'renew']),
  wait: trueOrFalse,
  durable: trueOrFalse,
  timeout: positive,
  chroot: value => {
    const wrong = typeof value === 'string' ? validatePath(value) : 'not a string'
    return wrong && `must be a path: ${wrong}`
  },
  pendingCallsMax: positive,
  pendingBytesMax: positive,
  inFlightMax: positive,
  identities: must(isIdentities, 'an array of { scheme, id }'),
  acl: must(value => isAcl(value) && value.length > 0, 'a list of { perms, scheme, id }, not empty'),
  service: shortLine,
  author: shortLine,
  signal: abortSignal,
}

/** @param errors validation errors that the caller has found in its own options. */
export function resolveClientOptions<T>(options: ClientOptions<T>, errors: readonly string[] = []) {
  if (!isObject(options)) throw new ZooKeeperError('BAD_OPTIONS', 'options must be an object')
  const values = {
    codec: options.codec ?? (raw as unknown as Codec<T>),
    sessionTimeoutMs: options.sessionTimeoutMs ?? 10_000,
    onExpiry: options.onExpiry ?? 'end',
    wait: options.wait ?? true,
    durable: options.durable ?? true,
    timeout: options.timeout ?? 30_000,
    chroot: options.chroot ?? '/',
    pendingCallsMax: options.pendingCallsMax ?? 65_536,
    pendingBytesMax: options.pendingBytesMax ?? 64 * 1024 * 1024,
    inFlightMax: options.inFlightMax ?? 1000,
    identities: options.identities,
    service: options.service,
    author: options.author,
    signal: options.signal,
  }
  throwIfAny('', [...errors, ...optionErrors({ ...options, ...values }, checks)])
  const { timeout: timeoutMs, ...others } = values
  return { ...others, timeoutMs, acl: options.acl && copyAcl(options.acl) }
}

export function copyAcl(acl: Acl): Acl {
  return acl.map(({ perms, scheme, id }) => ({ perms, scheme, id }))
}

export const callNames: ReadonlySet<string> = new Set(['signal', 'timeout'])
export const readNames: ReadonlySet<string> = new Set([...callNames, 'atLeast', 'fresh'])
const flags = new Set(['fresh', 'ephemeral', 'sequential', 'parents', 'ifMissing', 'upsert', 'recursive', 'ifExists'])

/** Validates the options of a call. It runs on every call, so it avoids the table-driven checker. */
export function checkCallOptions(options: object, names: ReadonlySet<string>): void {
  if (typeof options !== 'object' || options === null) throw badArguments('options must be an object')
  for (const name of Object.keys(options)) {
    const value = (options as Record<string, unknown>)[name]
    if (!names.has(name)) throw badArguments(`${name} is not an option`)
    if (flags.has(name) && value !== undefined && typeof value !== 'boolean')
      throw badArguments(`${name} must be true or false`)
  }
  const { timeout, version, signal } = options as CallOptions & { readonly version?: number }
  if (timeout !== undefined && !(typeof timeout === 'number' && timeout > 0 && timeout <= TIMER_MS_MAX))
    throw badArguments(`timeout must be from 1 to ${TIMER_MS_MAX} ms`)
  if (version !== undefined && !isInt32(version)) throw badArguments('version must be a signed 32-bit number')
  if (signal !== undefined && !(signal instanceof AbortSignal)) throw badArguments('signal must be an AbortSignal')
}

/** `path` may be any value. The error includes it only if it is a string. */
export function badArguments(message: string, path?: string): ZooKeeperError {
  return new ZooKeeperError('BAD_ARGUMENTS', message, { path: typeof path === 'string' ? path : undefined })
}

export function checkCodec(call: string, codec: unknown, path?: string): void {
  if (!isCodec(codec)) throw badArguments(`${call}: a codec must have a name, encode and decode`, path)
}

function isCodec(value: unknown): value is Codec<unknown> {
  const codec = value as Partial<Codec<unknown>> | null | undefined
  return typeof codec?.encode === 'function' && typeof codec.decode === 'function' && typeof codec.name === 'string'
}
