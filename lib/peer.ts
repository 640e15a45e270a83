/**
 * `start`, the class `Peer` and the codec `cbor`, as an application imports them. The first call loads the rest: the
 * core, the store, RxJS, the client. `test/release/package/import-size.test.ts` counts what an import loads.
 */
import { makeCodec } from './client/values/codec.ts'
import type { PeerOptions } from './host/options/peer-options.ts'
import type { OpenedPeer } from './host/peer.ts'
import { PeerClass, WAITS_FOR } from './host/peer-class.ts'
import type { ThreadOfStart } from './host/running-peer.ts'
import { decodeCborValue, encodeCborValue } from './model/codec/cbor.ts'
import type { HealthCause } from './model/health-causes.ts'
import { callerOf, rethrowWithCallers } from './platform/caller.ts'
import { consoleLogger } from './platform/logger.ts'
// Loaded with the package, before a test can replace the timers.
import './platform/timers.ts'
import type { StartOptions } from './start/start-options.ts'
import type { StartedClient } from './start/started-client.ts'

/**
 * Gives a client of the ensemble that the environment names. docs/reference/variables.md has all variables.
 * - Nothing set: a member that keeps its data in `./.vivarium`, with the other processes of that folder. In a test and
 *   with `env: {}`, a lone peer in memory. On a sign of production or replicas, it is refused.
 * - `VIVARIUM_DATA_DIR`: a lone peer with that directory, or with `:memory:`.
 * - `VIVARIUM_STORE` and `VIVARIUM_SECRET_FILE`: a member of a fleet of any size. `peer.store` can name the store too.
 * - `VIVARIUM_JOIN`, `VIVARIUM_SECRET_FILE` and `VIVARIUM_DATA_DIR`: a member of a fleet without a store.
 * - `VIVARIUM_CONNECT`: a client without a peer, of the fleet of a store or of the given servers.
 * - The variables of another program that runs on this machine: a client of its peer, as for a migration.
 *
 * The client has the codec `json`, and renews its session. The ensemble gets one second to answer. Then the call
 * resolves without it: calls wait, and `health()` says why. Settings, mirrors and flags without data wait until the
 * data come, and the instance is unready meanwhile.
 *
 * Further calls in this process give the same client until it is closed, also after a hot reload. They can add `wait`,
 * `stopOnSignal` and `codec`; the other options of the first call stay. Other variables give another client.
 *
 * Quotes around a variable's value are dropped, and `~` begins a path in the home directory. A path that has data as it
 * stands stays in use, with a warning. In secrets, `VIVARIUM_ENSEMBLE` and `VIVARIUM_ZONE`, quotes are a part of the
 * value, with a warning. So is an unexpanded `${NAME}`, with which no new fleet begins if it is the secret or in the
 * store's URL. A name in `NODE_APP_INSTANCE` has no effect.
 *
 * @example const zk = await start()
 * @example const zk = await start({ wait: true, stopOnSignal: true })
 * @throws BAD_OPTIONS (with all that is wrong in the options or the variables), ABORTED, AUTH_FAILED, the codes of
 * `Peer.open`; with `wait` also CONNECTION_LOSS
 */
// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
export async function start<T = any>(options: StartOptions<T> = {}): Promise<StartedClient<T>> {
  const opener = callerOf(new Error())
  // Later calls wait too, so that the first one stays the first.
  spare ??= spawnFor(options)
  const endSpare = await spare
  try {
    const { takeInstance } = await import('./start/instance.ts')
    return await takeInstance(options, (given, ...more) => openPeer(given, opener, ...more)).catch(rethrowWithCallers)
  } finally {
    endSpare?.()
  }
}

let spare: ReturnType<typeof spawnFor> | undefined

/**
 * Lets the peer's thread load its code while the first call of `start` loads the client. It is a guess from unchecked
 * input, and start/own-thread.ts decides. Resolves with a function that ends a thread which was not needed.
 */
async function spawnFor(options: StartOptions | null): Promise<(() => void) | undefined> {
  const { VIVARIUM_THREAD, VIVARIUM_JOIN, VIVARIUM_STORE } = options?.env ?? process.env
  const asked = options?.peer?.thread ?? (VIVARIUM_THREAD ? /1|true/.test(VIVARIUM_THREAD) : undefined)
  if (!(asked ?? (VIVARIUM_JOIN || VIVARIUM_STORE || typeof options?.peer?.store === 'string'))) return undefined
  // In a runtime without workers, opening the peer reports that.
  const spawning = await import('./thread/node/spawn-worker.ts').catch(() => undefined)
  return spawning?.spawnAhead(asked === undefined)
}

