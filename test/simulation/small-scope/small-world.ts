/**
 * Three or four peers as an immutable state, from which each event makes the next one. Time does not pass, so a timer
 * is an event.
 * - Free events: a message arrives, one side learns that a link has ended, two peers connect, a disk completes an
 *   operation, a stream of history is sent, a peer restarts.
 * - Limited by the scope: a client requests a session (a transaction), a peer crashes, a peer is cut off, a timer goes
 *   off, an operator changes the members.
 * - After a crash, the disk has done either none or all of its outstanding operations.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { PeerInitial } from '../../../lib/core/peer.ts'
import { protocolOptions } from '../../../lib/core/protocol-options.ts'
import type { ClientId, LinkId, PeerId } from '../../../lib/model/ids.ts'
import type { MemberChange } from '../../../lib/model/members/member-list.ts'
import { TRUSTED } from '../../../lib/model/tree/acl.ts'
import { EMPTY_DIGEST } from '../../../lib/model/tree/digest.ts'
import { formatZxid, isAfter, isAtMost, later, ZERO } from '../../../lib/model/zxid.ts'
import { HistoryRanges } from '../../../lib/storage/log-validator.ts'
import { access } from '../../support/access.ts'
import { checkOperation, logAfter, observe } from './checks.ts'
import { describe } from './describe-state.ts'
import type { LocalStates, Step } from './local-states.ts'
import { changesAt, FIRST_LIST, JOINER, JOINERS_LIST } from './small-changes.ts'
import {
  change,
  changeEnd,
  type Disk,
  type DiskOperation,
  type End,
  type Event,
  endOf,
  idsOf,
  keyOf,
  type Link,
  PAIRS,
  type PeerState,
  type Scope,
  type State,
  type Stream,
  tidy,
  Violation,
} from './state.ts'

const LIFE_MS = 1_000_000
const LAST_CXID = 1000

/** The same in every state, so that no randomness remains. */
const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) }

export class SmallWorld {
  readonly locals: LocalStates

  constructor(locals: LocalStates) {
    this.locals = locals
  }

  begin(scope: Scope): State {
    const peer: PeerState = {
      local: undefined,
      disk: { epochs: { accepted: 0, current: 0 }, log: [] },
      pending: [],
      streams: [],
      lives: 0,
      links: 0,
    }
    let state: State = {
      peers: Array.from({ length: scope.changes > 0 ? 4 : 3 }, () => peer),
      links: PAIRS.map(() => undefined),
      cut: undefined,
      left: scope,
      ghost: { chain: [], leaders: [], asked: [] },
    }
    for (const id of idsOf(state)) state = this.#start(state, id)
    return state
  }

