/**
 * The exchange in which two peers prove to each other that they know the shared secret, before any other frame.
 * Dialler: nonce. Acceptor: nonce. Dialler: proof. Acceptor: proof. A program that merely dials never gets a proof.
 *
 * - No timers and no sockets: sealed-connection.ts has them. A frame must have the exact length and head.
 * - Keys exist only after the other side has proven the secret with the fresh nonce of this connection.
 * - This prevents replayed and spliced handshakes, and unauthenticated peers that join (CVE-2018-8012).
 * Layout: the head (6) of lib/platform/transport/handshake.ts, then a nonce or a proof (32).
 */
import { randomBytes } from 'node:crypto'
import { ZooKeeperError } from '../../lib/model/errors.js'
import {
  decodeRefusal,
  HANDSHAKE_HEAD_BYTES,
  handshakeKindOf,
  handshakeKinds,
  isRefusal,
  writeHandshakeHead,
} from '../../lib/platform/transport/handshake.js'
import { transportError } from '../../lib/platform/transport/transport-errors.js'
import {
  NONCE_BYTES,
  type Nonces,
  otherRole,
  PROOF_BYTES,
  type Role,
  type SessionKeys,
  type SharedSecret,
} from './shared-secret.js'

/** How many frames each side sends. */
export const EXCHANGE_FRAMES = 2

const WRONG_SECRET = { health: 'wrong-secret' } as const

interface ExchangeStep {
  /** Send this frame. */
  readonly reply?: Uint8Array
  /** The other side has proven that it knows the secret. */
  readonly keys?: SessionKeys
}

export class SecretExchange {
  readonly #secret: SharedSecret
  readonly #role: Role
  readonly #own = randomBytes(NONCE_BYTES)
  #nonces: Nonces | undefined

  constructor(secret: SharedSecret, role: Role) {
    this.#secret = secret
    this.#role = role
  }

  /** The frame that this side sends first. Undefined for the acceptor. */
  opening(): Uint8Array | undefined {
    return this.#role === 'dialler' ? encode(handshakeKinds.nonce, this.#own) : undefined
  }

  /**
   * Handles the next frame of the other side. Throws
   * - HANDSHAKE_REFUSED if the other side does not know the secret, or says that this side does not,
   * - PROTOCOL_ERROR for an invalid frame.
   */
  take(frame: Uint8Array): ExchangeStep {
    if (isRefusal(frame)) throw refusedThere(frame)
    return this.#nonces === undefined ? this.#takeNonce(frame) : this.#takeProof(frame, this.#nonces)
  }

  #takeNonce(frame: Uint8Array): ExchangeStep {
    const theirs = decode(handshakeKinds.nonce, frame, NONCE_BYTES)
    if (this.#role === 'acceptor') {
      this.#nonces = { dialler: theirs, acceptor: this.#own }
      return { reply: encode(handshakeKinds.nonce, this.#own) }
    }
    this.#nonces = { dialler: this.#own, acceptor: theirs }
    return { reply: this.#proof(this.#nonces) }
  }

  #takeProof(frame: Uint8Array, nonces: Nonces): ExchangeStep {
    const theirs = decode(handshakeKinds.proof, frame, PROOF_BYTES)
    if (!this.#secret.proves(theirs, otherRole(this.#role), nonces)) {
      throw transportError('HANDSHAKE_REFUSED', 'the other side has another shared secret', WRONG_SECRET)
    }
    const keys = this.#secret.sessionKeys(nonces)
    return this.#role === 'acceptor' ? { reply: this.#proof(nonces), keys } : { keys }
  }

  #proof(nonces: Nonces): Uint8Array {
    return encode(handshakeKinds.proof, this.#secret.prove(this.#role, nonces))
  }
}

function encode(kind: number, body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(HANDSHAKE_HEAD_BYTES + body.length)
  writeHandshakeHead(frame, kind)
  frame.set(body, HANDSHAKE_HEAD_BYTES)
  return frame
}

/** A copy of the body, because the frame is a view that is valid only during the call. */
function decode(kind: number, frame: Uint8Array, length: number): Uint8Array {
  const found = handshakeKindOf(frame)
  if (found === handshakeKinds.hello) {
    throw transportError(
      'HANDSHAKE_REFUSED',
      'this side asks for the shared secret, the other one has none',
      WRONG_SECRET,
    )
  }
  if (found !== kind || frame.length !== HANDSHAKE_HEAD_BYTES + length) {
    throw transportError('PROTOCOL_ERROR', 'malformed exchange of the shared secret', WRONG_SECRET)
  }
  return frame.slice(HANDSHAKE_HEAD_BYTES)
}

function refusedThere(frame: Uint8Array): ZooKeeperError {
  const { reason } = decodeRefusal(frame)
  return new ZooKeeperError('HANDSHAKE_REFUSED', `refused by the other side: ${reason}`)
}
