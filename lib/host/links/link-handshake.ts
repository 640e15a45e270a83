/**
 * Turns a new connection into a link. The dialer sends its hello. The acceptor replies with its own hello or a refusal,
 * and the dialer validates the reply. If either side requests it, membership views are exchanged in the same way.
 * - Each side finishes within DEADLINE_MS. Frames that arrive with the last handshake frame reach the link.
 * - Exactly one of `established` and `failed` is called, unless the handshake is abandoned or is a join request.
 * - After `failed` the connection is closed.
 */

import type { PeerId } from '../../model/ids.js'
import { votersOf } from '../../model/members/ensemble-config.js'
import { PROTOCOL_HIGHEST, PROTOCOL_LOWEST } from '../../model/messages/peer-protocol.js'
import {
  decodeHello,
  encodeHello,
  encodeRefusal,
  type Hello,
  handshakeKindOf,
  handshakeKinds,
  isRefusal,
  judgeHello,
  membersHash,
} from '../../platform/transport/handshake.js'
import { differenceOf, linesIn, memberLines } from '../../platform/transport/member-lines.js'
import {
  decodeRoster,
  encodeRoster,
  ROSTERS_FOLLOW,
  ROSTERS_SINCE,
  type Roster,
} from '../../platform/transport/membership-view.js'
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import {
  type Complaint,
  compared,
  complaintOf,
  differentLists,
  provesHost,
  refusalOf,
  SURPLUS,
  tooOld,
  wrongName,
} from './link-errors.js'
import type { Rosters } from './membership-views.js'

/** The information that the handshake has exchanged. */
export interface Greeting {
  readonly hello: Hello
  /** The version that both sides speak. */
  readonly protocol: number
  readonly roster?: Roster
  /** The membership view that this side has sent. */
  readonly sent?: Roster | undefined
}

export interface Dialled {
  /** Undefined if any peer may answer. */
  readonly expected: PeerId | undefined
}

/** Takes over a started connection, including its deadline and closing it. `frame` is valid during the call only. */
export type InquiryHandler = (connection: Connection, frame: Uint8Array) => ConnectionHandlers

export interface LinkHandshakePorts {
  readonly options: Pick<ResolvedPeerOptions, 'id' | 'ensemble' | 'config' | 'clock' | 'protocol'>
  readonly incarnation: string
  readonly rosters: Pick<Rosters, 'required' | 'to' | 'take'>
  /** Undefined on the accepting side. */
  readonly dialled: Dialled | undefined
  readonly inquiries: () => InquiryHandler | undefined
  /** Called when the hellos agree, before the membership views. Returns false if this connection is redundant. */
  readonly proceeds: (peer: PeerId) => boolean
  /** A reason to refuse this peer although both sides agree. */
  readonly admit: (greeting: Greeting) => Complaint | undefined
  /** Called first, however the handshake ends. */
  readonly ended: () => void
  /** Both sides agree. Returns the handlers of the link. */
  readonly established: (greeting: Greeting) => ConnectionHandlers
  /** `peer` is the id that the other side claims, or undefined if it sent none. */
  readonly failed: (peer: PeerId | undefined, complaint: Complaint) => void
}

const DEADLINE_MS = 5000
const LOG_THE_LIST = '. Lists may differ once the ensemble has logged its own: vivarium reconfig --unchanged'

export class LinkHandshake {
  readonly #connection: Connection
  readonly #ports: LinkHandshakePorts
  #stage: ConnectionHandlers
  #over = false
  #askedForRosters = false
  /** Set when the hellos agree and the other side's membership view is expected next. */
  #greeting: Greeting | undefined
  #cancelDeadline: (() => void) | undefined
  /** Set while this side has refused the other side's member list and waits to receive that list. */
  #differing: { readonly peer: PeerId; readonly complaint: Complaint } | undefined

