/**
 * One join request and its response. They use a connection of the peers' transport, so its secret or TLS applies.
 * - Each direction has two frames, a head and the message, because a first frame is limited to 4 KiB.
 * - Both sides close the connection within a deadline.
 */
import { onAbort } from '../../platform/abort-listeners.js'
import {
  HANDSHAKE_HEAD_BYTES,
  handshakeKindOf,
  handshakeKinds,
  refusalIn,
  writeHandshakeHead,
} from '../../platform/transport/handshake.js'
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.js'
import { within } from '../../platform/waits.js'
import { provesHost } from '../links/link-errors.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { decodeAnswer, decodeInquiry, encodeJoinMessage } from './message-codec.js'
import { type Answer, type Applicant, type Ask, type Inquiry, refused } from './messages.js'

export type ExchangePorts = Pick<ResolvedPeerOptions, 'ensemble' | 'clock' | 'transport'>
export type Respond = (inquiry: Inquiry) => Promise<Answer>

export const EXCHANGE_MS = 5000

export function asker({ ensemble, clock, transport }: ExchangePorts, self: () => Applicant): Ask {
  return (address, question, outer) =>
    within(clock, EXCHANGE_MS, outer, async signal => {
      let connection: Connection | undefined
      try {
        connection = await transport!.dial(address, { signal })
        const answer = receive(connection, signal)
        send(connection, { ...question, ensemble, from: self() })
        return decodeAnswer(await answer)
      } catch (error) {
        return refused(signal.aborted ? `no answer within ${EXCHANGE_MS} ms` : error)
      } finally {
        connection?.destroy()
      }
    })
}

/** The handlers for an incoming connection whose head frame has arrived. */
export function answerOn(connection: Connection, ports: ExchangePorts, respond: Respond): ConnectionHandlers {
  const cancelDeadline = ports.clock.schedule(EXCHANGE_MS, () => connection.destroy())
  const answerTo = async (bytes: Uint8Array): Promise<Answer> => {
    const inquiry = decodeInquiry(bytes)
    const { address } = inquiry.from
    if (inquiry.ensemble !== ports.ensemble) return refused(`it belongs to the ensemble '${ports.ensemble}'`)
    if (!provesHost(connection, address)) return refused(`the certificate does not name the host of ${address}`)
    return respond(inquiry)
  }
  let isAsked = false
  return {
    frame(bytes) {
      if (isAsked) return connection.destroy()
      isAsked = true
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

export function isHead(frame: Uint8Array): boolean {
  return handshakeKindOf(frame) === handshakeKinds.inquiry
}

function send(connection: Connection, message: Inquiry | Answer): void {
  const head = new Uint8Array(HANDSHAKE_HEAD_BYTES)
  writeHandshakeHead(head, handshakeKinds.inquiry)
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
