/**
 * Decides which addresses a peer dials, and how soon.
 *
 * - With a fixed list, the larger id of each pair dials the listed address. No other address is dialled.
 * - Otherwise a member without a link is dialled at all its known addresses in parallel. The smaller id waits a
 *   little, so that two dials seldom cross.
 * - A non-member is dialled only by a peer that is searching for its ensemble.
 */
import type { PeerId } from '../../model/ids.js'
import type { Logger } from '../../platform/logger.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { KnownMembers } from './known-members.js'
import type { Link } from './link.js'
import { canDial } from './own-address.js'

export interface DialTarget {
  /** The member that is expected there. Undefined if any peer may answer. */
  readonly peer: PeerId | undefined
  /** False while the member has a link. The target stays, and with it the back-off of its dialer. */
  readonly wanted: boolean
  /** The minimum delay before an attempt. */
  readonly waitMs: number
}

const SMALLER_WAITS_MS = 250
/** Exceeds the maximum back-off of dialer.ts, because an older release refuses a dial from the smaller id. */
const SMALLER_WAITS_UNLOGGED_MS = 1500
const ADDRESSES_PER_MEMBER_MAX = 6

/** The targets, keyed by address. */
export function dialTargets(
  options: Pick<ResolvedPeerOptions, 'id' | 'config' | 'transport'>,
  known: KnownMembers,
  links: readonly Link[],
  seeds: readonly string[],
): ReadonlyMap<string, DialTarget> {
  const { id, config } = options
  const linked = new Set(links.map(({ peer }) => peer))
  if (known.isFixed) {
    const smaller = config.members.filter(member => member.id < id)
    return new Map(smaller.map(({ id: peer, address }) => [address, { peer, wanted: !linked.has(peer), waitMs: 0 }]))
  }
  const targets = new Map<string, DialTarget>()
  const taken = new Set([known.own.address, ...links.map(({ address }) => address)])
  const reported = links.flatMap(({ view }) => view?.moved ?? [])
  const smallerWaitMs = known.committed === undefined ? SMALLER_WAITS_UNLOGGED_MS : SMALLER_WAITS_MS
  for (const [peer, entries] of known.entries) {
    if (peer === id) continue
    const sources = [
      known.lastSeen(peer),
      ...entries,
      config.members.find(member => member.id === peer),
      ...reported.filter(each => each.peer === peer),
    ]
    const addresses = new Set(sources.flatMap(each => (each && canDial(options, each.address) ? [each.address] : [])))
    const waitMs = peer > id && known.entries.has(id) ? smallerWaitMs : 0
    for (const address of [...addresses].slice(0, ADDRESSES_PER_MEMBER_MAX)) {
      const wanted = !linked.has(peer) && !taken.has(address)
      if (!targets.get(address)?.wanted) targets.set(address, { peer, wanted, waitMs })
    }
  }
  const given = known.status.serving ? [] : config.members.filter(member => member.id !== id)
  for (const address of [...given.map(member => member.address), ...seeds]) {
    const target = targets.get(address)
    // A linked member that has not reported its address is assumed to be at its listed one.
    const isCovered = target?.wanted || links.some(link => link.peer === target?.peer && link.address === undefined)
    if (!isCovered && !taken.has(address) && canDial(options, address))
      targets.set(address, { peer: undefined, wanted: true, waitMs: SMALLER_WAITS_MS })
  }
  return targets
}

interface SeedsDependencies extends Pick<ResolvedPeerOptions, 'seeds' | 'clock'> {
  readonly logger: Logger
  /** Called when `addresses` was updated. */
  readonly found: () => void
}

/** After an election, most links are back within this time. */
const FIRST_PAUSE_MS = 250
const PAUSE_MS = 2000
const ANSWER_MS_MAX = 30_000
const ADDRESSES_MAX = 512

/**
 * Polls the option `join` for seed addresses while a peer searches for members.
 *
 * - If the source fails or hangs, its last answer is kept and the poll is retried.
 * - No timer is left once the search ends.
 */
export class Seeds {
  readonly #dependencies: SeedsDependencies
  #addresses: readonly string[] = []
  #cancel: (() => void) | undefined
  #isFailing = false

  constructor(dependencies: SeedsDependencies) {
    this.#dependencies = dependencies
  }

  /** Empty unless the peer searches. */
  get addresses(): readonly string[] {
    return this.#addresses
  }

  search(): void {
    if (this.#dependencies.seeds !== undefined && this.#cancel === undefined) this.#pollAfter(FIRST_PAUSE_MS)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#addresses = []
  }

  #pollAfter(ms: number): void {
    this.#cancel?.()
    this.#cancel = this.#dependencies.clock.schedule(ms, () => void this.#poll())
  }

  async #poll(): Promise<void> {
    this.#pollAfter(ANSWER_MS_MAX)
    const poll = this.#cancel
    let addresses = this.#addresses
    try {
      addresses = await this.#dependencies.seeds!()
      this.#isFailing = false
    } catch (error) {
      if (poll !== this.#cancel) return
      if (!this.#isFailing) this.#dependencies.logger.warn('the option join gave no addresses; asking again', { error })
      this.#isFailing = true
    }
    if (poll !== this.#cancel) return
    this.#addresses = addresses.slice(0, ADDRESSES_MAX)
    this.#pollAfter(PAUSE_MS)
    this.#dependencies.found()
  }
}
