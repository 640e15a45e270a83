/** Encodes the frames sent to a client, one whole frame per call. translate.ts encodes the response bodies. */
import type { ReplyCode } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { Response } from '../../model/messages/response.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import { ZERO, type Zxid } from '../../model/zxid.js'
import { numberOfCode } from '../jute/error-codes.js'
import { STATE_CONNECTED, typeOfEvent } from '../jute/model-values.js'
import { NO_ZXID, OpCode, Xid } from '../jute/op-codes.js'
import * as records from '../jute/records.js'
import type { JuteWriter } from '../jute/writer.js'
import type { OutstandingRequest } from './outstanding-requests.js'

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
  { xid, opCode, translated }: Pick<OutstandingRequest, 'xid' | 'opCode' | 'translated'>,
  zxid: Zxid,
  code: ReplyCode | undefined,
  response: Response | undefined,
): void {
  const err = code === undefined ? 0 : numberOfCode(code)
  records.replyHeader.write(writer, {
    xid: opCode === OpCode.ping ? Xid.ping : xid,
    zxid: translated.zxid ?? zxid,
    err,
  })
  if (code === undefined && response !== undefined) translated.answer(writer, response)
}

/** An error response that is sent out of order. */
export function writeRefusal(
  writer: JuteWriter,
  { xid, opCode }: Pick<OutstandingRequest, 'xid' | 'opCode'>,
  code: ReplyCode,
): void {
  records.replyHeader.write(writer, { xid, zxid: ZERO, err: numberOfCode(code) })
  // A Java client reads the token whatever the code is. Without one it would reconnect, and never report AuthFailed.
  if (opCode === OpCode.sasl) records.saslToken.write(writer, { token: null })
}

export function writeChallenge(writer: JuteWriter, xid: number, token: Uint8Array | null): void {
  records.replyHeader.write(writer, { xid, zxid: ZERO, err: 0 })
  records.saslToken.write(writer, { token })
}

export function writeEvent(writer: JuteWriter, { type, path, zxid }: WatchEvent): void {
  records.replyHeader.write(writer, { xid: Xid.notification, zxid: zxid ?? NO_ZXID, err: 0 })
  records.watcherEvent.write(writer, { type: typeOfEvent(type), state: STATE_CONNECTED, path })
}
