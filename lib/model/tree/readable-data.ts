/**
 * The largest data that a Java client can read.
 * The client refuses an answer of `jute.maxbuffer` bytes or more. Some versions accept exactly that many.
 * An answer contains the data, a header (16 bytes), a length (4) and the Stat (68).
 *
 * @param juteMaxBuffer of the client, in bytes. @default 1_048_575, as in ZooKeeper
 * @example readableByJava() // 1_048_486
 */
export function readableByJava(juteMaxBuffer = 0xfffff): number {
  return Math.max(1, juteMaxBuffer - 1 - 16 - 4 - 68)
}
