/**
 * Encodes the replaced states of znodes into pieces, and looks them up. docs/internals/format.md "Znode history".
 * A txn is never split between two pieces.
 */

import type { HistoryPiece, PieceSummary, ReplacedQuery, ReplacedZnode } from '../tree/history-piece.ts'
import { joinPath } from '../tree/path.ts'
import { isAfter, sameZxid, ZERO, type Zxid } from '../zxid.ts'
import { asBuffer, CborReader } from './cbor-reader.ts'
import { CborWriter } from './cbor-writer.ts'
import { uint32At } from './checksum.ts'
import { readSession, readZxid } from './field-codec.ts'
import { FILTER_BYTES, mayHavePath } from './path-filter.ts'
import { COLUMNS_MAGIC, readColumns, StateColumns } from './state-columns.ts'
import { readZnode, SharedParts } from './tree-codec.ts'

const PIECE_CHANGES = 500
const PIECE_BYTES = 256 * 1024
/** Room for many pieces, so that few are moved while they grow. */
const SLAB_BYTES = 2 * 1024 * 1024
/** The open piece often has few states, and its writer grows if it has more. */
const OPEN_SLAB_BYTES = 2048
/** Enough for the states of one checkpoint, with the default of `checkpointLogBytes`. */
const SPARE_SLABS_MAX = 16
/** Filters are long-lived. Allocated one by one, they slowed down all other `malloc` calls (measured). */
const FILTERS_AT_ONCE = 128
const BYTES_EACH = 64
/** A history drops whole pieces, so one piece is at most this share of a limit. */
const LIMIT_SHARE = 1 / 4

export class PieceWriter {
  readonly #spare = new Set<ArrayBufferLike>()
  #open = new StateColumns()
  #writer = this.#newWriter()
  #emptyFilters = new Uint8Array(0)
  #full: HistoryPiece[] = []
  /** The open piece, encoded for queries. Valid until the next `add`. */
  #encodedOpen: HistoryPiece | undefined
  #last: Zxid = ZERO
  #time = 0
  #bytes = 0
  readonly #changesMax: number
  readonly #bytesMax: number

  /** @param limits those of the history */
  constructor(limits?: Pick<PieceSummary, 'changes' | 'bytes'>) {
    this.#changesMax = limits ? Math.min(PIECE_CHANGES, limits.changes * LIMIT_SHARE) : PIECE_CHANGES
    this.#bytesMax = limits ? Math.min(PIECE_BYTES, limits.bytes * LIMIT_SHARE) : PIECE_BYTES
  }

