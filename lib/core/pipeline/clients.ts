/**
 * The clients attached to this peer, each with a queue of its open requests. Answers leave in the order of requests
 * (C2).
 */

import type { RefusalCode } from '../../model/errors.js'
import type { ClientId, SessionId } from '../../model/ids.js'
import type { Request } from '../../model/messages/request.js'
import { type Identities, joinedIdentities } from '../../model/tree/acl.js'
import type { Zxid } from '../../model/zxid.js'
import type { Attachment } from '../input.js'
import { isRead } from '../operations/operations.js'
import { UnderWay } from './in-flight.js'

export interface Outstanding {
  /** 0 for the createSession that a peer makes itself. */
  readonly cxid: number
  readonly request: Request
  /** The client's identities when it sent the request. */
  readonly identities: Identities
  /** Whether the session was local when the request arrived. */
  readonly local: boolean
  /** Submitted to the leader, so it can take effect. */
  submitted: boolean
  /** The bytes that it counts for in in-flight.ts. */
  bytesUnderWay: number
  /** Of a sync: it is answered once this zxid is applied here. */
  syncedAt: Zxid | undefined
  /** The refusal of the leader or of this peer, answered in its turn. The request takes no effect. */
  refusal: RefusalCode | undefined
  /** This peer refused the request by `eagerAclCheck`. */
  refusedEagerly: boolean
}

export class AttachedClient {
  readonly client: ClientId
  readonly attachment: Attachment
  /** Of a resumed session: at most the timeout it was created with. */
  timeoutMs: number
  session: SessionId
  password: Uint8Array
  /** The client's identities, which grow while it is attached. The next attachment of the session begins anew. */
  identities: Identities
  /** False until its session is created or revalidated. */
  attached = false
  /** Its session is known to this peer only. */
  local = false
  /** It is served reads without a leader. */
  readOnly = false
  /** The cxid of its last request. */
  taken = 0
  /** The client has left or was detached. Work that still runs for it stops. */
  gone = false
  /** Txns of this session up to this zxid belong to earlier attachments. */
  after: Zxid
  /**
   * A sync without an answer. Nothing behind it is submitted, or a read between them could see a later write of its own
   * session.
   */
  pendingSync: Outstanding | undefined
  /** The last request that had arrived when that sync was submitted. */
  #syncsUpTo = 0
  /** When the leader was asked for its session, monotonic: its lease runs from here. */
  since: number
  #queue: Outstanding[] = []
  #head = 0

  constructor(
    client: ClientId,
    attachment: Attachment,
    timeoutMs: number,
    session: SessionId,
    password: Uint8Array,
    after: Zxid,
    now: number,
  ) {
    this.client = client
    this.attachment = attachment
    this.identities = attachment.identities
    this.timeoutMs = timeoutMs
    this.session = session
    this.password = password
    this.after = after
    this.since = now
  }

  /** Adds identities. They count for later requests and for watch events. */
  authenticate(more: Identities): void {
    this.identities = joinedIdentities(this.identities, more)
  }

  get idle(): boolean {
    return this.#head === this.#queue.length
  }
  get outstandingCount(): number {
    return this.#queue.length - this.#head
  }
  get first(): Outstanding | undefined {
    return this.#queue[this.#head]
  }
  outstanding(): readonly Outstanding[] {
    return this.#queue.slice(this.#head)
  }

  syncSubmitted(entry: Outstanding): void {
    this.pendingSync = entry
    this.#syncsUpTo = this.taken
  }

  /**
   * The leader has confirmed the pending sync. That holds for those behind it, too, which had arrived before it was
   * submitted and which only reads separate from it. So all fresh reads of one moment take one round.
   */
  syncAnswered(sync: Outstanding, zxid: Zxid): void {
    for (const entry of this.#queue.slice(this.#queue.indexOf(sync, this.#head))) {
      if (entry.request.kind === 'sync' && entry.cxid <= this.#syncsUpTo && entry.refusal === undefined) {
        entry.syncedAt = zxid
        this.pendingSync = entry
      } else if (!isRead(entry.request)) return
    }
  }

  /** True if this was the last one that waited. The requests behind it may be submitted. */
  syncEnds(sync: Outstanding): boolean {
    if (this.pendingSync !== sync) return false
    this.pendingSync = undefined
    return true
  }

  push(entry: Outstanding): void {
    this.#queue.push(entry)
  }

  shift(): void {
    this.#head += 1
    // Answered requests stay in memory until here, with their data.
    if (this.#head > 4 && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head)
      this.#head = 0
    }
  }
}

export class ClientTable {
  readonly #byClient = new Map<ClientId, AttachedClient>()
  readonly #bySession = new Map<SessionId, AttachedClient>()
  /** Clients with a sync that the leader has confirmed, but whose zxid is not applied here yet. */
  readonly syncing = new Set<AttachedClient>()
  /** Open requests of all clients, bounded by `outstandingMax`. */
  outstanding = 0
  readonly underWay = new UnderWay()

  add(client: AttachedClient): void {
    this.#byClient.set(client.client, client)
  }

  /** Answers for this session go to this client from now on. */
  bind(client: AttachedClient): void {
    this.#bySession.set(client.session, client)
  }

  get(client: ClientId): AttachedClient | undefined {
    return this.#byClient.get(client)
  }

  ofSession(session: SessionId): AttachedClient | undefined {
    return this.#bySession.get(session)
  }

  /** Appends a request to the client's queue. */
  push(client: AttachedClient, cxid: number, request: Request): Outstanding {
    const { identities, local } = client
    const entry: Outstanding = {
      cxid,
      request,
      identities,
      local,
      submitted: false,
      bytesUnderWay: 0,
      syncedAt: undefined,
      refusal: undefined,
      refusedEagerly: false,
    }
    client.push(entry)
    this.outstanding += 1
    return entry
  }

  /** The client's first request has ended. */
  shift(client: AttachedClient): void {
    if (client.first !== undefined) this.underWay.ended(client.first)
    client.shift()
    this.outstanding -= 1
  }

  remove(client: AttachedClient): void {
    this.syncing.delete(client)
    if (!this.#byClient.delete(client.client)) return
    client.gone = true
    if (this.#bySession.get(client.session) === client) this.#bySession.delete(client.session)
    this.outstanding -= client.outstandingCount
    this.underWay.left(client)
  }

  all(): AttachedClient[] {
    return [...this.#byClient.values()]
  }

  get size(): number {
    return this.#byClient.size
  }
}
