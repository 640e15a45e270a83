/** The cheapest way to bring changes into the store, as pure functions. All sizes are compressed. */
import { DAY_MS } from '../../../model/timing.ts'
import { bytesOf, type Layer } from '../../../store/backup-index.ts'

export interface UploadFacts {
  /** The base and the uploaded changes of the latest backup. */
  readonly uploads: readonly Pick<Layer, 'bytes'>[]
  /** Of the changes since the last of them. */
  readonly bytes: number
  /** So many uploads must stay, because the leader does not know the changes after an earlier one. @default 1 */
  readonly keepsMin?: number
  /** The inline changes that were sent since the last upload, if the store's requests cost nothing. @default 0 */
  readonly resentBytes?: number
  /** False if answers wait, or the last base was too recent for this store. */
  readonly allowsBase: boolean
  readonly limits: { readonly maxBytes: number; readonly inlineBytesMax: number }
}

/** `keeps`: so many uploads stay, and one upload of all changes since then replaces the others. */
export type UploadPlan = 'inline' | 'base' | { readonly keeps: number }

/** Inline changes are sent again with each write of the index. */
const INLINE_BYTES = 4096
/** After so many, an upload costs less time than to encode old changes again for each group. */
const RESENT_BYTES = 32 * 1024
/** Answers wait for a merge. It takes at most this share of the base, within these bounds. */
const MERGED = { share: 1 / 16, min: 64 * 1024, max: 1024 * 1024 }
/** The data in a backup that its own changes have replaced: a share of the next base, and a lower bound. */
const REPLACED = { share: 1 / 4, min: 64 * 1024 }
/** Each upload makes the index larger, and a restore slower. */
const UPLOADS_MAX = 32

export function planUpload(facts: UploadFacts): UploadPlan {
  const { uploads, bytes, keepsMin = 1, resentBytes = 0, allowsBase, limits } = facts
  if (bytesOf(uploads) + bytes > totalBytesMax(uploads[0]!.bytes, limits.maxBytes)) return 'base'
  if (bytes <= Math.min(INLINE_BYTES, limits.inlineBytesMax) && resentBytes < RESENT_BYTES) return 'inline'
  // Smaller changes must not wait for a base. It follows them (`isBaseDue`).
  if (allowsBase && bytes >= uploads[0]!.bytes) return 'base'
  // Uploads of a similar size merge, so a change is sent again only a logarithmic number of times.
  let [keeps, merged] = [uploads.length, bytes]
  const mergedMax = Math.min(MERGED.max, Math.max(MERGED.min, MERGED.share * uploads[0]!.bytes))
  const merges = (size: number) => size < 1.5 * merged && merged + size <= mergedMax
  while (keeps > keepsMin && merges(uploads[keeps - 1]!.bytes)) merged += uploads[--keeps]!.bytes
  return { keeps }
}

/** Whether a new base should follow the changes that were just uploaded. */
export function isBaseDue(uploads: UploadFacts['uploads'], baseAgeMs: number, maxBytes: number): boolean {
  const [baseBytes, total] = [uploads[0]!.bytes, bytesOf(uploads)]
  // Only a base shows whether the tree has passed the size at which `health()` warns.
  const growthMax = baseBytes <= maxBytes / 2 && total > maxBytes / 2 ? 1.125 : 2
  // The other half of the room is for the changes during the upload of the base.
  if (total > (baseBytes + totalBytesMax(baseBytes, maxBytes)) / 2) return true
  // With a base each day, deleted data leave the store, and the former backup stays recent.
  return total >= growthMax * baseBytes || uploads.length >= UPLOADS_MAX || baseAgeMs > DAY_MS
}

/**
 * For a store that does not tell its free space. Unless the next base is known to have room, changes that only replace
 * data wait for it. So room for two and a half backups is enough.
 * @param total of the latest backup with these changes
 * @param room a full store frees `formerBytes` for a base, and has held `knownBytes` at one time
 */
export function mustAwaitBase(
  total: number,
  nextBaseBytes: number,
  room: { readonly formerBytes: number; readonly knownBytes: number },
): boolean {
  if (room.formerBytes >= 1.125 * nextBaseBytes || room.knownBytes >= total + nextBaseBytes) return false
  return total - nextBaseBytes > Math.max(REPLACED.min, REPLACED.share * nextBaseBytes)
}

/** Changes can follow a base at the limit too, so that deletes are stored. */
function totalBytesMax(baseBytes: number, maxBytes: number): number {
  return Math.max(maxBytes, baseBytes + maxBytes / 4)
}
