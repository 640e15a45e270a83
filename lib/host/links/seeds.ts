/**
 * Polls the option `join` for seed addresses while a peer searches for members.
 *
 * - If the source fails or hangs, its last answer is kept and the poll is retried.
 * - No timer is left once the search ends.
 */
import type { Logger } from '../../platform/logger.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'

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
    const round = this.#cancel
    let addresses = this.#addresses
    try {
      addresses = await this.#dependencies.seeds!()
      this.#isFailing = false
    } catch (error) {
      if (round !== this.#cancel) return
      if (!this.#isFailing) this.#dependencies.logger.warn('the option join gave no addresses; asking again', { error })
      this.#isFailing = true
    }
    if (round !== this.#cancel) return
    this.#addresses = addresses.slice(0, ADDRESSES_MAX)
    this.#pollAfter(PAUSE_MS)
    this.#dependencies.found()
  }
}
