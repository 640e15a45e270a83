/**
 * The znode history in a store. It is the appendix of an upload, so it takes no request of its own.
 * - A base has the whole history. Changes have what they add to it, and no appendix if that is nothing.
 * - A subtree is complete only through the appendices that name it, since the members' paths may change.
 * - Changes may begin before the layer that they follow, since they go on during the upload of a base.
 */
import { decodeHistory, encodeHistory } from '../../../model/codec/history-image.ts'
import { piecesAfter, piecesOf } from '../../../model/codec/history-piece.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { coverageAfter, coveredSince } from '../../../model/tree/history-coverage.ts'
import type { HistoryImage, ReplacedZnode } from '../../../model/tree/history-piece.ts'
import { sessionOf, type Znode } from '../../../model/tree/znode.ts'
import { isAfter, later, type Zxid } from '../../../model/zxid.ts'
import { UNREADABLE } from '../../../store/backup-parts.ts'

const CHUNK_BYTES = 128 * 1024

export function* appendixOf(image: HistoryImage): Generator<Uint8Array> {
  const bytes = encodeHistory(image)
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES)
}

function joined(former: HistoryImage, next: HistoryImage, after: Zxid): HistoryImage {
  const paths = next.coverage.map(({ path }) => path)
  const coverage = coverageAfter(former.coverage, paths, after).map(({ path, since }) => {
    // A leader that has joined later continues the earlier layers, unless it lacks changes since the last one.
    const recorded = coveredSince(next.coverage, path, true)!
    return { path, since: isAfter(recorded, after) ? later(recorded, since) : since }
  })
  return { since: former.since, coverage, pieces: [...former.pieces, ...piecesAfter(next.pieces, after)] }
}

/** Adds up the appendices of the layers of one backup. */
export class StoredHistory {
  /** Undefined if the backup has no history. */
  image: HistoryImage | undefined
  /** An appendix could not be read, so the history begins after its layer. */
  isIncomplete = false

  /** @param after the zxid of the layer before. Undefined for the base. */
  add(appendix: readonly Uint8Array[], after?: Zxid): void {
    try {
      if (!appendix.includes(UNREADABLE)) {
        this.#add(Buffer.concat(appendix), after)
        return
      }
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
    }
    this.image = undefined
    this.isIncomplete = true
  }

  #add(bytes: Buffer, after: Zxid | undefined): void {
    if (bytes.length === 0) return
    const [former, next] = [this.image, decodeHistory(bytes)]
    const continues = former !== undefined && after !== undefined && !isAfter(next.since, after)
    this.image = continues ? joined(former, next, after) : next
  }

  /** Lazy, so that it can follow the layers from which it is read. */
  *appendix(): Generator<Uint8Array> {
    if (this.image !== undefined) yield* appendixOf(this.image)
  }

  /** The history after a restore, which deletes the ephemerals among `znodes` at `zxid`. */
  restored(znodes: Iterable<readonly [string, Znode]>, zxid: Zxid, time: number): HistoryImage | undefined {
    const { image } = this
    if (image === undefined) return undefined
    const deleted: ReplacedZnode[] = []
    for (const [path, before] of znodes) {
      const session = sessionOf(before.owner)
      if (session && coveredSince(image.coverage, path, false)) deleted.push({ path, before, zxid, time, session })
    }
    return { ...image, pieces: [...image.pieces, ...piecesOf(deleted)] }
  }
}
