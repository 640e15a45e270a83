/**
 * The revision of settings: the newest mzxid of their znodes, and the sum of their czxids, both in hex.
 *
 * - It is the same at all instances that have the same state of the tree.
 * - A znode with a higher mzxid is new or changed. If the sum of the older znodes differs, one of them is deleted.
 */
import { badArguments } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'

export interface Revision {
  readonly newest: bigint
  readonly sum: bigint
}

/** @example revisionOf([{ czxid: 10n, mzxid: 12n }, { czxid: 11n, mzxid: 11n }]) // 'c-15' */
export function revisionOf(stats: Iterable<Pick<Stat, 'czxid' | 'mzxid'>>): string {
  let [newest, sum] = [0n, 0n]
  for (const { czxid, mzxid } of stats) {
    if (mzxid > newest) newest = mzxid
    sum += czxid
  }
  return `${newest.toString(16)}-${sum.toString(16)}`
}

/** Throws BAD_ARGUMENTS. The error does not quote the text, which may be anything from a form. */
export function parseRevision(text: unknown): Revision {
  const [, newest, sum] = (typeof text === 'string' && /^([\da-f]{1,16})-([\da-f]{1,24})$/.exec(text)) || []
  if (sum === undefined)
    throw badArguments("revision must be the text that the settings give, such as '10000002a-100000007'")
  return { newest: BigInt(`0x${newest}`), sum: BigInt(`0x${sum}`) }
}
