import type { AuthRequest } from '../../model/messages/request.js'

export class AddedIdentities {
  #proofs: readonly AuthRequest[] = []

  get all(): readonly AuthRequest[] {
    return this.#proofs
  }

  add(proof: AuthRequest): void {
    if (!this.#proofs.some(each => isSame(each, proof))) this.#proofs = [...this.#proofs, proof]
  }

  remove(proof: AuthRequest): void {
    this.#proofs = this.#proofs.filter(each => each !== proof)
  }
}

function isSame(a: AuthRequest, b: AuthRequest): boolean {
  return a.scheme === b.scheme && a.auth.length === b.auth.length && a.auth.every((byte, at) => byte === b.auth[at])
}
