/**
 * The durable watermark of a simulated disk: two slots, written in turn some time after the writes that they describe.
 * - A slot is never ahead of the log and epochs that it describes.
 * - Due writes take effect when the watermark is next used, so a write costs no event.
 * Mirrors storage/level/log/durable-watermark.ts.
 */
import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import { sameZxid, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'

export interface Mark {
  readonly generation: number
  readonly zxid: Zxid
  readonly epochs: Epochs
  readonly committed?: Zxid | undefined
}

export const MARK_DELAY_MS = 50

export class SimulatedMark {
  /** Undefined if torn or rotten. */
  readonly #slots: [Mark | undefined, Mark | undefined]
  #newest: 0 | 1 = 0
  #truth: Mark
  #writeAt: number | undefined

  constructor(mark: Mark) {
    this.#truth = mark
    this.#slots = [mark, mark]
  }

  /** The described state has advanced. The file follows later. */
  advance(part: Partial<Mark>, now: number): void {
    this.settle(now)
    this.#move(part)
    this.#writeAt ??= now + MARK_DELAY_MS
  }

  /** Does nothing if the commit point is the same. */
  markCommitted(committed: Zxid, now: number): void {
    if (!sameZxid(committed, this.#truth.committed ?? ZERO)) this.advance({ committed }, now)
  }

  /** Writes the file at once. */
  write(part: Partial<Mark>): void {
    this.#move(part)
    this.#write()
  }

  /** Performs the writes that are due by now. */
  settle(now: number): void {
    if (this.#writeAt !== undefined && this.#writeAt <= now) this.#write()
  }

  /** The power fails, perhaps during a write. What was not written is lost. */
  crash(now: number, outcome: 'absent' | 'torn' | 'kept'): void {
    this.settle(now)
    if (this.#writeAt !== undefined && outcome !== 'absent') {
      this.#write()
      if (outcome === 'torn') this.spoil('newest')
    }
    this.#writeAt = undefined
  }

  get pending(): boolean {
    return this.#writeAt !== undefined
  }

  /** The watermark as it would be read, or undefined if neither slot is readable. */
  read(): Mark | undefined {
    return this.#slots[this.#newest] ?? this.#slots[1 - this.#newest]
  }

  get intact(): boolean {
    return this.#slots.every(slot => slot !== undefined)
  }

  spoil(which: 'newest' | 'other' | 'both'): void {
    if (which !== 'other') this.#slots[this.#newest] = undefined
    if (which !== 'newest') this.#slots[1 - this.#newest] = undefined
  }

  /** After a start, the watermark continues from what was readable. */
  reopen(): void {
    if (this.#slots[this.#newest] === undefined) this.#newest = this.#newest === 0 ? 1 : 0
    this.#truth = this.#slots[this.#newest]!
  }

  #move({ generation, zxid, epochs, committed }: Partial<Mark>): void {
    const before = this.#truth
    this.#truth = {
      generation: generation ?? before.generation,
      zxid: zxid ?? before.zxid,
      epochs: epochs === undefined ? before.epochs : { accepted: epochs.accepted, current: epochs.current },
      committed: committed ?? before.committed,
    }
  }

  #write(): void {
    this.#newest = this.#newest === 0 ? 1 : 0
    this.#slots[this.#newest] = this.#truth
    this.#writeAt = undefined
  }
}
