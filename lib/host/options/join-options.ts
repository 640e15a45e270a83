/** The options with which a peer finds its ensemble without a list of members. */

import { ZooKeeperError } from '../../model/errors.ts'
import { isBytes } from '../../model/is-bytes.ts'
import { isRecoveryId } from '../../model/members/lineage.ts'
import { guessableSecret, whyGuessable } from '../../platform/auth/guessable-secret.ts'
import {
  abortSignal,
  type Checks,
  isRecord,
  must,
  nonEmptyString,
  shortLine,
  wholeNumber,
} from '../../platform/option-checks.ts'
import type { Transport } from '../../platform/transport/transport.ts'
import { strayCharacterIn } from '../../store/store-url.ts'

/** Returns seeds, in the form of `join`. `signal` aborts when the result is no longer needed. */
export type FindSeeds = (signal: AbortSignal) => readonly string[] | Promise<readonly string[]>

/**
 * The options of `Peer.open` for finding and joining an ensemble.
 *
 * - A peer evaluates `join` again at each attempt, and the seeds may include the peer itself. A function has 10 s, and
 *   runs in the application's thread.
 * - Short names use the search domains of `resolv.conf`. If a name has both A and AAAA records, listen at `'::'`.
 * - Beside `id` and `members`, `join` only helps to find members that have moved. A `storage` of your own is made for
 *   one id, so it needs those two.
 * - `bootstrap` has no effect on a directory that has an id. `'single'` without `join` asks no other peer, so it begins
 *   an ensemble whenever its directory is empty.
 * - A peer that was removed while it was cut off applies again by itself. If its id is in use by then, it fails with
 *   DUPLICATE_PEER, and its next start gets a new one.
 * - A peer that sees its own removal stays out until its next start. With autopilot, it must have served for 5 s.
 * - `recover` is refused beside a fixed list.
 */
export interface JoinOptions {
  /**
   * Where other peers are found, in place of `id` and `members`. A seed is an address of the transport,
   * `dns://NAME:PORT` for all A and AAAA records of a name, or `srv://NAME` for its SRV records. At most 512.
   *
   * @example join: 'dns://shop-peers:2888'
   * @example join: ['tcp://10.0.0.1:2888', 'tcp://10.0.0.2:2888']
   */
  readonly join?: string | readonly string[] | FindSeeds | undefined
  /**
   * Lets a peer with an empty directory bootstrap the ensemble if `join` finds none: with `expect` voters (3, 5 or 7),
   * or as the `'single'` one.
   * @default this peer only joins
   */
  readonly bootstrap?: { readonly expect: number } | 'single' | undefined
  /** The failure domain of a joining peer, such as a rack. Autopilot spreads the voters over zones. @default none */
  readonly zone?: string | undefined
  /**
   * The consent to recover from a lost majority: the token that `health()` and the log print with what may be lost. One
   * process with it is enough, also an empty one. A token names one loss, so the option can stay.
   * With `'backup'`, peers bootstrap only together with a restored directory. An empty text is the same as none.
   *
   * @example recover: process.env.VIVARIUM_RECOVER
   * @default none
   */
  readonly recover?: string | undefined
  /** How long `Peer.open` waits for an id, in ms. Then it rejects with OPERATION_TIMEOUT. @default no limit */
  readonly joinTimeoutMs?: number | undefined
  /** Ends the wait for an id: `Peer.open` rejects with ABORTED. It has no effect on an open peer. */
  readonly signal?: AbortSignal | undefined
  /** @internal From `start()`: why this peer may join or restore a fleet, and must not begin a new one. */
  readonly whyNotNew?: string | undefined
}

export interface ResolvedJoin {
  readonly find: FindSeeds | undefined
  /** The number of initial voters. Undefined for a peer that never bootstraps. */
  readonly expect: number | undefined
  readonly zone: string | undefined
  readonly recover?: string | undefined
  readonly timeoutMs: number | undefined
  readonly signal: AbortSignal | undefined
  /** The options have `id` and `members` too, so `join` only helps to find members that have moved. */
  readonly isListed: boolean
  /** A mistake that a fleet which exists must live with. The peer is refused if it would begin a new one. */
  readonly whyNotNew?: string | undefined
}

/** A DNS name. Without a port, it is looked up as SRV. */
export interface SeedName {
  readonly name: string
  readonly port: number | undefined
}

export const SEEDS_MAX = 512
export const ADDRESS_LENGTH_MAX = 300

export const joinChecks: Checks<JoinOptions> = {
  join: must(
    value => typeof value === 'function' || typeof value === 'string' || (Array.isArray(value) && value.length > 0),
    'an address, a non-empty list of addresses, or a function',
  ),
  bootstrap: must(value => value === 'single' || isExpectation(value), "'single', or { expect } with 3, 5 or 7"),
  zone: shortLine,
  joinTimeoutMs: wholeNumber({ min: 1, max: 86_400_000 }),
  signal: abortSignal,
  whyNotNew: nonEmptyString,
  recover: must(
    value => typeof value === 'string' && (value === '' || value === 'backup' || isRecoveryId(value)),
    "the token that health() prints after a lost majority, like 0x20000000c-1a2b3c4d5e6f, or 'backup'",
  ),
}