  /** All events that can happen next. Faults, transactions and timers come after the free events. */
  events(state: State): Event[] {
    const events: Event[] = []
    let special = false
    const add = (name: string, apply: () => State): void => {
      events.push({ name, special, apply })
    }
    for (const [index, [a, b]] of PAIRS.entries()) {
      const link = state.links[index]
      if (link === undefined) {
        const apart = state.cut === a || state.cut === b || (b === JOINER && state.ghost.chain.length === 0)
        if (!apart && this.#up(state, a) && this.#up(state, b))
          add(`${a} and ${b} link`, () => this.#link(state, index))
        continue
      }
      for (const side of [0, 1] as const) {
        const { open, broken, coming } = link[side]
        if (!open) continue
        const to = side === 0 ? a : b
        const from = side === 0 ? b : a
        const message = coming[0]
        if (message !== undefined)
          add(`${to} hears ${message.kind} of ${from}`, () => this.#deliver(state, index, side))
        else if (broken || !link[1 - side]!.open)
          add(`${to} sees the link with ${from} end`, () => this.#linkEnds(state, index, side))
      }
    }
    for (const id of idsOf(state)) {
      const { local, pending, streams } = state.peers[id - 1]!
      if (local === undefined) {
        add(`${id} starts`, () => this.#start(state, id))
        continue
      }
      if (pending[0] !== undefined) add(`${id} has done ${pending[0].kind}`, () => this.#diskDone(state, id))
      for (const stream of streams)
        if (this.#canStream(state, id, stream)) add(`${id} streams`, () => this.#stream(state, id, stream))
    }
    const { left } = state
    special = true
    for (const id of idsOf(state)) {
      const { local, pending } = state.peers[id - 1]!
      if (local === undefined) continue
      const leads = local.status.role === 'leading' && local.status.serving
      if (left.txns > 0 && leads)
        add(`a client of ${id} asks`, () => this.#ask({ ...state, left: { ...left, txns: left.txns - 1 } }, id))
      if (left.changes > 0 && leads) events.push(...this.#operate(state, id))
      if (left.crashes > 0) {
        add(`${id} crashes`, () => this.#crash(state, id, false))
        if (pending.length > 0) add(`${id} crashes, its disk done`, () => this.#crash(state, id, true))
      }
      if (left.partitions > 0 && state.cut === undefined) add(`${id} is cut off`, () => this.#cutOff(state, id))
      if (left.timers > 0 && local.wakeAt !== undefined) add(`the timer of ${id}`, () => this.#timer(state, id))
    }
    if (state.cut !== undefined) add('the cut is healed', () => ({ ...state, cut: undefined }))
    return events
  }

  /** The operator attaches to each new leader. A request that overlaps a change is as rare as a fault. */
  #operate(state: State, id: PeerId): Event[] {
    const { status } = state.peers[id - 1]!.local!
    const { ghost } = state
    const { epoch, list, appliedList } = status
    if (ghost.operator === undefined || ghost.operator.epoch < epoch) {
      const operator = { client: (ghost.asked.length + 1) as ClientId, epoch }
      const apply = () => this.#ask({ ...state, ghost: { ...ghost, operator } }, id)
      return [{ name: `the operator attaches to ${id}`, special: false, apply }]
    }
    const { client } = ghost.operator
    if (ghost.operator.epoch > epoch || ghost.asked[client - 1]!.session === undefined) return []
    return changesAt(status, ghost.chain).map(([what, change]) => ({
      name: `the operator ${what} at ${id}`,
      special: isAfter(list.version, appliedList.version) || appliedList.former !== undefined,
      apply: () => this.#reconfigure(state, id, client, change),
    }))
  }

  #reconfigure(state: State, id: PeerId, client: ClientId, change: MemberChange): State {
    const left = { ...state.left, changes: state.left.changes - 1 }
    const input: Input = {
      kind: 'request',
      client,
      cxid: LAST_CXID - left.changes,
      request: { kind: 'reconfig', change },
    }
    return this.#input({ ...state, left }, id, describe(input), input)
  }

  #up(state: State, peer: PeerId): boolean {
    return state.peers[peer - 1]?.local !== undefined
  }

  #start(state: State, id: PeerId): State {
    const { disk, lives } = state.peers[id - 1]!
    const reconfigEnabled = idsOf(state).includes(JOINER)
    const initial = (): PeerInitial => {
      const ranges = new HistoryRanges(ZERO)
      for (const { zxid } of disk.log) ranges.add(zxid)
      const image = { zxid: ZERO, time: 0, digest: EMPTY_DIGEST, nodes: [], sessions: [] }
      const recovered = { epochs: disk.epochs, image, suffix: disk.log, history: ranges.summary() }
      // A suspicion takes several timers. A probe would only use up the one that can end a role.
      const options = { ...protocolOptions(), reconfigEnabled, probeTimeoutMs: 0 }
      return { peer: id, config: id === JOINER ? JOINERS_LIST : FIRST_LIST, options, random, access, recovered }
    }
    const key = `${id} ${lives} ${describe(disk)}`
    const next = change(state, id, { lives: lives + 1, pending: [], streams: [] })
    return this.#take(next, id, this.locals.start(key, initial, LIFE_MS * (lives + 1)))
  }

  #input(state: State, id: PeerId, key: string, input: Input, now?: number): State {
    const { local } = state.peers[id - 1]!
    if (local === undefined) return state
    return this.#take(state, id, this.locals.step(local, key, input, now))
  }

  /** Applies a step: the peer's new state and its effects. */
  #take(before: State, id: PeerId, { local, effects, thrown }: Step): State {
    if (thrown !== undefined) throw new Violation('invariant', `peer ${id}: ${thrown.message}`)
    let state = change(before, id, { local })
    for (const effect of effects) state = this.#perform(state, id, effect)
    return observe(state, id)
  }

  #perform(state: State, id: PeerId, effect: Effect): State {
    const peer = state.peers[id - 1]!
    switch (effect.kind) {
      case 'send': {
        const end = endOf(state, id, effect.link)
        if (end === undefined) return state
        const other = state.links[end.index]![1 - end.side]!
        if (!other.open || other.broken) return state
        return changeEnd(state, end.index, 1 - end.side, { coming: [...other.coming, effect.message] })
      }
      case 'disconnect': {
        const end = endOf(state, id, effect.link)
        if (end === undefined) return state
        const closed = changeEnd(state, end.index, end.side, { open: false, coming: [] })
        const other = PAIRS[end.index]![1 - end.side]!
        const rest = closed.peers[id - 1]!.streams.filter(each => each.link !== effect.link)
        const quiet = change(closed, id, { streams: rest })
        return this.#input(tidy(quiet, end.index), id, `unlinked ${effect.link}`, {
          kind: 'unlinked',
          peer: other,
          link: effect.link,
        })
      }
      case 'append':
      case 'truncate':
      case 'saveEpochs':
        return change(state, id, { pending: [...peer.pending, effect] })
      case 'sendHistory':
        return change(state, id, { streams: [...peer.streams, effect] })
      case 'attached': {
        const client = Number(effect.client) - 1
        const asked = state.ghost.asked.map((each, at) => (at === client ? { ...each, session: effect.session } : each))
        return { ...state, ghost: { ...state.ghost, asked } }
      }
      case 'stop':
        throw new Violation('stop', `peer ${id} has stopped: ${effect.error?.code} ${effect.error?.message}`)
      case 'checkpoint':
      case 'sendSnapshot':
      case 'installSnapshot':
        throw new Error(`no ${effect.kind} in so small a scope`)
      default:
        return state
    }
  }

  #link(state: State, index: number): State {
    const [a, b] = PAIRS[index]!
    const ids = [state.peers[a - 1]!.links + 1, state.peers[b - 1]!.links + 1] as [number, number]
    const ends = ids.map(each => ({ id: each as LinkId, open: true, broken: false, coming: [] })) as unknown as [
      End,
      End,
    ]
    let next = change(change(state, a, { links: ids[0] }), b, { links: ids[1] })
    next = { ...next, links: next.links.with(index, ends) }
    if (b === JOINER) next = this.#input(next, a, 'listCommitted', { kind: 'listCommitted' })
    next = this.#input(next, a, `linked ${b} ${ids[0]}`, { kind: 'linked', peer: b, link: ids[0] as LinkId })
    return this.#input(next, b, `linked ${a} ${ids[1]}`, { kind: 'linked', peer: a, link: ids[1] as LinkId })
  }

  #deliver(state: State, index: number, side: 0 | 1): State {
    const { id: link, coming } = state.links[index]![side]
    const [message, ...rest] = coming
    const next = changeEnd(state, index, side, { coming: rest })
    return this.#input(next, PAIRS[index]![side], `${link} ${keyOf(message!)}`, {
      kind: 'message',
      link,
      message: message!,
    })
  }