/**
 * Values as CBOR: smaller than JSON, and it keeps bytes, 64-bit integers, `Date`, `Map`, `Set` and typed arrays.
 * It reads no other tags, so data cannot choose any other class.
 *
 * `cbor` stores an object with `toJSON` as what that returns, and an object of a class by its fields. Both come back as
 * plain values. It refuses a `RegExp`, and other built-in objects without fields.
 *
 * - Bytes come back as a `Buffer`, and a map with a key that is no text as a `Map`.
 * - It refuses an `Error`, a function, half a surrogate pair, and a `Map`, `Set` or `Date` with fields of its own.
 * - Its tags are 1 for a date, 258 for a set, 259 for a map, and those of RFC 8746 for typed arrays. Python's cbor2
 *   returns tag 259 as a `CBORTag`.
 * - An integer of more than 32 bits from another program is read as a `bigint`. The tags of a decimal, a big integer, a
 *   UUID and a date without a time are a CODEC_ERROR.
 */
export const cbor = makeCodec('cbor', encodeCborValue, bytes =>
  // As with json: other clients may create znodes with zero bytes.
  bytes.length === 0 ? undefined : decodeCborValue(bytes),
)

/** The static methods of `Peer`. */
export interface PeerOpening {
  /**
   * Opens a peer: recovers its data, listens, and joins the ensemble. Resolves when the peer runs; `serving()` resolves
   * when it is part of a working ensemble. With `join`, a new directory first waits until it has an id.
   * Meanwhile `healthHandler` takes the promise, and says why it waits.
   * In a reload by PM2, it first waits until the former process has released `dataDir`, within PM2's own timeouts.
   *
   * @example
   * const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
   * @example
   * await using peer = await Peer.open({
   *   id: 1, dataDir: './data/1', transport: tcp({ port: 2888 }),
   *   members: { 1: 'tcp://127.0.0.1:2888', 2: 'tcp://127.0.0.1:2889', 3: 'tcp://127.0.0.1:2890' },
   * })
   * @example
   * await using peer = await Peer.open({ dataDir, transport, join: 'dns://peers:2888', bootstrap: { expect: 3 } })
   * @throws BAD_OPTIONS (with all validation errors), DATA_DIR_LOCKED, DATA_CORRUPT, DATA_TOO_NEW, ENSEMBLE_MISMATCH,
   * STORAGE_FAILED, PORT_IN_USE, TRANSPORT_FAILED; with `join` also ABORTED and OPERATION_TIMEOUT
   */
  open(options: PeerOptions): Promise<Peer>
}

/** A peer of a ZooKeeper ensemble, in this process. */
export type Peer = OpenedPeer
/**
 * A peer of a ZooKeeper ensemble, in this process. `Peer.open` makes one.
 *
 * @class
 */
export const Peer = Object.assign(PeerClass, {
  open(options: PeerOptions): Promise<OpenedPeer> {
    let waitsFor: HealthCause | undefined
    const opening = openForApplication(options, callerOf(new Error()), cause => {
      waitsFor = cause
    })
    return Object.defineProperty(opening, WAITS_FOR, { get: () => waitsFor })
  },
}) as unknown as typeof OpenedPeer & PeerOpening

/** Adds the default logger, and what `Peer.open` needs under PM2 and node:cluster. `start` has its own rules. */
async function openForApplication(
  given: PeerOptions,
  opener: string,
  waiting: (cause: HealthCause | undefined) => void,
): Promise<OpenedPeer> {
  // A value that is no object of options stays as it is, for its refusal.
  const lacksLogger =
    given?.logger === undefined && typeof given === 'object' && given !== null && !Array.isArray(given)
  const options = lacksLogger ? { ...given, logger: consoleLogger({ level: 'error' }) } : given
  const { restart_time } = process.env
  if (Number(restart_time) > 0 && options?.dataDir) {
    const { awaitDirectory } = await import('./start/pm2.ts')
    const { isHeldByFormerProcess } = await import('./storage/level/directory/directory-owner.ts')
    await awaitDirectory(options, isHeldByFormerProcess, waiting)
  }
  if (options?.members && options.transport?.whyGuessable)
    (await import('./start/secret-variables.ts')).checkFirstSecret(options)
  const open = () => openPeer(options, opener, waiting)
  if (process.send === undefined) return await open()
  return await (await import('./start/cluster-peer.ts')).openInWorker(options, open)
}

/** @param opener the application's call site. The first await takes its frames off the stack. */
async function openPeer(
  options: PeerOptions,
  opener: string,
  waiting: (cause: HealthCause) => void,
  thread?: ThreadOfStart,
): Promise<OpenedPeer> {
  if (options?.thread === true) {
    const { openPeerInThread } = await import('./thread/node/open-thread.ts')
    return openPeerInThread(options, opener, waiting, thread).catch(rethrowWithCallers)
  }
  const [composed, facade] = await Promise.all([import('./compose.ts'), import('./host/peer.ts')])
  return composed.openPeer(facade.OpenedPeer, options, opener, waiting).catch(rethrowWithCallers)
}
