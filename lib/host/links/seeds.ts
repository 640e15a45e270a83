/**
 * Asks for seed addresses again and again while a peer searches for members. The option `join` supplies them.
 *
 * - A source that fails or hangs keeps its last answer, and is asked again.
 * - No timer is left once the search ends.
 */
import type { Logger } from '../../platform/logger.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'

export interface SeedsPorts extends Pick<ResolvedPeerOptions, 'seeds' | 'clock'> {
  readonly logger: Logger
  /** `addresses` has a new answer. */
  readonly found: () => void
}

/** Most links are back sooner after an election. */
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
