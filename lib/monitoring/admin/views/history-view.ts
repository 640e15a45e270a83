/** The earlier values of a znode. Only a peer in this process has them, and only with `historyKept`. */
import type { PastData } from '../../../client/calls/history.js'
import type { Client } from '../../../client/client.js'
import type { HistoryRow, HistoryView } from '../page/answers.js'
import { hexOf, previewOf, unless } from './tree-reads.js'

export const HISTORY_SHOWN = 10
export const HISTORY_SHOWN_MAX = 200

export async function historyView(zk: Client, path: string, limit: number): Promise<HistoryView> {
  // The system's znodes have no history.
  if (`${path}/`.startsWith('/zookeeper/')) return { kept: true, rows: [], hasMore: false }
  const changes = await unless(['UNIMPLEMENTED'], zk.history(path, { limit }))
  if (changes === undefined) return { kept: false, rows: [], hasMore: false }
  const rows = changes
    .filter(({ kind }) => kind !== 'aclChanged')
    .map(
      ({ zxid, time, after }): HistoryRow => (after === undefined ? { zxid: hexOf(zxid), time } : rowOf(after, zxid)),
    )
  // The value that the oldest change replaced. Its own zxid may be older than the history.
  const oldest = changes.at(-1)
  if (oldest?.before !== undefined) rows.push(rowOf(oldest.before, oldest.zxid - 1n))
  return { kept: true, rows, hasMore: changes.length === limit && limit < HISTORY_SHOWN_MAX }
}

function rowOf({ value, stat }: PastData<Uint8Array>, zxid: bigint): HistoryRow {
  const { mtime: time, version, dataLength, ephemeralOwner } = stat
  const state = { version, dataLength, preview: previewOf(value), ephemeral: ephemeralOwner !== 0n }
  return { zxid: hexOf(zxid), time, state }
}