  /** States must be added in zxid order. */
  add(replaced: ReplacedZnode): void {
    const { zxid, time } = replaced
    const isFull = this.#open.count >= this.#changesMax || this.#bytes >= this.#bytesMax
    if (isFull && !sameZxid(zxid, this.#last)) this.#finish()
    this.#open.add(replaced)
    this.#encodedOpen = undefined
    this.#last = zxid
    this.#time = time
    this.#bytes += bytesOfState(replaced)
  }

  /** Everything since the last `take`. */
  get pieces(): readonly HistoryPiece[] {
    if (this.#open.count === 0) return this.#full
    this.#encodedOpen ??= this.#encodeOpen(new CborWriter(OPEN_SLAB_BYTES), new Uint8Array(FILTER_BYTES))
    return [...this.#full, this.#encodedOpen]
  }

  /** Call it between two txns. Later pieces share no slab with these. */
  take(): readonly HistoryPiece[] {
    if (this.#open.count > 0) this.#finish()
    const taken = this.#full
    this.#full = []
    this.#writer = this.#newWriter()
    return taken
  }

  /**
   * Lets later pieces overwrite what one `take` returned. A new slab costs page faults and hastens the next full
   * garbage collection.
   */
  recycle(taken: readonly HistoryPiece[]): void {
    for (const { states } of taken)
      if (states.buffer.byteLength === SLAB_BYTES && this.#spare.size < SPARE_SLABS_MAX) this.#spare.add(states.buffer)
  }

  #newWriter(): CborWriter {
    return new CborWriter(SLAB_BYTES, bytes => {
      const [spare] = this.#spare
      if (spare?.byteLength !== bytes) return Buffer.allocUnsafeSlow(bytes)
      this.#spare.delete(spare)
      return Buffer.from(spare)
    })
  }

  #finish(): void {
    if (this.#emptyFilters.length === 0) this.#emptyFilters = new Uint8Array(FILTERS_AT_ONCE * FILTER_BYTES)
    this.#full.push(this.#encodeOpen(this.#writer, this.#emptyFilters.subarray(0, FILTER_BYTES)))
    this.#emptyFilters = this.#emptyFilters.subarray(FILTER_BYTES)
    this.#open = new StateColumns(this.#open)
    this.#bytes = 0
  }

  #encodeOpen(writer: CborWriter, filter: Uint8Array): HistoryPiece {
    this.#open.addPaths(filter)
    writer.begin()
    this.#open.write(writer)
    return {
      last: this.#last,
      time: this.#time,
      changes: this.#open.count,
      bytes: this.#bytes,
      filter,
      states: writer.finish(),
    }
  }
}

/** As the limits of a history count them. */
export function bytesOfState({ path, before }: ReplacedZnode): number {
  return path.length + (before?.data?.length ?? 0) + BYTES_EACH
}

/** @param states in zxid order */
export function piecesOf(states: readonly ReplacedZnode[]): HistoryPiece[] {
  const writer = new PieceWriter()
  for (const state of states) writer.add(state)
  return writer.pieces.map(copyOfPiece)
}

/** The copy keeps no slab alive, and outlasts `recycle`. */
export function copyOfPiece(piece: HistoryPiece): HistoryPiece {
  return { ...piece, states: new Uint8Array(piece.states) }
}

/** Leaves out the states that were replaced up to a zxid, which may lie inside a piece. */
export function piecesAfter(pieces: readonly HistoryPiece[], after: Zxid): HistoryPiece[] {
  const [first, ...others] = pieces.filter(({ last }) => isAfter(last, after))
  return first ? [...piecesOf(statesIn(first.states, { path: '/', recursive: true, after })), ...others] : []
}

/**
 * The pieces that may contain states for a query, in the query's order.
 * @example for (const piece of piecesFor(kept, query)) yield statesIn(piece.states, query)
 */
export function piecesFor<Piece extends PieceSummary>(pieces: readonly Piece[], query: ReplacedQuery): Piece[] {
  const { path, recursive, after, newestFirst } = query
  const below = joinPath(path, '')
  const found = pieces.filter(
    ({ last, filter }) =>
      isAfter(last, after) && (mayHavePath(filter, path) || (recursive && mayHavePath(filter, below))),
  )
  return newestFirst ? found.reverse() : found
}

/** The states of one piece that match a query, in the query's order. Throws DATA_CORRUPT. */
export function statesIn(states: Uint8Array, query: ReplacedQuery): ReplacedZnode[] {
  const below = joinPath(query.path, '')
  const wanted = (path: string, zxid: Zxid) =>
    (path === query.path || (query.recursive && path.startsWith(below))) && isAfter(zxid, query.after)
  const read = states[0] === COLUMNS_MAGIC ? readColumns : readLegacyStates
  const found = read(asBuffer(states), wanted)
  return query.newestFirst ? found.reverse() : found
}

/**
 * As `readColumns`, for the legacy layout, which has one length-prefixed state after another.
 * Such pieces are never converted: a storage keeps the bytes that it was given.
 */
function readLegacyStates(frame: Buffer, wanted: (path: string, zxid: Zxid) => boolean): ReplacedZnode[] {
  const reader = new CborReader(frame, 0, 0, 'DATA_CORRUPT')
  const shared = new SharedParts()
  const found: ReplacedZnode[] = []
  for (let end = 0; end < frame.length;) {
    const start = end + 4
    end = start + uint32At(frame, end)
    if (end > frame.length) reader.fail('a replaced state longer than its piece')
    reader.reset(frame, start, end)
    const path = reader.text()
    const zxid = readZxid(reader)
    if (!wanted(path, zxid)) continue
    const time = reader.uint53()
    const session = readSession(reader)
    const before = reader.at === end ? undefined : readZnode(frame, reader.at, end, 0, shared)
    found.push({ path, before, zxid, time, session })
  }
  return found
}
