/**
 * The rounds in which a peer searches for members. Each round polls the option `join` for seed addresses.
 *
 * - If the source fails or hangs, its last answer is kept and the poll is retried.
 * - No timer is left once the search ends.
 */

import { SEARCH_ROUND_MS_MAX, USUAL_ELECTION_MS } from '../../model/timing.ts'
import type { Logger } from '../../platform/logger.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'

interface SearchDependencies extends Pick<ResolvedPeerOptions, 'seeds' | 'clock'> {
  readonly logger: Logger
  /** Added to the pause before each round. */
  readonly delayMs: () => number
  readonly roundBegan: () => void
}

const PAUSE_MS = 2000
const ADDRESSES_MAX = 512

export class Search {
  readonly #dependencies: SearchDependencies
  #seeds: readonly string[] = []
  #round = 0
  #cancel: (() => void) | undefined
  #isFailing = false

  constructor(dependencies: SearchDependencies) {
    this.#dependencies = dependencies
  }

  /** Empty unless the peer searches. */
  get seeds(): readonly string[] {
    return this.#seeds
  }

  /** Counts from 1. Zero until the first round begins. */
  get round(): number {
    return this.#round
  }

  start(): void {
    if (this.#cancel === undefined) this.#pollAfter(USUAL_ELECTION_MS + this.#dependencies.delayMs())
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#seeds = []
    this.#round = 0
  }

  #pollAfter(ms: number): void {
    this.#cancel?.()
    this.#cancel = this.#dependencies.clock.schedule(ms, () => void this.#poll())
  }

  async #poll(): Promise<void> {
    this.#pollAfter(SEARCH_ROUND_MS_MAX)
    const poll = this.#cancel
    let seeds = this.#seeds
    try {
      seeds = (await this.#dependencies.seeds?.()) ?? []
      this.#isFailing = false
    } catch (error) {
      if (poll !== this.#cancel) return
      if (!this.#isFailing) this.#dependencies.logger.warn('the option join gave no addresses; asking again', { error })
      this.#isFailing = true
    }
    if (poll !== this.#cancel) return
    this.#seeds = seeds.slice(0, ADDRESSES_MAX)
    this.#round += 1
    this.#pollAfter(PAUSE_MS + this.#dependencies.delayMs())
    this.#dependencies.roundBegan()
  }
}
