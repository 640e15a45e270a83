/** The options with which a peer finds its ensemble without a list of members. */

import { checkNumber, isRecord } from '../../platform/option-checks.js'
import type { Transport } from '../../platform/transport/transport.js'

/** Returns seeds, as `join` takes them. `signal` aborts when the answer is not needed any more. */
export type FindSeeds = (signal: AbortSignal) => readonly string[] | Promise<readonly string[]>

export interface JoinOptions {
  /**
   * Where other peers are found, in place of `id` and `members`. A seed is an address of the transport,
   * `dns://NAME:PORT` for all A and AAAA records of a name, or `srv://NAME` for its SRV records. At most 512.
   *
   * @example join: 'dns://shop-peers:2888'
   * @example join: ['tcp://10.0.0.1:2888', 'tcp://10.0.0.2:2888']
   */
  readonly join?: string | readonly string[] | FindSeeds
  /**
   * Lets a new directory found the ensemble if `join` shows that there is none: with `expect` voters (3, 5 or 7), or
   * as the `'single'` one.
   * @default this peer only joins
   */
  readonly bootstrap?: { readonly expect: number } | 'single'
  /** The failure domain of a peer that joins, such as a rack. Autopilot spreads the voters over zones. @default none */
  readonly zone?: string
  /** How long `Peer.open` waits for an id, in ms. Then it rejects with OPERATION_TIMEOUT. @default no limit */
  readonly joinTimeoutMs?: number
  /** Ends the wait for an id: `Peer.open` rejects with ABORTED. It has no effect on an open peer. */
  readonly signal?: AbortSignal
}

export interface ResolvedJoin {
  readonly find: FindSeeds | undefined
  /** The number of founders. Undefined for a peer that never founds. */
  readonly expect: number | undefined
  readonly zone: string | undefined
  readonly timeoutMs: number | undefined
  readonly signal: AbortSignal | undefined
  /** The options have `id` and `members` too, so `join` only helps to find members that have moved. */
  readonly isListed: boolean
}

/** A name in DNS. Without a port it has SRV records. */
export interface SeedName {
  readonly name: string
  readonly port: number | undefined
}

export const SEEDS_MAX = 512
export const ADDRESS_LENGTH_MAX = 300

/** Checks of single options. Each returns a complaint or undefined. */
export const joinShapes = {
  join: (value: unknown) =>
    typeof value === 'function' || typeof value === 'string' || (Array.isArray(value) && value.length > 0)
      ? undefined
      : 'must be an address, a list of addresses that is not empty, or a function',
  bootstrap: (value: unknown) =>
    value === 'single' ||
    (isRecord(value) && Object.keys(value).join() === 'expect' && [3, 5, 7].includes(Object.values(value)[0] as number))
      ? undefined
      : "must be 'single', or { expect } with 3, 5 or 7",
  zone: (value: unknown) =>
    typeof value === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(value) && value.length <= 255
      ? undefined
      : 'must be a text of 1 to 255 characters, without control characters',
  joinTimeoutMs: (value: unknown) => checkNumber({ min: 1, max: 86_400_000 }, value),
  signal: (value: unknown) => (value instanceof AbortSignal ? undefined : 'must be an AbortSignal'),
} as const

type Given = JoinOptions & { readonly transport?: Transport } & Partial<Record<'id' | 'members' | 'storage', unknown>>

/** Undefined without `join` and `bootstrap`. Errors go to `complaints`. */
export function resolveJoin(options: Given, complaints: string[]): ResolvedJoin | undefined {
  const { join, bootstrap, zone, joinTimeoutMs, signal, transport } = options
  const refuse = (names: readonly (keyof Given)[], why: string): void => {
    for (const name of names) if (options[name] !== undefined) complaints.push(`${name} ${why}`)
  }
  if (join === undefined && bootstrap === undefined) {
    refuse(['zone', 'joinTimeoutMs'], 'needs join or bootstrap')
    return undefined
  }
  const seeds = typeof join === 'function' ? [] : [join ?? []].flat()
  if (transport === undefined) complaints.push('transport is missing: join and bootstrap need one')
  else if (complaints.length === 0) {
    const complaint = complaintAboutSeeds(seeds, transport)
    if (complaint !== undefined) complaints.push(`join: ${complaint}`)
  }
  const isListed = options.members !== undefined
  if (isListed) refuse(['bootstrap', 'zone', 'joinTimeoutMs'], 'cannot be used with members')
  else
    refuse(['id', 'storage'], 'needs members: a peer that joins gets its id from the ensemble, and keeps it in dataDir')
  if (join === undefined && bootstrap !== 'single')
    complaints.push('join is missing: the founders must find each other')
  const find = typeof join === 'function' || join === undefined ? join : () => seeds
  const expect = bootstrap === 'single' ? 1 : bootstrap?.expect
  return { find, expect, zone, timeoutMs: joinTimeoutMs, signal, isListed }
}

export function complaintAboutSeeds(seeds: unknown, transport: Pick<Transport, 'understands'>): string | undefined {
  if (!Array.isArray(seeds) || seeds.length > SEEDS_MAX) return `the seeds must be a list of at most ${SEEDS_MAX}`
  for (const seed of seeds) {
    if (typeof seed !== 'string' || seed.length > ADDRESS_LENGTH_MAX || /\p{Cc}/u.test(seed))
      return `a seed must be a line of at most ${ADDRESS_LENGTH_MAX} characters`
    if (nameIn(seed) !== undefined) {
      if (!transport.understands('tcp://localhost:1')) return `${seed} needs the transport tcp()`
    } else if (!transport.understands(seed)) {
      return `'${seed}' is no address of this transport, no dns://NAME:PORT and no srv://NAME`
    }
  }
  return undefined
}

/** Undefined for a seed that is no name in DNS. */
export function nameIn(seed: string): SeedName | undefined {
  const [, scheme, name = '', digits] = /^(dns|srv):\/\/([\w.-]{1,253})(?::(\d{1,5}))?$/.exec(seed) ?? []
  const port = Number(digits)
  if (scheme === 'dns' && port >= 1 && port <= 65_535) return { name, port }
  return scheme === 'srv' && digits === undefined ? { name, port: undefined } : undefined
}