function isExpectation(value: unknown): boolean {
  return (
    isRecord(value) && Object.keys(value).join() === 'expect' && [3, 5, 7].includes(Object.values(value)[0] as number)
  )
}

type Given = JoinOptions & { readonly transport?: Transport | undefined } & Partial<
    Record<'id' | 'members' | 'storage' | 'store' | 'storeSecret', unknown>
  >

/** Undefined without `join`, `bootstrap` and `store`. Validation errors are added to `errors`. */
export function resolveJoin(options: Given, errors: string[]): ResolvedJoin | undefined {
  const { join, bootstrap, zone, joinTimeoutMs, signal, transport, store } = options
  const refuse = (names: readonly (keyof Given)[], why: string): void => {
    for (const name of names) if (options[name] !== undefined) errors.push(`${name} ${why}`)
  }
  const recover = options.recover || undefined
  if (recover !== undefined && (options.members !== undefined || (join ?? bootstrap ?? store) === undefined))
    errors.push('recover needs join, without members. With a fixed list, stop all and run: vivarium recover DIRECTORY')
  if ((join ?? bootstrap ?? store) === undefined) {
    refuse(['zone', 'joinTimeoutMs'], 'needs join or bootstrap')
    return undefined
  }
  const seeds = typeof join === 'function' ? [] : [join ?? []].flat()
  if (transport === undefined) errors.push('transport is missing: join and bootstrap need one')
  else if (errors.length === 0) {
    const error = validateSeeds(seeds, transport)
    if (error !== undefined) errors.push(`join: ${error}`)
  }
  const isListed = options.members !== undefined
  if (isListed) refuse(['bootstrap', 'zone', 'joinTimeoutMs', 'store'], 'cannot be used with members')
  else
    refuse(['id', 'storage'], 'needs members: a peer that joins gets its id from the ensemble, and keeps it in dataDir')
  if ((join ?? store) === undefined && bootstrap !== 'single')
    errors.push('join is missing: the initial voters need it to find each other')
  const find = typeof join === 'function' || join === undefined ? join : () => seeds
  const expect = bootstrap === 'single' ? 1 : bootstrap?.expect
  return { find, expect, zone, recover, timeoutMs: joinTimeoutMs, signal, isListed, whyNotNew: whyNotNew(options) }
}

function whyNotNew({ whyNotNew, transport, store, storeSecret }: Given): string | undefined {
  const ofStore = [storeSecret].flat().map(each => (typeof each === 'string' || isBytes(each)) && whyGuessable(each))
  const [ofLinks, ofBackups] = [transport?.whyGuessable, ofStore.find(Boolean)]
  if (ofLinks) return guessableSecret(ofLinks)
  if (ofBackups) return `storeSecret ${ofBackups}, so others can guess it. Make one with "openssl rand -base64 32"`
  return whyNotNew ?? (typeof store === 'string' ? strayCharacterIn(store) : undefined)
}

/** @throws BAD_OPTIONS if the options or the store have a mistake with which no new fleet may begin */
export function checkNewFleet(
  join: Pick<ResolvedJoin, 'whyNotNew'>,
  store?: { readonly whyNotNew?: string | undefined },
): void {
  const whyNotNew = join.whyNotNew ?? store?.whyNotNew
  if (whyNotNew !== undefined) throw new ZooKeeperError('BAD_OPTIONS', `no new fleet begins: ${whyNotNew}`)
}

export function validateSeeds(seeds: unknown, transport: Pick<Transport, 'understands'>): string | undefined {
  if (!Array.isArray(seeds) || seeds.length > SEEDS_MAX) return `the seeds must be a list of at most ${SEEDS_MAX}`
  for (const seed of seeds) {
    if (typeof seed !== 'string' || seed.length > ADDRESS_LENGTH_MAX || /\p{Cc}/u.test(seed))
      return `a seed must be a line of at most ${ADDRESS_LENGTH_MAX} characters`
    if (nameIn(seed) !== undefined) {
      if (!transport.understands('tcp://localhost:1')) return `${seed} needs the transport tcp()`
    } else if (!transport.understands(seed)) {
      return `'${seed}' must be an address of this transport, dns://NAME:PORT or srv://NAME`
    }
  }
  return undefined
}

/** Parses a `dns://` or `srv://` seed. Undefined for any other seed. */
export function nameIn(seed: string): SeedName | undefined {
  const [, scheme, name = '', digits] = /^(dns|srv):\/\/([\w.-]{1,253})(?::(\d{1,5}))?$/.exec(seed) ?? []
  const port = Number(digits)
  if (scheme === 'dns' && port >= 1 && port <= 65_535) return { name, port }
  return scheme === 'srv' && digits === undefined ? { name, port: undefined } : undefined
}
