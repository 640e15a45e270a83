/** The past states of znodes in a memory store. The rules: ../znode-history.ts. */

import { piecesFor, statesIn } from '../../model/codec/history-piece.js'
import type { HistoryPiece } from '../../model/tree/history-piece.js'
import type { ReplacedZnode } from '../../model/tree/replaced-znode.js'
import { ZERO, type Zxid } from '../../model/zxid.js'
import { type HistoryLimits, outdated, type ReplacedQuery, type ZnodeHistory } from '../znode-history.js'

export class MemoryZnodeHistory implements ZnodeHistory {
  readonly #limits: HistoryLimits
  #since: Zxid = ZERO
  /** In the order of zxids. */
  #pieces: HistoryPiece[] = []

  constructor(limits: HistoryLimits) {
    this.#limits = limits
  }

  get since(): Zxid {
    return this.#since
  }

  add(replaced: readonly HistoryPiece[], now: number): void {
    this.#pieces = this.#pieces.concat(replaced)
    const gone = this.#pieces.splice(0, outdated(this.#pieces, this.#limits, now))
    this.#since = gone.at(-1)?.last ?? this.#since
  }

  /** A snapshot has replaced the tree. */
  restart(since: Zxid): void {
    this.#since = since
    this.#pieces = []
  }

  async *read(query: ReplacedQuery): AsyncIterable<readonly ReplacedZnode[]> {
    for (const { states } of piecesFor(this.#pieces, query)) yield statesIn(states, query)
  }
}
