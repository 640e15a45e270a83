/**
 * The last replaced states of a leader, for the frames of its journal. A frame adds a few states to the znode history,
 * and finding them in the open piece would encode and decode hundreds.
 */
import { piecesOf } from '../../model/codec/history-piece.ts'
import type { HistoryPiece, ReplacedZnode } from '../../model/tree/history-piece.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'

const BYTES_MAX = 128 * 1024
/** What a state counts beside its path and data. */
const BYTES_EACH = 256

export class RecentStates {
  /** It has all states that were replaced after this zxid. Undefined while it collects none. */
  #after: Zxid | undefined
  #states: ReplacedZnode[] = []
  #bytes = 0

  /** Collects from this zxid on, unless it does already. */
  begin(applied: Zxid): void {
    this.#after ??= applied
  }

  add(state: ReplacedZnode): void {
    if (this.#after === undefined) return
    this.#states.push(state)
    this.#bytes += bytesOf(state)
    if (this.#bytes > BYTES_MAX) this.end()
  }

  /** The states between two zxids, or undefined if it lacks some. It forgets the earlier ones. */
  between(after: Zxid, until: Zxid): HistoryPiece[] | undefined {
    if (this.#after === undefined || isAfter(this.#after, after)) return undefined
    this.#after = after
    this.#states = this.#states.filter(({ zxid }) => isAfter(zxid, after))
    this.#bytes = this.#states.reduce((sum, state) => sum + bytesOf(state), 0)
    return piecesOf(this.#states.filter(({ zxid }) => !isAfter(zxid, until)))
  }

  end(): void {
    this.#after = undefined
    this.#states = []
    this.#bytes = 0
  }
}

function bytesOf({ path, before }: ReplacedZnode): number {
  return BYTES_EACH + path.length + (before?.data?.length ?? 0)
}
