/** Tells whether a path leads to another file than before. */
import type { BigIntStats } from 'node:fs'

/**
 * A snapshot keeps inode and time of birth, and has another device. Some network file systems renumber their inodes,
 * and some report the last change as the time of birth. So both must differ, unless there is no time of birth.
 */
export function isOtherFile(first: BigIntStats, now: BigIntStats): boolean {
  const hasSameBirth = now.birthtimeNs !== 0n && now.birthtimeNs === first.birthtimeNs
  return now.dev !== first.dev || (now.ino !== first.ino && !hasSameBirth)
}
