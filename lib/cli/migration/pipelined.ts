/** Keeps many requests of one session in flight, so that a migration does not need one round trip per znode. */

/** The size of an answer to a read is not known before. */
const IN_FLIGHT_MAX = 256
/** Each round of writes waits for the store, which may be far away. */
const SIZED_IN_FLIGHT_MAX = 2048
/** Well below the `pendingBytesMax` of a client. */
const BYTES_MAX = 8 * 1024 * 1024

interface Pipelining<T> {
  readonly signal: AbortSignal | undefined
  /** The payload size of an item's request, if it is a write. */
  readonly bytesOf?: (item: T) => number
}

/**
 * Calls `send` for each item, in order. A session performs requests in that order.
 * Rejects with the error of the first failed item, once all requests in flight have completed.
 */
export async function pipelined<T>(
  items: Iterable<T>,
  { signal, bytesOf }: Pipelining<T>,
  send: (item: T) => Promise<unknown>,
): Promise<void> {
  const countMax = bytesOf === undefined ? IN_FLIGHT_MAX : SIZED_IN_FLIGHT_MAX
  let sent: Promise<unknown>[] = []
  let bytes = 0
  const settle = async () => {
    for (const result of await Promise.allSettled(sent)) if (result.status === 'rejected') throw result.reason
    signal?.throwIfAborted()
    sent = []
    bytes = 0
  }
  signal?.throwIfAborted()
  for (const item of items) {
    sent.push(send(item))
    bytes += bytesOf?.(item) ?? 0
    if (sent.length === countMax || bytes >= BYTES_MAX) await settle()
  }
  await settle()
}
