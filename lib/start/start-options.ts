/** The options of `start`. The variables say where the process runs, and these say what the program needs. */
import { type ClientOptions, resolveClientOptions } from '../client/values/client-options.ts'
import { type Codec, json } from '../client/values/codec.ts'
import type { PeerOptions } from '../host/options/peer-options.ts'
import { type Logger, logLevels } from '../platform/logger.ts'
import {
  anyValue,
  type Checks,
  isRecord,
  methods,
  must,
  optionErrors,
  throwIfAny,
  trueOrFalse,
} from '../platform/option-checks.ts'

/** The options of `Peer.open` that `start` sets by itself. */
const DECIDED = [
  'id',
  'members',
  'ensemble',
  'dataDir',
  'storage',
  'transport',
  'join',
  'bootstrap',
  'autopilot',
  'zone',
  'service',
  'recover',
  'joinTimeoutMs',
  'logger',
  'signal',
] as const

/** The key of an option for integrations: a reason to think that a lone peer is alone by mistake. */
export const WHY_ALONE = Symbol.for('vivarium.whyAlone')

/** Options of `start`. */
// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
export interface StartOptions<T = any> extends Pick<ClientOptions, 'sessionTimeoutMs' | 'acl' | 'service' | 'durable'> {
  /** How values become bytes. @default json */
  readonly codec?: Codec<T> | undefined
  /**
   * True waits for a session, and so for a quorum. After `timeout` the call rejects with CONNECTION_LOSS. With false,
   * settings and mirrors do not wait for the join either.
   * @default only settings, mirrors and flags without data wait, until the data come
   */
  readonly wait?: boolean | undefined
  /** The timeout of `wait`, and the default timeout of a call, in ms. @default 30_000 */
  readonly timeout?: number | undefined
  /** Aborts this call. It has no effect once the client is returned. */
  readonly signal?: AbortSignal | undefined
  /**
   * Ends the process at SIGTERM and SIGINT, in order: the work of `untilShutdown`, the session, the peer. A process
   * that still runs one second later exits. At SIGUSR2 a member leaves the ensemble for good. If the peer fails, the
   * process ends in the same order with the exit code 1. SIGHUP acts as SIGTERM, unless the program listens for it.
   * @default false: the application calls `close()`
   */
  readonly stopOnSignal?: boolean | undefined
  /**
   * With false a member only joins, and never begins a new ensemble, as with `VIVARIUM_BOOTSTRAP=0`. A lone peer is not
   * affected. @default true
   */
  readonly bootstrap?: boolean | undefined
  /**
   * Receives the log messages.
   * @default the console, from the level in `VIVARIUM_LOG_LEVEL`: `info` for a member, and otherwise `warn`
   */
  readonly logger?: Logger | undefined
  /** The environment variables. With `{}`, the data stay in memory. @default process.env */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined
  /**
   * Further options of `Peer.open`, except for those that the variables decide. No effect with `VIVARIUM_CONNECT`.
   * Without `thread`, a member runs in a worker thread where that is possible, and a lone peer does not.
   * `store` makes a member, as `VIVARIUM_STORE` does. Its links need `VIVARIUM_SECRET`, also with `storeSecret`.
   *
   * @example { store: etcdStore('http://etcd:2379', 'shop'), thread: false }
   * @example { thread: false, historyKept: { changes: 10_000 } }
   */
  readonly peer?: Omit<PeerOptions, (typeof DECIDED)[number]> | undefined
}

const checks: Checks<StartOptions> = {
  codec: anyValue,
  wait: trueOrFalse,
  timeout: anyValue,
  signal: anyValue,
  sessionTimeoutMs: anyValue,
  acl: anyValue,
  service: anyValue,
  durable: anyValue,
  stopOnSignal: trueOrFalse,
  bootstrap: trueOrFalse,
  logger: methods(...logLevels),
  env: must(isRecord, 'an object with variables, such as process.env'),
  peer: value => {
    if (!isRecord(value)) return 'must be an object with options of Peer.open'
    const decided = DECIDED.filter(name => value[name] !== undefined)
    if (decided.length === 0) return undefined
    return `cannot have ${decided.join(', ')}: set the VIVARIUM_ variables, or call Peer.open yourself`
  },
}

/** @throws BAD_OPTIONS with all validation errors */
export function checkStartOptions(options: StartOptions): void {
  if (!isRecord(options as unknown)) throwIfAny('start', ['options must be an object'])
  const { codec, timeout, signal, sessionTimeoutMs, acl, service, durable } = options
  const errors = optionErrors(options, checks)
  // The steps of health causes name options of the peer.
  if (Object.keys(options).some(name => !Object.hasOwn(checks, name)))
    errors.push('an option of Peer.open goes into the option peer, as in { peer: { thread: true } }')
  resolveClientOptions({ codec, timeout, signal, sessionTimeoutMs, acl, service, durable }, errors)
}

/** `sessionTimeoutMs`, `service` and `durable` are the values of the variables, which the options override. */
export function clientOptionsOf(
  options: StartOptions,
  sessionTimeoutMs: number | undefined,
  service?: string,
  durable?: boolean,
): ClientOptions<unknown> {
  return {
    codec: options.codec ?? json,
    timeout: options.timeout,
    sessionTimeoutMs: options.sessionTimeoutMs ?? sessionTimeoutMs,
    acl: options.acl,
    service: options.service ?? service,
    durable: options.durable ?? durable,
    onExpiry: 'renew',
    wait: false,
  }
}