  constructor(connection: Connection, ports: LinkHandshakePorts) {
    this.#connection = connection
    this.#ports = ports
    this.#stage = {
      frame: bytes => this.#onFrame(bytes),
      closed: error => this.#fail(undefined, complaintOf(error ?? new Error('closed'), 'TRANSPORT_FAILED')),
      drained() {},
    }
  }

  start(): void {
    this.#cancelDeadline = this.#ports.options.clock.schedule(DEADLINE_MS, () => {
      this.#fail(undefined, {
        code: 'TRANSPORT_FAILED',
        message: `no hello within ${DEADLINE_MS} ms`,
        health: 'member-silent',
      })
    })
    this.#connection.start({
      frame: bytes => this.#stage.frame(bytes),
      closed: error => this.#stage.closed(error),
      drained: () => this.#stage.drained(),
    })
    const { dialled, rosters, options } = this.#ports
    if (dialled === undefined || this.#over) return
    const { expected = options.id } = dialled
    this.#askedForRosters = rosters.required || expected >= options.id
    this.#connection.send([encodeHello(this.#helloTo(expected, this.#askedForRosters))])
  }

  /** Ends the handshake because this peer is closing. Neither `established` nor `failed` is called. */
  abandon(): void {
    if (this.#end()) this.#connection.destroy()
  }

  #onFrame(bytes: Uint8Array): void {
    if (this.#over) return
    const isFirst = this.#ports.dialled === undefined && this.#greeting === undefined && this.#differing === undefined
    if (isFirst && handshakeKindOf(bytes) === handshakeKinds.inquiry) return this.#onInquiry(bytes)
    let theirs: Hello | Roster
    try {
      theirs = this.#greeting === undefined || isRefusal(bytes) ? decodeHello(bytes) : decodeRoster(bytes)
    } catch (error) {
      const complaint = complaintOf(error, 'PROTOCOL_ERROR')
      if (!isRefusal(bytes)) this.#refuse(undefined, complaint)
      else if (complaint.code === 'MEMBERS_MISMATCH') this.#compare(complaint)
      else this.#fail(undefined, complaint)
      return
    }
    if (this.#differing !== undefined) return
    if ('peer' in theirs) this.#onHello(theirs)
    else this.#onRoster(this.#greeting!, theirs)
  }

  #onInquiry(frame: Uint8Array): void {
    const answer = this.#ports.inquiries()
    if (answer === undefined) {
      const message = `peer ${this.#ports.options.id} takes no new members: it needs the option reconfigEnabled`
      return this.#refuse(undefined, { code: 'HANDSHAKE_REFUSED', message })
    }
    this.#end()
    this.#stage = answer(this.#connection, frame)
  }

  #onHello(hello: Hello): void {
    const { dialled, rosters } = this.#ports
    const { peer } = hello
    const withRosters = hello.membersHash === ROSTERS_FOLLOW || (dialled ? this.#askedForRosters : rosters.required)
    const own = this.#helloTo(peer, withRosters)
    if (withRosters && own.peer === peer && own.incarnation === hello.incarnation) return this.#refuse(peer, SURPLUS)
    const judgement = judgeHello(own, hello, withRosters ? undefined : dialled?.expected, { sameMembers: !withRosters })
    if (!judgement.accepted) return this.#disagree(peer, { code: judgement.code, message: judgement.reason })
    const greeting = { hello, protocol: judgement.protocol }
    if (!withRosters) {
      const address = this.#ports.options.config.members.find(member => member.id === peer)?.address
      if (!provesHost(this.#connection, address ?? '')) return this.#refuse(peer, wrongName(peer, address))
      return this.#conclude(greeting, () => encodeHello(own))
    }
    if (greeting.protocol < ROSTERS_SINCE) return this.#refuse(peer, tooOld(`peer ${peer}`))
    if (!this.#ports.proceeds(peer)) return this.#refuse(peer, SURPLUS)
    const sent = dialled && rosters.to(peer)
    this.#greeting = { ...greeting, sent }
    this.#connection.send([sent ? encodeRoster(sent) : encodeHello(own)])
  }

  #onRoster(greeting: Greeting, roster: Roster): void {
    const { dialled, rosters } = this.#ports
    const { peer } = greeting.hello
    const complaint = rosters.take(peer, roster, this.#connection)
    const { sent = rosters.to(peer) } = greeting
    if (complaint === undefined) return this.#conclude({ ...greeting, roster, sent }, () => encodeRoster(sent))
    if (dialled === undefined && complaint.isInList) this.#connection.send([encodeRoster(sent)])
    this.#disagree(peer, complaint)
  }

  /** @param answer makes the frame with which the acceptor agrees */
  #conclude(greeting: Greeting, answer: () => Uint8Array): void {
    const complaint = this.#ports.admit(greeting)
    if (complaint !== undefined) return this.#refuse(greeting.hello.peer, complaint)
    this.#end()
    if (this.#ports.dialled === undefined) this.#connection.send([answer()])
    this.#stage = this.#ports.established(greeting)
  }

  #helloTo(other: PeerId, withRosters: boolean): Hello {
    const { id, ensemble, config } = this.#ports.options
    return {
      protocolLowest: PROTOCOL_LOWEST,
      protocolHighest: PROTOCOL_HIGHEST,
      ensemble,
      peer: id,
      incarnation: this.#ports.incarnation,
      membersHash: withRosters ? ROSTERS_FOLLOW : membersHash(compared(config, id, other)),
      role: votersOf(config).has(id) ? 'participant' : 'observer',
    }
  }

  #refuse(peer: PeerId | undefined, complaint: Complaint): void {
    if (this.#over) return
    this.#connection.send([refusalOf(complaint)])
    this.#fail(peer, complaint)
  }

  /**
   * Refuses the link. If the member lists differ, it sends this side's list and waits for the other side's list until
   * the connection closes. An older release closes without sending one.
   */
  #disagree(peer: PeerId, complaint: Complaint): void {
    if (complaint.code !== 'MEMBERS_MISMATCH') return this.#refuse(peer, complaint)
    this.#differing = { peer, complaint }
    this.#sendMembers(peer, complaint.message)
  }

  /**
   * Handles a refusal because of different member lists. Reports the difference, and sends this side's list unless it
   * was already sent.
   */
  #compare({ message }: Complaint): void {
    const { id } = this.#ports.options
    const peer = this.#differing?.peer ?? this.#greeting?.hello.peer ?? this.#ports.dialled?.expected
    if (this.#askedForRosters && this.#greeting === undefined)
      return this.#fail(peer, tooOld(peer === undefined ? 'the other side' : `peer ${peer}`))
    const lines = linesIn(message)
    if (peer === undefined || lines.length === 0)
      return this.#fail(peer, this.#differing?.complaint ?? { code: 'MEMBERS_MISMATCH', message })
    const reason = differentLists(id, peer).message
    if (this.#differing === undefined) this.#sendMembers(peer, reason)
    const own = memberLines(compared(this.#ports.options.config, id, peer))
    const difference = differenceOf({ peer: id, lines: own }, { peer, lines })
    this.#differing = undefined
    const advice = this.#ports.options.protocol.reconfigEnabled ? LOG_THE_LIST : ''
    this.#fail(peer, { code: 'MEMBERS_MISMATCH', message: `${reason}: ${difference}${advice}` })
  }

  #sendMembers(peer: PeerId, reason: string): void {
    const members = memberLines(compared(this.#ports.options.config, this.#ports.options.id, peer))
    this.#connection.send([encodeRefusal({ code: 'MEMBERS_MISMATCH', reason, members })])
  }

  #fail(peer: PeerId | undefined, complaint: Complaint): void {
    if (!this.#end()) return
    this.#connection.close()
    this.#ports.failed(
      this.#differing?.peer ?? this.#greeting?.hello.peer ?? peer,
      this.#differing?.complaint ?? complaint,
    )
  }

  #end(): boolean {
    if (this.#over) return false
    this.#over = true
    this.#cancelDeadline?.()
    this.#ports.ended()
    return true
  }
}
