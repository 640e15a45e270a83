/**
 * The identities of one session's application: those it started with, and those it has proved since.
 * - An authentication that is in flight, or whose answer was lost, may count or not.
 * - calls/model-access.ts decides what these identities may do.
 */
import type { Acl, Identities, Identity } from '../../../../lib/model/tree/acl.ts'
import { mayDo } from '../../checkers/calls/model-access.ts'

export interface Proof {
  readonly identity: Identity
  /** The last committed zxid when the answer arrived. Every peer checks all later txns with this identity. */
  acceptedAt: bigint | undefined
}

export class Proved {
  readonly #began: Identities
  readonly #proofs: Proof[] = []

  constructor(began: Identities) {
    this.#began = began
  }

  /** The application may do everything. */
  get trusted(): boolean {
    return this.#began.some(({ scheme }) => scheme === 'super')
  }

  asked(identity: Identity): Proof {
    const proof: Proof = { identity, acceptedAt: undefined }
    this.#proofs.push(proof)
    return proof
  }

  accepted(proof: Proof, last: bigint): void {
    proof.acceptedAt = last
  }

  /** The identities that it certainly has, now or for a txn at `zxid`. */
  certain(zxid?: bigint): Identities {
    const counts = ({ acceptedAt }: Proof): boolean =>
      acceptedAt !== undefined && (zxid === undefined || acceptedAt < zxid)
    return [...this.#began, ...this.#proofs.filter(counts).map(({ identity }) => identity)]
  }

  /** All identities that it may have. */
  get possible(): Identities {
    return [...this.#began, ...this.#proofs.map(({ identity }) => identity)]
  }

  /** Undefined if it depends on an authentication with unknown outcome. */
  may(acl: Acl, wanted: number, zxid?: bigint): boolean | undefined {
    if (mayDo(acl, this.certain(zxid), wanted)) return true
    return mayDo(acl, this.possible, wanted) ? undefined : false
  }
}
