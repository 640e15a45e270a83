/**
 * The numbers of sequential znodes. A parent counts in 32 signed bits: after 2147483647 come -2147483648, and later -1
 * and 0. So numbers are compared as serial numbers (RFC 1982), which is right while they are less than 2³¹ apart.
 */

/** `%010d`: the sign counts as one of the ten places. */
const SUFFIX = /^(?:\d{10}|-\d{9,10})$/

/**
 * The number of a sequential znode, from the text that the server appended. Undefined for any other text.
 * Cut the name after its known label: only the label tells its own last `-` from a sign.
 *
 * @example sequenceOf('-000000005') // -5
 */
export function sequenceOf(suffix: string): number | undefined {
  return SUFFIX.test(suffix) ? Number(suffix) : undefined
}

/** Negative if the znode with the number `a` was created before its sibling with the number `b`. */
export function compareSequence(a: number, b: number): number {
  return (a - b) | 0
}
