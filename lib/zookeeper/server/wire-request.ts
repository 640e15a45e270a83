/**
 * Decodes a frame as a request. The first frame of a connection is the connect request.
 * The channel would reject an invalid request at once, so it is replaced here by one that fails in request order.
 */
import type { SessionId } from '../../model/ids.js'
import { isTraceable } from '../../model/messages/request.js'
import { requestRefusal } from '../../model/messages/request-check.js'
import type { Zxid } from '../../model/zxid.js'
import { replyCodeOf } from '../jute/error-codes.js'
import { traceTrailer } from '../jute/extensions.js'
import { asSeen } from '../jute/model-values.js'
import { OpCode } from '../jute/op-codes.js'
import { JuteReader } from '../jute/reader.js'
import * as records from '../jute/records.js'
import { type Translated, translate } from '../jute/translate.js'

export interface WireRequest {
  readonly xid: number
  readonly opCode: number
  readonly translated: Translated
}

export interface ConnectRequest {
  readonly timeoutMs: number
  /** Undefined for a new session. */
  readonly resume: { readonly session: SessionId; readonly password: Uint8Array } | undefined
  readonly lastZxidSeen: Zxid
  /** Undefined for a client without read-only support. */
  readonly readOnly: boolean | undefined
}

/** @throws PROTOCOL_ERROR if the frame is not a connect request. */
export function readConnectRequest(frame: Uint8Array): ConnectRequest {
  const { timeOut, lastZxidSeen, sessionId, passwd, readOnly } = records.connectRequest.read(new JuteReader(frame))
  const isNew = sessionId === records.NO_SESSION
  const resume = isNew ? undefined : { session: sessionId, password: passwd ?? new Uint8Array(0) }
  return { timeoutMs: timeOut, resume, lastZxidSeen: asSeen(lastZxidSeen), readOnly }
}

/** @throws PROTOCOL_ERROR if the header or an auth packet cannot be read. */
export function readRequest(frame: Uint8Array, dataBytesMax: number): WireRequest {
  const reader = new JuteReader(frame)
  const { xid, type: opCode } = records.requestHeader.read(reader)
  const translated = validated(withTrace(translate(opCode, reader), reader), dataBytesMax)
  // The frame contains a secret. The channel zeroes its own copy.
  if (opCode === OpCode.auth) frame.fill(0)
  return { xid, opCode, translated }
}

/** The token of a SASL request. @throws PROTOCOL_ERROR */
export function readSaslToken(frame: Uint8Array): Uint8Array {
  const reader = new JuteReader(frame)
  records.requestHeader.read(reader)
  return records.saslToken.read(reader).token ?? new Uint8Array(0)
}

/** @param reader positioned after the request body */
function withTrace(translated: Translated, reader: JuteReader): Translated {
  const { request } = translated
  if (reader.remaining === 0 || !isTraceable(request)) return translated
  const trace = traceTrailer.read(reader)
  return trace === undefined ? translated : { ...translated, request: { ...request, trace } }
}

function validated(translated: Translated, dataBytesMax: number): Translated {
  const { request } = translated
  if (request.kind === 'auth') return translated
  const refusal = requestRefusal(request, dataBytesMax)
  if (refusal === undefined) return translated
  return { ...translated, request: { kind: 'invalid', code: replyCodeOf(refusal) ?? 'BAD_ARGUMENTS' } }
}
