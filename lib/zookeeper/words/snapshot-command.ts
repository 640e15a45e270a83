/**
 * The command `snapshot` sends all data of this peer as a file that Apache ZooKeeper can load.
 *
 * - The client must prove an identity that has all permissions at the root. Otherwise it gets no data.
 * - One snapshot is made at a time. It ends with its connection.
 * ZooKeeper: SnapshotCommand, 3.9.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { formatZxid } from '../../model/zxid.js'
import { plainAddress } from '../server/listening.js'
import { answerJson } from './json-text.js'
import { SnapshotFile, type SnapshotSource } from './snapshot-file.js'

export interface SnapshotPorts {
  /** Why a client with this proof may not have a snapshot. Undefined if it may. */
  refusal(proof: {
    readonly scheme: string
    readonly auth: Uint8Array
    readonly address: string
  }): 'AUTH_FAILED' | 'NO_AUTH' | undefined
  /** The whole state, as of this call or a little later. */
  wholeState(): Promise<SnapshotSource & { close(): Promise<void> }>
}

export class SnapshotCommand {
  readonly #ports: SnapshotPorts
  #underWay: Promise<void> | undefined

  constructor(ports: SnapshotPorts) {
    this.#ports = ports
  }

  /** Rejects if the snapshot is not sent completely, also when the client has left. */
  async answer(request: IncomingMessage, response: ServerResponse, query: URLSearchParams): Promise<void> {
    const refusal = this.#refusal(request)
    if (refusal !== undefined) return answerJson(response, refusal[0], { command: 'snapshot', error: refusal[1] })
    this.#underWay = this.#send(request, response, query.get('streaming') !== 'false')
    try {
      await this.#underWay
    } finally {
      this.#underWay = undefined
    }
  }

  /** Resolves when no snapshot is in progress. */
  async settled(): Promise<void> {
    await this.#underWay?.catch(() => {})
  }

  #refusal({ headers, socket }: IncomingMessage): [status: number, error: string] | undefined {
    const { authorization } = headers
    if (authorization === undefined) return [401, 'Auth info is missing for the command']
    const [scheme = '', auth = '', ...more] = authorization.split(' ')
    const proof = { scheme, auth: Buffer.from(auth), address: plainAddress(socket.remoteAddress) }
    const refusal = more.length > 0 ? 'AUTH_FAILED' : this.#ports.refusal(proof)
    if (refusal === 'AUTH_FAILED') return [401, 'Not authenticated']
    if (refusal === 'NO_AUTH') return [403, 'Not authorized']
    return this.#underWay === undefined ? undefined : [429, 'Another snapshot is under way']
  }

  async #send({ method, socket }: IncomingMessage, response: ServerResponse, streams: boolean): Promise<void> {
    // The client is waiting for this peer, so it must not time out as idle.
    const { timeout = 0 } = socket
    socket.setTimeout(0)
    const state = await this.#ports.wholeState()
    try {
      const file = await SnapshotFile.of(state)
      socket.setTimeout(timeout)
      response.setHeader('last_zxid', formatZxid(state.zxid))
      response.setHeader('snapshot_size', file.bytes)
      if (!streams) return answerJson(response, 200, { command: 'snapshot', error: null })
      response.writeHead(200, { 'content-type': 'application/octet-stream', 'content-length': file.bytes })
      if (method === 'HEAD') response.end()
      else await pipeline(file.contents(), response)
    } finally {
      await state.close()
    }
  }
}
