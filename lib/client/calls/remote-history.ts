/** The znode history of a server, by reads of a virtual path. host/clients/history-reads.ts answers them. */
import { ZooKeeperError } from '../../model/errors.ts'
import { HISTORY_PATHS } from '../../model/messages/peer-paths.ts'
import type { ChannelHistory, HistoryAnswerPart } from '../channel/znode-history.ts'
import { except } from '../session/reply-error.ts'
import type { CallScope } from '../session/session-types.ts'
import type { Requests } from './requests.ts'

export function remoteHistory({ whole }: Requests, scope: CallScope): ChannelHistory {
  const readPart = async (query: string, offset: number): Promise<HistoryAnswerPart> => {
    const data = await except(
      'NO_NODE',
      whole.get(`${HISTORY_PATHS}${offset}/${query}`, scope, ({ data }) => data),
    )
    if (data) return JSON.parse(new TextDecoder().decode(data))
    const why = 'the server keeps no history of znodes. It needs vivarium with VIVARIUM_HISTORY_PATHS or historyKept'
    throw new ZooKeeperError('UNIMPLEMENTED', why)
  }
  const readAll = async (query: string): Promise<string> => {
    let { text, checksum, hasMore } = await readPart(query, 0)
    while (hasMore) {
      const next = await readPart(query, text.length)
      if (next.checksum !== checksum) return readAll(query)
      text += next.text
      hasMore = next.hasMore
    }
    return text
  }
  const ask = async (...query: unknown[]) => {
    const { result, error } = JSON.parse(
      await readAll(Buffer.from(JSON.stringify(query)).toString('base64url')),
      withBytes,
    )
    if (error !== undefined) throw new ZooKeeperError(error.code, error.reason, { path: error.path })
    return result
  }
  return {
    at: (...given) => ask('at', ...given),
    changes: (...given) => ask('changes', ...given),
    differences: (...given) => ask('differences', ...given),
  }
}

function withBytes(key: string, value: unknown): unknown {
  return key === 'data' && typeof value === 'string' ? new Uint8Array(Buffer.from(value, 'base64')) : value
}
