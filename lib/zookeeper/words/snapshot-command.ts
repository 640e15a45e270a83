/**
 * The command `snapshot` sends all data of this peer as a file that Apache ZooKeeper can load.
 *
 * - The client must authenticate as an identity that has all permissions on the root.
 * - One snapshot is sent at a time. It is cancelled when its connection closes.
 * - Its zxids are of low epochs. ZooKeeper's leaders skip no epochs, so in high ones their fences would go back.
 * ZooKeeper: SnapshotCommand, 3.9.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import type { Credentials } from '../../host/clients/root-access.ts'
import { inLowEpoch } from '../../model/fence.ts'
import { formatZxid } from '../../model/zxid.ts'
import { plainAddress } from '../server/listening.ts'
import { answerJson } from './json-text.ts'
import { SnapshotFile, type SnapshotSource } from './snapshot-file.ts'

export interface SnapshotDependencies {
  /** The error code for these credentials. Undefined if they allow a snapshot. */
  refusal(credentials: Credentials): 'AUTH_FAILED' | 'NO_AUTH' | undefined
  /** The whole state, as of this call or a little later. */
  wholeState(): Promise<SnapshotSource & { close(): Promise<void> }>
}

export class SnapshotCommand {
  readonly #dependencies: SnapshotDependencies
  #inFlight: Promise<void> | undefined

  constructor(dependencies: SnapshotDependencies) {
    this.#dependencies = dependencies
  }

  /** Rejects if the snapshot is not sent completely, for example because the client disconnected. */
  async answer(request: IncomingMessage, response: ServerResponse, query: URLSearchParams): Promise<void> {
    const refusal = this.#refusal(request)
    if (refusal !== undefined) return answerJson(response, refusal[0], { command: 'snapshot', error: refusal[1] })
    this.#inFlight = this.#send(request, response, query)
    try {
      await this.#inFlight
    } finally {
      this.#inFlight = undefined
    }
  }

  /** Resolves when no snapshot is in progress. */
  async settled(): Promise<void> {
    await this.#inFlight?.catch(() => {})
  }

  #refusal({ headers, socket }: IncomingMessage): [status: number, error: string] | undefined {
    const { authorization } = headers
    if (authorization === undefined) return [401, 'Auth info is missing for the command']
    const [scheme = '', auth = '', ...more] = authorization.split(' ')
    const credentials = { scheme, auth: Buffer.from(auth), address: plainAddress(socket.remoteAddress) }
    const refusal = more.length > 0 ? 'AUTH_FAILED' : this.#dependencies.refusal(credentials)
    if (refusal === 'AUTH_FAILED') return [401, 'Not authenticated']
    if (refusal === 'NO_AUTH') return [403, 'Not authorized']
    return this.#inFlight === undefined ? undefined : [429, 'Another snapshot is in progress']
  }

  async #send({ method, socket }: IncomingMessage, response: ServerResponse, query: URLSearchParams): Promise<void> {
    // The client is waiting for this peer, so it must not time out as idle.
    const { timeout = 0 } = socket
    socket.setTimeout(0)
    const state = await this.#dependencies.wholeState()
    try {
      const file = await SnapshotFile.of(state, query.get('keepZxids') === 'true' ? undefined : inLowEpoch)
      socket.setTimeout(timeout)
      response.setHeader('last_zxid', formatZxid(file.zxid))
      response.setHeader('snapshot_size', file.bytes)
      if (query.get('streaming') === 'false') return answerJson(response, 200, { command: 'snapshot', error: null })
      response.writeHead(200, { 'content-type': 'application/octet-stream', 'content-length': file.bytes })
      if (method === 'HEAD') response.end()
      else await pipeline(file.contents(), response)
    } finally {
      await state.close()
    }
  }
}
