/** The options of openEnsemble, and their validation. One BAD_OPTIONS error lists every problem. */

import type { PeerOptions } from '../host/options/peer-options.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { VOTERS_MAX } from '../model/members/ensemble-config.ts'
import type { WithDefaults } from '../model/option-types.ts'
import type { Logger } from '../platform/logger.ts'
import {
  aFunction,
  anyValue,
  type Checks,
  checksFor,
  isObject,
  must,
  numberIn,
  oneOf,
  optionErrors,
  throwIfAny,
  wholeNumber,
} from '../platform/option-checks.ts'

/** Options of `openEnsemble`. */
export interface EnsembleOptions {
  /** Seeds all random numbers: the same seed gives the same run. A whole number. @default 1 */
  readonly seed?: number | undefined
  /**
   * `virtual`: time passes only while the test waits, as fast as the machine allows. `real`: the system's time.
   * @default 'virtual'
   */
  readonly clock?: 'virtual' | 'real' | undefined
  /** Members that do not vote, numbered after the voters. @default 0 */
  readonly observers?: number | undefined
  /** Mean delay of a message, in ms. @default 1, and 0 with a real clock */
  readonly networkMs?: number | undefined
  /** Mean duration of a write, in ms. @default 1, and 0 with a real clock */
  readonly diskMs?: number | undefined
  /** Options of every peer, as for `Peer.open`. @default those of Peer.open; with a real clock { tickMs: 100 } */
  readonly peer?:
    | Omit<
        PeerOptions,
        | 'id'
        | 'dataDir'
        | 'storage'
        | 'transport'
        | 'members'
        | 'clock'
        | 'random'
        | 'logger'
        | 'ensemble'
        | 'clientPort'
      >
    | undefined
  /** Makes the logger of a peer, from the peer's id. @default silent */
  readonly logger?: ((peer: number) => Logger) | undefined
}

export interface ResolvedEnsembleOptions extends WithDefaults<Omit<EnsembleOptions, 'logger'>> {
  readonly size: number
  readonly logger: EnsembleOptions['logger']
}

const delay = numberIn({ min: 0, max: 10_000 })
const checks: Checks<EnsembleOptions> = {
  seed: wholeNumber({ min: 0, max: 2 ** 32 - 1 }),
  observers: wholeNumber({ min: 0, max: 20 }),
  clock: oneOf(['virtual', 'real']),
  networkMs: delay,
  diskMs: delay,
  peer: must(isObject, 'an object, such as { tickMs: 500 }'),
  logger: aFunction('a peer id'),
}
const knownNames = checksFor(checks, () => anyValue)
const sizeCheck = { 'the size': wholeNumber({ min: 1, max: VOTERS_MAX }) }
const ownOfPeer = ['id', 'dataDir', 'storage', 'transport', 'members', 'clock', 'random', 'logger', 'ensemble']

export function resolveEnsembleOptions(size: number, options: EnsembleOptions): ResolvedEnsembleOptions {
  if (!isObject(options)) throw new ZooKeeperError('BAD_OPTIONS', 'openEnsemble: options must be an object')
  const { seed = 1, clock = 'virtual', observers = 0, peer = {}, logger } = options
  const defaultMs = clock === 'real' ? 0 : 1
  const { networkMs = defaultMs, diskMs = defaultMs } = options
  const given = { seed, observers, clock, networkMs, diskMs, peer, logger }
  const ofPeer = isObject(peer) ? peer : {}
  throwIfAny('openEnsemble', [
    ...optionErrors(options, knownNames),
    ...optionErrors({ 'the size': size }, sizeCheck, { required: ['the size'] }),
    ...optionErrors(given, checks),
    ...ownOfPeer.filter(name => name in ofPeer).map(name => `peer.${name} is not an option: the ensemble has its own`),
    ...('clientPort' in ofPeer ? ['peer.clientPort is not an option: clients are those of ensemble.client()'] : []),
  ])
  return { ...given, size, peer: { ...(clock === 'real' ? { tickMs: 100 } : {}), ...peer } }
}
