/**
 * Lets an encrypted connection outlive the secret that it was made with. Each side proves all its secrets in a renewal
 * frame: first after the handshake, then whenever they change.
 *
 * - A proof holds for one sender in one session, so it cannot be reflected or relayed.
 * - A renewal frame begins with bytes that only this session has. No frame of the owner is taken for one.
 * Layout: tag (16), then a proof (32) for each secret.
 */
import { otherRole, PROOF_BYTES, type Role, type SharedSecret } from './shared-secret.ts'

export const RENEWAL_LABEL = 'EXPORTER-vivarium-renewal'
const TAG_BYTES = 16
const BINDING_BYTES = 32
export const RENEWAL_BYTES = TAG_BYTES + BINDING_BYTES
const FRAME_BYTES_MAX = TAG_BYTES + 3 * PROOF_BYTES

export class SecretRenewal {
  readonly #role: Role
  readonly #tag: Buffer
  readonly #binding: Buffer
  #proofs: readonly Uint8Array[] = []

  /** @param exported RENEWAL_BYTES of the session's key material */
  constructor(exported: Buffer, role: Role) {
    this.#role = role
    this.#tag = exported.subarray(0, TAG_BYTES)
    this.#binding = exported.subarray(TAG_BYTES)
  }

  frameFor(secrets: readonly SharedSecret[]): readonly Uint8Array[] {
    return [this.#tag, ...secrets.map(secret => secret.renew(this.#role, this.#binding))]
  }

  /** False if the frame is the owner's. */
  take(frame: Uint8Array): boolean {
    if (frame.length > FRAME_BYTES_MAX || frame.length < TAG_BYTES) return false
    for (let i = 0; i < TAG_BYTES; i++) if (frame[i] !== this.#tag[i]) return false
    this.#proofs = Array.from({ length: Math.floor((frame.length - TAG_BYTES) / PROOF_BYTES) }, (_, index) =>
      Uint8Array.from(frame.subarray(TAG_BYTES + index * PROOF_BYTES, TAG_BYTES + (index + 1) * PROOF_BYTES)),
    )
    return true
  }

  /** Whether the last renewal frame of the other side proves this secret. */
  hasProven(secret: SharedSecret): boolean {
    return this.#proofs.some(proof => secret.renews(proof, otherRole(this.#role), this.#binding))
  }
}
