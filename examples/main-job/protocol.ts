/** The messages between the supervisor and the member processes, over Node's channel between parent and child. */
export const MEMBER_IDS = [1, 2, 3] as const

export interface MemberStatus {
  readonly role: string
  readonly leader: number | undefined
  readonly epoch: number
  readonly serving: boolean
  /** The last applied transaction: hexadecimal as ZooKeeper prints it, and its counter within the epoch. */
  readonly zxid: string
  readonly counter: number
}

export type FromMember =
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'status'; readonly status: MemberStatus }
  | { readonly kind: 'left' }
  /** The user has asked for this member to be frozen, by a signal. */
  | { readonly kind: 'freeze' }

export type ToMember =
  /** Block your event loop until your standard input has a byte or ends. */
  | { readonly kind: 'freeze' }
  /** End your session, so that the other members see you leave. */
  | { readonly kind: 'leave' }
  /** Close your peer and exit. */
  | { readonly kind: 'close' }
