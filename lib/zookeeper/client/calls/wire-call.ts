/** One encoded request: its opcode, a writer for its body and a reader for its response. */
import { DONE, type Response } from '../../../model/messages/response.ts'
import type { Zxid } from '../../../model/zxid.ts'
import type { JuteReader } from '../../jute/reader.ts'
import type { Jute } from '../../jute/schema.ts'
import type { JuteWriter } from '../../jute/writer.ts'

export interface WireCall<R = Response> {
  readonly opCode: number
  write(writer: JuteWriter): void
  /** Reads the body of a successful response. */
  readonly read: (reader: JuteReader, zxid: Zxid) => R
}

const done = (): Response => DONE

export function call<B>(opCode: number, body: Jute<B>, value: B, read: WireCall['read'] = done): WireCall {
  return { opCode, write: writer => body.write(writer, value), read }
}

/** A request without a body. */
export function bareCall(opCode: number, read: WireCall['read'] = done): WireCall {
  return { opCode, write: () => undefined, read }
}
