/** The cheapest way to bring changes into the store, as pure functions. All sizes are compressed. */
import { DAY_MS } from '../../../model/timing.js'
import { bytesOf, type Layer } from '../../../store/backup-index.js'

export interface UploadFacts {
  /** The base and the uploaded changes of the latest backup. */
  readonly uploads: readonly Pick<Layer, 'bytes'>[]
  /** Of the changes since the last of them. */
  readonly bytes: number
  /** False if there is no time for a base, or the last one was too recent for this store. */
  readonly allowsBase: boolean
  readonly limits: { readonly maxBytes: number; readonly inlineBytesMax: number }
}

/** `keeps`: so many uploads stay, and one upload of all changes since then replaces the others. */
export type UploadPlan = 'inline' | 'base' | { readonly keeps: number }

/** Inline changes are sent again with each write of the index. */
const INLINE_BYTES = 4096
/** A larger merge would delay the next changes. */
const MERGED_BYTES_MAX = 1024 * 1024
/** Each upload makes the index larger, and a restore slower. */
const UPLOADS_MAX = 32

export function planUpload({ uploads, bytes, allowsBase, limits }: UploadFacts): UploadPlan {
  if (bytesOf(uploads) + bytes > limits.maxBytes) return 'base'
  if (bytes <= Math.min(INLINE_BYTES, limits.inlineBytesMax)) return 'inline'
  // Smaller changes must not wait for a base. It follows them (`isBaseDue`).
  if (allowsBase && bytes >= uploads[0]!.bytes) return 'base'
  // Uploads of a similar size merge, so a change is sent again only a logarithmic number of times.
  let [keeps, merged] = [uploads.length, bytes]
  const merges = (size: number) => size < 1.5 * merged && merged + size <= MERGED_BYTES_MAX
  while (keeps > 1 && merges(uploads[keeps - 1]!.bytes)) merged += uploads[--keeps]!.bytes
  return { keeps }
}

/** Whether a new base should follow the changes that were just uploaded. */
export function isBaseDue(uploads: UploadFacts['uploads'], baseAgeMs: number, maxBytes: number): boolean {
  const [baseBytes, total] = [uploads[0]!.bytes, bytesOf(uploads)]
  // Only a base shows whether the tree has passed the size at which `health()` warns.
  const growthMax = baseBytes <= maxBytes / 2 && total > maxBytes / 2 ? 1.125 : 2
  // With a base each day, deleted data leave the store, and the former backup stays recent.
  return total >= growthMax * baseBytes || uploads.length >= UPLOADS_MAX || baseAgeMs > DAY_MS
}
