/** The frames of a link that are no peer messages: a handshake head, then JSON (docs/internals/format.md). */
import { HANDSHAKE_HEAD_BYTES, handshakeKindOf, handshakeKinds, writeHandshakeHead } from './handshake.ts'

const HEAD = ' '.repeat(HANDSHAKE_HEAD_BYTES)
const decoder = new TextDecoder()

export function jsonFrames(name: 'view' | 'notice' | 'report') {
  const kind = handshakeKinds[name]
  // This runs for every frame of a link, so the first comparison rejects most of them.
  const is = (frame: Uint8Array): boolean => frame[4] === kind && handshakeKindOf(frame) !== undefined
  const encode = (json: string): Uint8Array => {
    const frame = Buffer.from(HEAD + json)
    writeHandshakeHead(frame, kind)
    return frame
  }
  /** Empty for a frame of another kind. */
  const jsonIn = (frame: Uint8Array) => (is(frame) ? decoder.decode(frame.subarray(HANDSHAKE_HEAD_BYTES)) : '')
  return { is, encode, jsonIn }
}
