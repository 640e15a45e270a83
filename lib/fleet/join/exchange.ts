/**
 * One join request and its response. They use a connection of the peers' transport, so its secret or TLS applies.
 * - Each direction has two frames, a head and the message, because a first frame is limited to 4 KiB.
 * - Both sides close the connection within a deadline.
 */

import {
  type JoinRequest,
  type JoinResponse,
  type PeerDescription,
  refused,
  type SendRequest,
} from '../../host/contracts/join-messages.ts'
import { provesHost } from '../../host/links/link-errors.ts'
import type { ResolvedPeerOptions } from '../../host/options/peer-options.ts'
import { JOIN_REQUEST_MS } from '../../model/timing.ts'
import {
  encodeRefusal,
  HANDSHAKE_HEAD_BYTES,
  handshakeKindOf,
  handshakeKinds,
  refusalIn,
  writeHandshakeHead,
} from '../../platform/transport/handshake.ts'
import type { Connection, ConnectionHandlers, Transport } from '../../platform/transport/transport.ts'
import { isConnectionRefused } from '../../platform/transport/transport-errors.ts'
import { onAbort, within } from '../../platform/waits.ts'
import { decodeJoinRequest, decodeJoinResponse, encodeJoinMessage } from './message-codec.ts'

export type ExchangeDependencies = Pick<ResolvedPeerOptions, 'ensemble' | 'clock' | 'transport'>
type Respond = (request: JoinRequest) => Promise<JoinResponse>

export function requester(
  { ensemble, clock, transport }: ExchangeDependencies,
  self: () => PeerDescription,
): SendRequest {
  return (address, body, outer) =>
    within(clock, JOIN_REQUEST_MS, outer, async signal => {
      let connection: Connection | undefined
      try {
        connection = await transport!.dial(address, { signal })
        const answer = receive(connection, signal)
        send(connection, { ...body, ensemble, from: self() })
        const response = decodeJoinResponse(await answer)
        return response.kind === 'refused' ? { ...response, isReached: true } : response
      } catch (error) {
        if (signal.aborted) return refused(`no answer within ${JOIN_REQUEST_MS} ms`)
        const isReached = connection !== undefined
        return { ...refused(error), isReached, isVacant: !isReached && isConnectionRefused(error) }
      } finally {
        connection?.destroy()
      }
    })
}

/** The handlers for an incoming connection whose head frame has arrived. */
export function answerOn(
  connection: Connection,
  dependencies: ExchangeDependencies,
  respond: Respond,
): ConnectionHandlers {
  const cancelDeadline = dependencies.clock.schedule(JOIN_REQUEST_MS, () => connection.destroy())
  const answerTo = async (bytes: Uint8Array): Promise<JoinResponse> => {
    const request = decodeJoinRequest(bytes)
    const { address } = request.from
    if (request.ensemble !== dependencies.ensemble)
      return refused(`it belongs to the ensemble '${dependencies.ensemble}'`)
    if (!provesHost(connection, address)) return refused(`the certificate does not name the host of ${address}`)
    return respond(request)
  }
  let hasRequest = false
  return {
    frame(bytes) {
      if (hasRequest) return connection.destroy()
      hasRequest = true
      void answerTo(bytes)
        .catch(refused)
        .then(answer => {
          send(connection, answer)
          connection.close()
        })
    },
    closed: cancelDeadline,
    drained() {},
  }
}

function isHead(frame: Uint8Array): boolean {
  return handshakeKindOf(frame) === handshakeKinds.joinRequest
}

function send(connection: Connection, message: JoinRequest | JoinResponse): void {
  const head = new Uint8Array(HANDSHAKE_HEAD_BYTES)
  writeHandshakeHead(head, handshakeKinds.joinRequest)
  connection.send([head])
  connection.send([encodeJoinMessage(message)])
}

function receive(connection: Connection, signal: AbortSignal): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    let hasHead = false
    connection.start({
      frame(bytes) {
        if (hasHead) resolve(Uint8Array.from(bytes))
        else if (isHead(bytes)) hasHead = true
        else reject(new Error(refusalIn(bytes)))
      },
      closed: error => reject(error ?? new Error('the connection was closed')),
      drained() {},
    })
    if (signal.aborted) reject(signal.reason)
    else onAbort(signal, () => reject(signal.reason))
  })
}

/**
 * The transport of a peer that listens before it has an id. It answers join requests until the host calls `listen`.
 * The host then gets all new connections. The port stays open during the handover.
 */
export class JoinListener implements Transport {
  readonly #dependencies: ExchangeDependencies
  readonly #transport: Transport
  #listeners: Parameters<Transport['listen']> | undefined

  constructor(dependencies: ExchangeDependencies) {
    this.#dependencies = dependencies
    this.#transport = dependencies.transport!
  }

  get address(): string {
    return this.#transport.address
  }

  answerWith(respond: Respond): Promise<void> {
    return this.listen(connection => this.#receive(connection, respond))
  }

  /** A second call replaces the listeners. */
  async listen(...listeners: Parameters<Transport['listen']>): Promise<void> {
    const listens = this.#listeners !== undefined
    this.#listeners = listeners
    if (listens) return
    await this.#transport.listen(
      connection => this.#listeners![0](connection),
      refused => this.#listeners![1]?.(refused),
    )
  }

  storeKeys(): readonly Uint8Array[] | undefined {
    return this.#transport.storeKeys?.()
  }

  listedKeys(): readonly Uint8Array[] | undefined {
    return this.#transport.listedKeys?.()
  }

  understands(address: string): boolean {
    return this.#transport.understands(address)
  }

  dial(...target: Parameters<Transport['dial']>): Promise<Connection> {
    return this.#transport.dial(...target)
  }

  close(): Promise<void> {
    return this.#transport.close()
  }

  #receive(connection: Connection, respond: Respond): void {
    const cancelDeadline = this.#dependencies.clock.schedule(JOIN_REQUEST_MS, () => connection.destroy())
    let request: ConnectionHandlers | undefined
    connection.start({
      frame: bytes => {
        if (request !== undefined) request.frame(bytes)
        else if (isHead(bytes)) request = answerOn(connection, this.#dependencies, respond)
        else {
          connection.send([encodeRefusal({ code: 'CLOSED', reason: 'the peer at this address has not joined yet' })])
          connection.close()
        }
      },
      closed: error => {
        cancelDeadline()
        request?.closed(error)
      },
      drained() {},
    })
  }
}
