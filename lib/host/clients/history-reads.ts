/**
 * Answers remote clients' queries of the znode history (client/calls/remote-history.ts).
 * An answer may exceed a frame, so the client reads it in parts. Its last unfinished answer stays in memory,
 * within one limit for all clients. An answer that was dropped is computed again.
 */

import type { ChannelHistory, HistoryAnswerPart } from '../../client/channel/znode-history.ts'
import { HISTORY_LIMIT_MAX } from '../../client/channel/znode-history.ts'
import { crc32 } from '../../model/codec/checksum.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { validatePath } from '../../model/tree/path.ts'
import { isZxid } from '../../model/zxid.ts'

/** In UTF-16 units. A part fits into the smallest usual frame, 1 MiB. */
const PART_LENGTH = 256 * 1024
const DATA_BYTES_MAX = 32 * 1024 * 1024
/** In UTF-16 units. Two of the largest answers fit. */
const KEPT_LENGTH_MAX = 3 * DATA_BYTES_MAX

/** The history as one client may see it. */
export interface RemoteHistory extends ChannelHistory {
  /** Hides the hashes of passwords, as `getAcl` does. */
  masked(acl: Acl): Acl
}

export class HistoryReads {
  /** By client, the least recently read first. */
  readonly #unfinished = new Map<
    AbortSignal,
    { readonly query: string; readonly text: string; readonly checksum: number }
  >()
  readonly #keptLengthMax: number

  constructor(keptLengthMax = KEPT_LENGTH_MAX) {
    this.#keptLengthMax = keptLengthMax
  }

  /**
   * Never rejects.
   * @param wanted what follows HISTORY_PATHS
   * @param client identifies the client, and aborts when it detaches
   */
  async read(history: RemoteHistory, wanted: string, client: AbortSignal): Promise<HistoryAnswerPart> {
    const [digits, query = ''] = wanted.split('/', 2)
    const offset = Number(digits)
    let answer = this.#unfinished.get(client)
    if (offset === 0 || answer?.query !== query) {
      const text = await answerTo(query, history)
      answer = { query, text, checksum: crc32(Buffer.from(text)) }
    }
    const hasMore = offset + PART_LENGTH < answer.text.length
    this.forget(client)
    if (hasMore && !client.aborted) this.#unfinished.set(client, answer)
    this.#trim()
    return { text: answer.text.slice(offset, offset + PART_LENGTH), checksum: answer.checksum, hasMore }
  }

  forget(client: AbortSignal): void {
    this.#unfinished.delete(client)
  }

  #trim(): void {
    let length = 0
    for (const [client, { text }] of [...this.#unfinished].reverse()) {
      if (length > 0 && length + text.length > this.#keptLengthMax) this.forget(client)
      else length += text.length
    }
  }
}

async function answerTo(query: string, history: RemoteHistory): Promise<string> {
  let bytes = 0
  function encoded(this: { data: Uint8Array }, key: string, value: unknown): unknown {
    if (key === 'acl') return history.masked(value as Acl)
    if (key !== 'data' || value === null) return value
    bytes += this.data.length
    if (bytes <= DATA_BYTES_MAX) return Buffer.from(this.data).toString('base64')
    throw new ZooKeeperError('DATA_TOO_LARGE', `these changes have more than ${DATA_BYTES_MAX} bytes. Ask for fewer`)
  }
  try {
    return JSON.stringify(
      { result: await run(JSON.parse(Buffer.from(query, 'base64url').toString()), history) },
      encoded,
    )
  } catch (error) {
    const { code, reason, path } = error instanceof ZooKeeperError ? error : malformed()
    return JSON.stringify({ error: { code, reason, path } })
  }
}

function run([method, path, first, second]: unknown[], history: ChannelHistory): Promise<unknown> {
  if (typeof path !== 'string' || validatePath(path) !== undefined) throw malformed()
  if (method === 'at' && isZxid(first)) return history.at(path, first)
  if (method === 'changes' && typeof first === 'number' && first >= 1 && first <= HISTORY_LIMIT_MAX)
    return history.changes(path, first, second === true)
  if (method === 'differences' && isZxid(first) && (second === null || isZxid(second)))
    return history.differences(path, first, second ?? undefined)
  throw malformed()
}

function malformed(): ZooKeeperError {
  return new ZooKeeperError('BAD_ARGUMENTS', 'the query of the history is malformed')
}
