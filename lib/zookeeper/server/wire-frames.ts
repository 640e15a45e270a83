/**
 * Decodes the frames of a client and encodes those sent to it. translate.ts handles the bodies.
 * The channel would reject an invalid request at once, so it is replaced here by one that fails in request order.
 */

import { decodeAuthor } from '../../model/author.ts'
import { type ReplyCode, zookeeperCodes } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import { isTraceable } from '../../model/messages/request.ts'
import { requestRefusal } from '../../model/messages/request-check.ts'
import type { Response, UnstoredResponse } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import { requestTrailer, UNSTORED } from '../jute/extensions.ts'
import { asSeen, replyCodeOf, STATE_CONNECTED, typeOfEvent } from '../jute/model-values.ts'
import { NO_ZXID, OpCode, Xid } from '../jute/op-codes.ts'
import { JuteReader } from '../jute/reader.ts'
import * as records from '../jute/records.ts'
import { type Translated, translate } from '../jute/translate.ts'
import type { JuteWriter } from '../jute/writer.ts'

export interface WireRequest {
  readonly xid: number
  readonly opCode: number
  readonly translated: Translated
}

/** `resume` is undefined for a new session. @throws PROTOCOL_ERROR if the frame is not a connect request. */
export function readConnectRequest(frame: Uint8Array) {
  const { timeOut, lastZxidSeen, sessionId, passwd, readOnly } = records.connectRequest.read(new JuteReader(frame))
  const isNew = sessionId === records.NO_SESSION
  const resume = isNew ? undefined : { session: sessionId, password: passwd ?? new Uint8Array(0) }
  const author = isNew && passwd ? decodeAuthor(passwd) : undefined
  return { timeoutMs: timeOut, resume, lastZxidSeen: asSeen(lastZxidSeen), readOnly, ...(author && { author }) }
}

/** @throws PROTOCOL_ERROR if the header or an auth packet cannot be read. */
export function readRequest(frame: Uint8Array, dataBytesMax: number): WireRequest {
  const reader = new JuteReader(frame)
  const xid = reader.int()
  const opCode = reader.int()
  const translated = validated(withTrailer(translate(opCode, reader), reader), dataBytesMax)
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
function withTrailer(translated: Translated, reader: JuteReader): Translated {
  const { request } = translated
  if (reader.remaining === 0 || !isTraceable(request)) return translated
  return { ...translated, request: { ...request, ...requestTrailer.read(reader) } }
}

function validated(translated: Translated, dataBytesMax: number): Translated {
  const { request } = translated
  if (request.kind === 'auth') return translated
  const refusal = requestRefusal(request, dataBytesMax)
  if (refusal === undefined) return translated
  return { ...translated, request: { kind: 'invalid', code: replyCodeOf(refusal) ?? 'BAD_ARGUMENTS' } }
}

interface GrantedSession {
  readonly session: SessionId
  readonly password: Uint8Array
  readonly timeoutMs: number
}

/** The connect response for an unknown, expired or otherwise rejected session. */
const REFUSED: GrantedSession = {
  session: records.NO_SESSION,
  password: new Uint8Array(records.PASSWORD_BYTES),
  timeoutMs: 0,
}

/** @param readOnly undefined for a client without read-only support. Its connect response omits the field. */
export function writeConnectResponse(
  writer: JuteWriter,
  granted: GrantedSession | undefined,
  readOnly: boolean | undefined,
): void {
  const { session, password, timeoutMs } = granted ?? REFUSED
  const response = { protocolVersion: 0, timeOut: timeoutMs, sessionId: session, passwd: password, readOnly }
  records.connectResponse.write(writer, response)
}

/** A ping response always has the reserved ping xid, whatever xid the client sent. */
export function writeResponse(
  writer: JuteWriter,
  { xid, opCode, translated }: WireRequest,
  zxid: Zxid,
  code: ReplyCode | undefined,
  response: Response | undefined,
): void {
  if (response?.kind === 'unstored') return writeUnstored(writer, { xid, opCode, translated }, zxid, response)
  const err = code === undefined ? 0 : zookeeperCodes[code]
  writeHeader(writer, opCode === OpCode.ping ? Xid.ping : xid, translated.zxid ?? zxid, err)
  if (code === undefined && response !== undefined) translated.answer(writer, response)
}

function writeUnstored(writer: JuteWriter, request: WireRequest, zxid: Zxid, unstored: UnstoredResponse): void {
  const { needs, response } = unstored
  writeHeader(writer, request.xid, zxid, UNSTORED)
  writer.words(needs.epoch, needs.counter)
  writer.int(response.kind === 'error' ? zookeeperCodes[response.code] : 0)
  if (response.kind !== 'error') request.translated.answer(writer, response)
}

/** An error response that is sent out of order. */
export function writeRefusal(writer: JuteWriter, { xid, opCode }: WireRequest, code: ReplyCode): void {
  writeHeader(writer, xid, ZERO, zookeeperCodes[code])
  // A Java client reads the token whatever the code is. Without one it would reconnect, and never report AuthFailed.
  if (opCode === OpCode.sasl) records.saslToken.write(writer, { token: null })
}

/** The response to an auth packet that the port itself accepts. */
export function writeAccepted(writer: JuteWriter, xid: number): void {
  writeHeader(writer, xid, ZERO, 0)
}

export function writeChallenge(writer: JuteWriter, xid: number, token: Uint8Array | null): void {
  writeHeader(writer, xid, ZERO, 0)
  records.saslToken.write(writer, { token })
}

export function writeEvent(writer: JuteWriter, { type, path, zxid }: WatchEvent): void {
  writeHeader(writer, Xid.notification, zxid ?? NO_ZXID, 0)
  records.watcherEvent.write(writer, { type: typeOfEvent(type), state: STATE_CONNECTED, path })
}

/** Writes the bytes of `records.replyHeader` field by field, for speed. */
function writeHeader(writer: JuteWriter, xid: number, { epoch, counter }: Zxid, err: number): void {
  writer.int(xid)
  writer.words(epoch, counter)
  writer.int(err)
}
