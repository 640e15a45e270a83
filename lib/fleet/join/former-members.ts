/**
 * The members and initial voters that a joining peer has heard of, until it has proof that all of them have ended.
 * - Only a member in memory can end for good: its process keeps one address, and takes its data with it.
 * - The proof is that its address refuses connections, or that a joining peer answers there. Silence proves nothing,
 *   because a partition is silent too.
 * - A proof counts only from a query that began after the peer had heard of the member.
 */

import type { InitialVoter } from '../../host/contracts/join-messages.ts'
import { entriesIn } from '../../host/links/known-members.ts'
import { type AddressState, addressState, judgeEnd } from '../../host/process-end.ts'
import { compareLists, type DynamicConfig } from '../../model/members/member-list.ts'
import { isSameEnsemble } from './entries.ts'
import { type QueryResult, SAMPLE_SIZE } from './peer-query.ts'

interface Process {
  readonly address: string
  readonly incarnation?: string | undefined
  readonly volatile?: boolean | undefined
}

export class FormerMembers {
  /** The newest list of each ensemble that this peer has met, and those of its members that may be alive. */
  #ensembles: { readonly list: DynamicConfig; left: readonly Process[] }[] = []
  #initial: { readonly key: string; left: readonly Process[] } | undefined
  readonly #endedVoters = new Set<string>()
  /** The directory has met an ensemble with a disk, or one in an earlier process, whose list it has not saved. */
  #hasMetLasting: boolean

  constructor(isWitness: boolean) {
    this.#hasMetLasting = isWitness
  }

  /** The addresses of the members that may be alive. Undefined if a member has a disk, or may have one. */
  get unproven(): readonly string[] | undefined {
    return this.#hasMetLasting ? undefined : this.#ensembles.flatMap(({ left }) => left.map(({ address }) => address))
  }

  /** The addresses that the next query should ask. Each call takes the next ones of a long list. */
  nextToAsk(): readonly string[] {
    const lists = [...this.#ensembles, ...(this.#initial ? [this.#initial] : [])]
    return lists.flatMap(each => {
      const asked = each.left.slice(0, SAMPLE_SIZE)
      each.left = [...each.left.slice(SAMPLE_SIZE), ...asked]
      return asked.map(({ address }) => address)
    })
  }

  /** Takes the proofs of a query. Call it before `met` and `chosen` get the news of the same query. */
  review({ answers, members }: QueryResult): void {
    for (const each of this.#ensembles)
      each.left = each.left.filter(({ address }) => mayRun(addressState(answers.get(address))))
    this.#ensembles = this.#ensembles.filter(({ left }) => left.length > 0)
    const initial = this.#initial
    if (initial === undefined || members.length > 0) return
    // An initial voter answers as a joining peer until it has heard that it was chosen.
    initial.left = initial.left.filter(each => mayRun(addressState(answers.get(each.address), each.incarnation)))
    if (initial.left.length > 0) return
    this.#endedVoters.add(initial.key)
    this.#initial = undefined
  }

  met(list: DynamicConfig): void {
    this.#hasMetLasting ||= !areInMemory(entriesIn(list))
    if (this.#hasMetLasting) {
      this.#ensembles = []
      return
    }
    const known = this.#ensembles.find(each => isSameEnsemble(each.list, list))
    if (known !== undefined && compareLists(known.list, list) >= 0) return
    this.#ensembles = [...this.#ensembles.filter(each => each !== known), { list, left: entriesIn(list) }]
  }

  chosen(voters: readonly InitialVoter[]): void {
    const key = keyOf(voters)
    if (this.#initial?.key !== key) this.#initial = areInMemory(voters) ? { key, left: voters } : undefined
  }

  haveEnded(voters: readonly InitialVoter[]): boolean {
    return this.#endedVoters.has(keyOf(voters))
  }
}

/** Where a store has a fleet, its record decides, and no bootstrap asks this. */
function mayRun(address: AddressState): boolean {
  return judgeEnd({ address, isInMemory: true }) !== 'proof'
}

export function areInMemory(members: readonly Process[]): boolean {
  return members.every(({ volatile }) => volatile)
}

function keyOf(voters: readonly InitialVoter[]): string {
  return voters.map(({ incarnation }) => incarnation).join()
}
