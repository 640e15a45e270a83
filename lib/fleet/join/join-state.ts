/**
 * The metadata file `join`: a directory's incarnation, its acceptor state, and finally its id and member list
 * (docs/internals/format.md).
 * - `value` shows a change only once it is durable, so no other peer sees a promise that a crash could undo.
 * - Changes are written one at a time. After one has failed, all later ones fail.
 */

import type {
  AcceptorState,
  Ballot,
  BootstrapProposal,
  MemberConfig,
  StoredJoinState,
} from '../../host/contracts/join-messages.ts'
import type { DataLocation } from '../../storage/storage.ts'
import { encodeJoinState } from './message-codec.ts'

/** With `incarnation`, the directory takes that of the initial voter whose id it takes over. */
export type Joined = MemberConfig & { readonly incarnation?: string }

export class JoinState {
  readonly #location: Pick<DataLocation, 'saveNote'>
  #value: StoredJoinState
  #last: Promise<void> = Promise.resolve()

  constructor(location: Pick<DataLocation, 'saveNote'>, value: StoredJoinState) {
    this.#location = location
    this.#value = value
  }

  get value(): StoredJoinState {
    return this.#value
  }

  promise(ballot: Ballot): Promise<void> {
    return this.#change(state => (isOpenTo(ballot, state) ? { acceptor: { ...state, promised: ballot } } : {}))
  }

  accept(accepted: BootstrapProposal): Promise<void> {
    const { ballot } = accepted
    return this.#change(state => (isOpenTo(ballot, state) ? { acceptor: { promised: ballot, accepted } } : {}))
  }

  /** Records a fact after which this directory takes part in no further ballot. */
  learn(fact: Pick<AcceptorState, 'chosen' | 'witness'>): Promise<void> {
    return this.#change(state => ({ acceptor: { ...state, ...fact } }))
  }

  /** Drops such a fact, once all members that it speaks of have ended. */
  forget(fact: 'chosen' | 'witness'): Promise<void> {
    return this.#change(({ [fact]: _, ...acceptor }) => ({ acceptor }))
  }

  saveMemberConfig({ incarnation = this.#value.incarnation, ...memberConfig }: Joined): Promise<void> {
    return this.#change(() => ({ memberConfig, incarnation }))
  }

  /** Waits for the changes in flight. Rejects if one has failed. */
  saved(): Promise<void> {
    return this.#last
  }

  #change(change: (state: AcceptorState) => Partial<StoredJoinState>): Promise<void> {
    this.#last = this.#last.then(async () => {
      const value = { ...this.#value, ...change(this.#value.acceptor) }
      const text = encodeJoinState(value)
      if (text !== encodeJoinState(this.#value)) await this.#location.saveNote('join', text)
      this.#value = value
    })
    return this.#last
  }
}

export function compareBallots(one: Ballot, other: Ballot): number {
  return one.round - other.round || Number(one.by > other.by) - Number(one.by < other.by)
}

function isOpenTo(ballot: Ballot, { promised, chosen, witness }: AcceptorState): boolean {
  return !witness && chosen === undefined && (promised === undefined || compareBallots(ballot, promised) >= 0)
}