  #linkEnds(state: State, index: number, side: 0 | 1): State {
    const { id: link } = state.links[index]![side]
    const peer = PAIRS[index]![side]
    const next = tidy(changeEnd(state, index, side, { open: false }), index)
    const streams = next.peers[peer - 1]!.streams.filter(each => each.link !== link)
    const input: Input = { kind: 'unlinked', peer: PAIRS[index]![1 - side]!, link }
    return this.#input(change(next, peer, { streams }), peer, `unlinked ${link}`, input)
  }

  #diskDone(state: State, id: PeerId): State {
    const { disk, pending } = state.peers[id - 1]!
    const [first, ...rest] = pending
    const next = change(state, id, { disk: performed(disk, first!, id), pending: rest })
    const { op } = first!
    if (first!.kind === 'append') {
      const { zxid } = first!.proposals.at(-1)!
      return this.#input(next, id, `logged ${op} ${formatZxid(zxid)}`, { kind: 'logged', op, zxid })
    }
    const kind = first!.kind === 'truncate' ? 'truncated' : 'epochsSaved'
    return this.#input(next, id, `${kind} ${op}`, { kind, op })
  }

  #canStream(state: State, id: PeerId, { after, upTo }: Stream): boolean {
    const last = state.peers[id - 1]!.disk.log.at(-1)?.zxid ?? ZERO
    return isAtMost(upTo, later(last, after))
  }

  #stream(state: State, id: PeerId, stream: Stream): State {
    const { disk, streams } = state.peers[id - 1]!
    let next = change(state, id, { streams: streams.filter(each => each !== stream) })
    let reached = stream.after
    for (const proposal of disk.log.filter(each => isAfter(each.zxid, stream.after))) {
      const message = { kind: 'proposal', proposal } as const
      next = this.#perform(next, id, { kind: 'send', link: stream.link, message })
      reached = proposal.zxid
    }
    const input: Input = { kind: 'syncStreamEnded', link: stream.link, zxid: reached }
    return this.#input(next, id, `streamed ${stream.link} ${formatZxid(reached)}`, input)
  }

  #ask(state: State, id: PeerId): State {
    const newest = Math.max(0, ...state.ghost.leaders.map(([epoch]) => epoch))
    const client = (state.ghost.asked.length + 1) as ClientId
    const asked = [...state.ghost.asked, { epoch: newest, session: undefined }]
    const attachment = {
      timeoutMs: 10_000,
      resume: undefined,
      lastZxidSeen: ZERO,
      identities: TRUSTED,
      embedded: false,
    }
    const input: Input = { kind: 'clientAttached', client, attachment }
    return this.#input({ ...state, ghost: { ...state.ghost, asked } }, id, `client ${client}`, input)
  }

  #crash(state: State, id: PeerId, done: boolean): State {
    const { disk, pending } = state.peers[id - 1]!
    const kept = done ? pending.reduce((held, each) => performed(held, each, id), disk) : disk
    let next = change(state, id, { local: undefined, disk: kept, pending: [], streams: [] })
    for (const [index, pair] of PAIRS.entries()) {
      const side = pair.indexOf(id)
      if (side === -1 || next.links[index] === undefined) continue
      next = tidy(changeEnd(next, index, side, { open: false, coming: [] }), index)
    }
    return { ...next, left: { ...next.left, crashes: next.left.crashes - 1 } }
  }

  /** Messages in flight are lost. Each side learns of the end in an event of its own. */
  #cutOff(state: State, id: PeerId): State {
    const links = state.links.map((link, index): Link => {
      if (link === undefined || !PAIRS[index]!.includes(id)) return link
      const [a, b] = link
      return [
        { ...a, broken: true, coming: [] },
        { ...b, broken: true, coming: [] },
      ]
    })
    return { ...state, links, cut: id, left: { ...state.left, partitions: state.left.partitions - 1 } }
  }

  #timer(state: State, id: PeerId): State {
    const { local } = state.peers[id - 1]!
    const at = Math.max(local!.now, local!.wakeAt!)
    const next = { ...state, left: { ...state.left, timers: state.left.timers - 1 } }
    return this.#input(next, id, `tick ${at}`, { kind: 'tick' }, at)
  }
}

function performed(disk: Disk, operation: DiskOperation, id: PeerId): Disk {
  checkOperation(disk, operation, id)
  if (operation.kind === 'saveEpochs') return { ...disk, epochs: operation.epochs }
  return { ...disk, log: logAfter(disk.log, operation) }
}
