/** Repeats the write of one znode after a lost connection, so that a member that stops fails no change (W24). */

import { acrossConnections, isConnectionLoss } from '../../calls/consumer-list.ts'
import type { Client } from '../../client.ts'
import { except } from '../../session/reply-error.ts'
import type { Stat } from '../../values/stat.ts'

/** Any failure after a loss gives that loss, because the lost write may have taken effect. */
export async function repeatLostWrite<T>(write: (loss: Error | undefined) => Promise<T>): Promise<T> {
  let loss: Error | undefined
  const attempt = () =>
    write(loss).catch(error => {
      if (isConnectionLoss(error)) loss ??= error
      throw error
    })
  return acrossConnections(attempt).catch(error => {
    throw loss ?? error
  })
}

interface Write {
  readonly path: string
  /** Null deletes the znode. */
  readonly data: Uint8Array | null
  /** As it was read before. Undefined if it was missing. */
  readonly before: Stat | undefined
  readonly signal: AbortSignal
}

/** Repeats `write` only while the znode is unchanged. Resolves with its new stat, or undefined after a deletion. */
export function writeOnce(
  zk: Client,
  { path, data, before, signal }: Write,
  write: () => Promise<Stat | undefined>,
): Promise<Stat | undefined> {
  return repeatLostWrite(async loss => {
    if (loss === undefined) return write()
    const now = await except('NO_NODE', zk.get(path, { signal, fresh: true }))
    if (now?.stat.mzxid === before?.mzxid) return write()
    if (now && data ? Buffer.compare(now.value ?? Buffer.of(), data) === 0 : !now && !data) return now?.stat
    throw loss
  })
}
