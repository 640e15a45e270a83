/**
 * The parts of the small world as immutable values: peers with their disks, links with their messages, and the
 * knowledge of an observer that sees everything.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { ClientId, LinkId, PeerId, SessionId } from '../../../lib/model/ids.ts'
import type { Epochs } from '../../../lib/model/messages/log-summary.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { describe } from './describe-state.ts'
import type { Local } from './local-states.ts'

export interface Scope {
  readonly txns: number
  readonly crashes: number
  readonly partitions: number
  readonly timers: number
  /** Requests to change the members. With any, there is a fourth peer. */
  readonly changes: number
}

type Kind<K extends Effect['kind']> = Extract<Effect, { readonly kind: K }>
export type DiskOperation = Kind<'append'> | Kind<'truncate'> | Kind<'saveEpochs'>
export type Stream = Kind<'sendHistory'>

/** What survives a crash. */
export interface Disk {
  readonly epochs: Epochs
  readonly log: readonly Proposal[]
}

export interface PeerState {
  /** Undefined while the peer is down. */
  readonly local: Local | undefined
  readonly disk: Disk
  readonly pending: readonly DiskOperation[]
  readonly streams: readonly Stream[]
  /** The number of its starts, and of its links. */
  readonly lives: number
  readonly links: number
}

/** One end of a link. */
export interface End {
  readonly id: LinkId
  readonly open: boolean
  /** This end receives nothing more, and its messages are lost. It still has to notice that the link has ended. */
  readonly broken: boolean
  /** Messages in flight to this end. If the other end is closed, the end of the link follows them. */
  readonly coming: readonly PeerMessage[]
}

/** A link of one of PAIRS: first the end of the smaller id, then that of the larger. */
export type Link = readonly [End, End] | undefined

/** The knowledge of an observer that sees everything. */
export interface Ghost {
  /** The one committed sequence, as far as any peer has applied it. */
  readonly chain: readonly Proposal[]
  /** The leader of each epoch. */
  readonly leaders: readonly (readonly [epoch: number, peer: PeerId])[]
  /** For each client, the newest established epoch when it asked, and the session that it was given later. */
  readonly asked: readonly { readonly epoch: number; readonly session: SessionId | undefined }[]
  /** The client that changes the members, and the epoch of the leader that it has attached to. */
  readonly operator?: { readonly client: ClientId; readonly epoch: number }
}

export interface State {
  readonly peers: readonly PeerState[]
  readonly links: readonly Link[]
  readonly cut: PeerId | undefined
  readonly left: Scope
  readonly ghost: Ghost
}

export interface Event {
  readonly name: string
  /** True for a fault, a transaction or a timer. False for an event that needs none of these. */
  readonly special: boolean
  readonly apply: () => State
}

/** An invariant is broken. `row` is its row in docs/internals/guarantees.md. */
export class Violation extends Error {
  readonly row: string
  constructor(row: string, message: string) {
    super(`${row}: ${message}`)
    this.row = row
  }
}

const PEERS = [1, 2, 3, 4] as PeerId[]
export const PAIRS = PEERS.flatMap(b => PEERS.filter(a => a < b).map(a => [a, b] as const))

export function idsOf({ peers }: State): readonly PeerId[] {
  return PEERS.slice(0, peers.length)
}

export function change(state: State, id: PeerId, changes: Partial<PeerState>): State {
  const peers = state.peers.with(id - 1, { ...state.peers[id - 1]!, ...changes })
  return { ...state, peers }
}

export function changeEnd(state: State, index: number, side: number, changes: Partial<End>): State {
  const link = [...state.links[index]!] as [End, End]
  link[side] = { ...link[side]!, ...changes }
  return { ...state, links: state.links.with(index, link) }
}

/** Removes a link when both of its ends are closed. */
export function tidy(state: State, index: number): State {
  const link = state.links[index]
  if (link === undefined || link[0].open || link[1].open) return state
  return { ...state, links: state.links.with(index, undefined) }
}

/** Where this peer's end of a link is. Undefined once it is closed. */
export function endOf(
  state: State,
  id: PeerId,
  link: LinkId,
): { readonly index: number; readonly side: 0 | 1 } | undefined {
  for (const [index, pair] of PAIRS.entries()) {
    const side = pair.indexOf(id) as -1 | 0 | 1
    if (side === -1) continue
    const end = state.links[index]?.[side]
    if (end?.open && end.id === link) return { index, side }
  }
  return undefined
}

const keys = new WeakMap<object, string>()
export function keyOf(value: object): string {
  let key = keys.get(value)
  if (key === undefined) {
    key = describe(value)
    keys.set(value, key)
  }
  return key
}
