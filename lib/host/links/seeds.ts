/**
 * Polls the option `join` for seed addresses while a peer searches for members.
 *
 * - If the source fails or hangs, its last answer is kept and the poll is retried.
 * - No timer is left once the search ends.
 */
import type { Logger } from '../../platform/logger.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'

export interface SeedsPorts extends Pick<ResolvedPeerOptions, 'seeds' | 'clock'> {
  readonly logger: Logger
  /** Called when `addresses` was updated. */
  readonly found: () => void
}

/** After an election, most links are back within this time. */
const FIRST_PAUSE_MS = 250
const PAUSE_MS = 2000
const ANSWER_MS_MAX = 30_000
const ADDRESSES_MAX = 512

export class Seeds {
  readonly #ports: SeedsPorts
  #addresses: readonly string[] = []
  #cancel: (() => void) | undefined
  #isFailing = false

  constructor(ports: SeedsPorts) {
    this.#ports = ports
  }

  /** Empty unless the peer searches. */
  get addresses(): readonly string[] {
    return this.#addresses
  }

  search(): void {
    if (this.#ports.seeds !== undefined && this.#cancel === undefined) this.#askAfter(FIRST_PAUSE_MS)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#addresses = []
  }

  #askAfter(ms: number): void {
    this.#cancel?.()
    this.#cancel = this.#ports.clock.schedule(ms, () => void this.#ask())
  }

  async #ask(): Promise<void> {
    this.#askAfter(ANSWER_MS_MAX)
    const round = this.#cancel
    let addresses = this.#addresses
    try {
      addresses = await this.#ports.seeds!()
      this.#isFailing = false
    } catch (error) {
      if (round !== this.#cancel) return
      if (!this.#isFailing) this.#ports.logger.warn('the option join gave no addresses; asking again', { error })
      this.#isFailing = true
    }
    if (round !== this.#cancel) return
    this.#addresses = addresses.slice(0, ADDRESSES_MAX)
    this.#askAfter(PAUSE_MS)
    this.#ports.found()
  }
}
