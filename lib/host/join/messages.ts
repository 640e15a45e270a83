/**
 * What peers ask each other outside a link, and what they answer. docs/format.md "Inquiries".
 * message-codec.ts has the bytes.
 */

import type { PeerId } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import type { LoggedList } from '../../model/members/member-list.js'

/** What a peer wants its entry in the list to say. */
export interface Applicant extends Pick<Member, 'address' | 'zone' | 'clientAddress' | 'secureClientAddress'> {
  readonly incarnation: string
  /** The id that its directory has already. */
  readonly id?: PeerId | undefined
}

export interface Founder extends Applicant {
  readonly id: PeerId
  /** Its data end with its process. */
  readonly volatile: boolean
}

/** Numbers an attempt to found. `by` is the incarnation of the proposer. */
export interface Ballot {
  readonly round: number
  readonly by: string
}

export interface Plan {
  readonly ballot: Ballot
  readonly founders: readonly Founder[]
}

/** What binds a peer without an id. It is on disk before another peer hears of it. */
export interface Pledges {
  /** The peer accepts no plan of a lower ballot. */
  readonly promised?: Ballot
  readonly accepted?: Plan
  /** The founders are decided. */
  readonly chosen?: readonly Founder[]
  /** The peer has seen that the ensemble exists. */
  readonly witness?: boolean
}

/** A place in an ensemble: all that a host needs for its start. */
export interface Seat {
  readonly id: PeerId
  readonly list: LoggedList
}

export type Question =
  | { readonly kind: 'survey' }
  | { readonly kind: 'prepare'; readonly ballot: Ballot }
  | { readonly kind: 'accept'; readonly plan: Plan }
  /** `founding` is from the list of the applicant's data. */
  | { readonly kind: 'admit'; readonly founding?: string | undefined }

export type Inquiry = Question & { readonly ensemble: string; readonly from: Applicant }

export interface NewcomerStanding {
  readonly kind: 'newcomer'
  readonly self: Applicant
  readonly volatile: boolean
  /** From `bootstrap`. */
  readonly expect?: number | undefined
  /** The addresses that it has discovered, and those of the peers that have asked it. */
  readonly knows: readonly string[]
  readonly pledges: Pledges
}

export interface MemberStanding extends Seat {
  readonly kind: 'member'
  readonly serving: boolean
  /** Only while it waits for the other founders. */
  readonly founders?: readonly Founder[] | undefined
}

export type Standing = NewcomerStanding | MemberStanding

export type Answer =
  | Standing
  | { readonly kind: 'admitted'; readonly seat: Seat }
  /** The applicant's id belongs to another directory. */
  | { readonly kind: 'displaced' }
  /** Also stands for an answer that did not come. */
  | { readonly kind: 'refused'; readonly reason: string }

/** Never rejects. */
export type Ask = (address: string, question: Question, signal: AbortSignal) => Promise<Answer>

/** @param why a text or an error. */
export function refused(why: unknown): Answer {
  return { kind: 'refused', reason: reasonOf(why) }
}

/** One line of at most 1000 characters. */
export function reasonOf(why: unknown): string {
  return (why instanceof Error ? why.message : String(why)).replace(/\p{Cc}/gu, ' ').slice(0, 1000)
}

export function whyNot(answer: Answer): string {
  return answer.kind === 'refused' ? answer.reason : `it has answered '${answer.kind}'`
}
