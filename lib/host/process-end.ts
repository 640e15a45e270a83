/**
 * The one judge of whether a member's process has ended. It tells a proof from a hint.
 * - With a store, only the platform and the lease prove an end. An address never does: a firewall refuses connections
 *   too, and the same address leads to another container on another host.
 * - Without a store there is no other evidence, so the vacant address of a member in memory counts as a proof.
 * - A hint may shorten a wait, or begin a change that a quorum commits. It never replaces an ensemble.
 */
import type { ProcessState } from '../store/store.ts'
import type { JoinResponse } from './contracts/join-messages.ts'

/** `vacant`: the address refuses connections, or another peer without data answers there. */
export type AddressState = 'answers' | 'vacant' | 'silent'

export interface EndFacts {
  readonly address: AddressState
  /** Such a process keeps one address, and takes its data with it. */
  readonly isInMemory?: boolean | undefined
  /** Present for a member with a store. */
  readonly store?:
    | {
        /** The kubelet's report, or the state of a file lock. */
        readonly platform?: ProcessState | undefined
        readonly hasLease?: boolean
      }
    | undefined
}

/**
 * - `proof`: the process will never act again.
 * - `proof-after-wait`: it counts as ended once the record has been unchanged for its lease and the session timeout.
 * - `hint`: it has probably ended.
 */
export type EndEvidence = 'proof' | 'proof-after-wait' | 'hint' | 'none'

/** @example judgeEnd({ address: 'vacant', isInMemory: true, store: {} }) // 'hint' */
export function judgeEnd({ address, isInMemory, store }: EndFacts): EndEvidence {
  if (store?.platform === 'ended') return 'proof'
  // Kubernetes makes the same assumption about a pod that is deleted by force.
  const isMissing = store?.platform === 'missing' && address !== 'answers'
  if (store?.hasLease || isMissing) return 'proof-after-wait'
  if (address !== 'vacant' || store?.platform === 'running') return 'none'
  return store === undefined && isInMemory ? 'proof' : 'hint'
}

/**
 * What the outcome of a query says about the member at that address.
 * @param incarnation of a member that may not have opened yet, and still answers as a joining peer
 */
export function addressState(answer: JoinResponse | undefined, incarnation?: string): AddressState {
  if (answer?.kind === 'joining') return answer.self.incarnation === incarnation ? 'answers' : 'vacant'
  if (answer?.kind === 'refused' && answer.isVacant) return 'vacant'
  const isThere = answer?.kind === 'member' && (incarnation === undefined || answer.copy?.incarnation === incarnation)
  return isThere ? 'answers' : 'silent'
}
