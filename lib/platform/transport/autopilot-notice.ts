/**
 * What the autopilots of two linked peers tell each other, outside the log (docs/internals/format.md). Each notice
 * replaces the one before it on its link. The field names and their values are part of the wire format.
 *
 * - Decoding validates every value. An invalid one is PROTOCOL_ERROR.
 * - Unknown fields are ignored, so a later release may add some.
 */
import { STAYS, type Stay } from '../../model/members/ensemble-config.js'
import { hasShape, oneOf, parseAs } from '../../model/members/member-list.js'
import { HANDSHAKE_HEAD_BYTES, handshakeKindOf, handshakeKinds, writeHandshakeHead } from './handshake.js'
import { transportError } from './transport-errors.js'

const INTENTS = ['draining', 'leaving', 'stopping', 'closing'] as const

/**
 * `leave()` is `draining` while it closes its sessions, and then `leaving`.
 * `close()` is `stopping` while it waits for the leader's answer, and then `closing`.
 */
export type Intent = (typeof INTENTS)[number]

export interface AutopilotNotice {
  readonly kind: 'notice'
  readonly stay: Stay
  readonly intent?: Intent | undefined
  /** From a leader to a member that is `stopping`. */
  readonly answer?: 'wait' | 'go' | undefined
}

/** The first version of the peer protocol with notices. */
export const NOTICES_SINCE = 6

export function isNotice(frame: Uint8Array): boolean {
  // This runs for every frame of a link, so the first comparison rejects most of them.
  return frame[4] === handshakeKinds.notice && handshakeKindOf(frame) !== undefined
}

export function encodeNotice({ stay, intent, answer }: Omit<AutopilotNotice, 'kind'>): Uint8Array {
  const frame = new TextEncoder().encode(' '.repeat(HANDSHAKE_HEAD_BYTES) + JSON.stringify({ stay, intent, answer }))
  writeHandshakeHead(frame, handshakeKinds.notice)
  return frame
}

/** Throws PROTOCOL_ERROR. */
export function decodeNotice(frame: Uint8Array): AutopilotNotice {
  const notice = parseAs(hasNoticeShape, new TextDecoder().decode(frame.subarray(HANDSHAKE_HEAD_BYTES)))
  if (notice === undefined) throw transportError('PROTOCOL_ERROR', 'malformed notice of autopilot')
  const { stay, intent, answer } = notice
  return { kind: 'notice', stay, intent, answer }
}

function hasNoticeShape(value: unknown): value is Omit<AutopilotNotice, 'kind'> {
  return hasShape(value, { stay: oneOf(...STAYS) }, { intent: oneOf(...INTENTS), answer: oneOf('wait', 'go') })
}
