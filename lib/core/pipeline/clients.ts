/** The clients attached to this peer, each with its queue of outstanding requests. Replies are in FIFO order (C2). */

import type { RefusalCode } from '../../model/errors.ts'
import type { ClientId, SessionId } from '../../model/ids.ts'
import type { Request } from '../../model/messages/request.ts'
import { type Identities, joinedIdentities } from '../../model/tree/acl.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { Attachment } from '../input.ts'
import { isRead } from '../operations/operations.ts'
import { InFlightBytes } from './in-flight-bytes.ts'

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
  /** Its share of the bytes in flight. */
  bytesInFlight: number
  /** For a sync: it is answered once this zxid is applied here. */
  syncedAt: Zxid | undefined
  /** Why the leader or this peer refused the request. The refusal is sent in order, and the request has no effect. */
  refusal: RefusalCode | undefined
  /** This peer refused the request by `eagerAclCheck`. */
  refusedEagerly: boolean
}

export class AttachedClient {
  readonly client: ClientId
  readonly attachment: Attachment
  /** For a resumed session, at most the timeout it was created with. */
  timeoutMs: number
  session: SessionId
  password: Uint8Array
  /** The client's identities, which grow while it is attached. The next attachment does not inherit them. */
  identities: Identities
  /** False until its session is created or revalidated. */
  attached = false
  /** Its session is known to this peer only. */
  local = false
  /** It is served reads without a leader. */
  readOnly = false
  /** The highest cxid of its requests. A ping may have ZooKeeper's negative one. */
  taken = 0
  /** The client has left or was detached. Work that still runs for it stops. */
  gone = false
  /** Txns of this session up to this zxid belong to earlier attachments. */
  after: Zxid
  /** An unanswered sync. Later writes are held back, or a read between the two could see its session's later write. */
  pendingSync: Outstanding | undefined
  /** The last request that had arrived when that sync was submitted. */
  #syncsUpTo = 0
  /** The monotonic time at which its session was requested from the leader. Its lease starts here. */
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
   * The leader has confirmed the pending sync. That also covers later syncs which had arrived before it was submitted
   * and are separated from it only by reads. So a batch of fresh reads takes one round trip.
   */
  syncAnswered(sync: Outstanding, zxid: Zxid): void {
    for (const entry of this.#queue.slice(this.#queue.indexOf(sync, this.#head))) {
      if (entry.request.kind === 'sync' && entry.cxid <= this.#syncsUpTo && entry.refusal === undefined) {
        entry.syncedAt = zxid
        this.pendingSync = entry
      } else if (!isRead(entry.request)) return
    }
  }

  /** True if this was the last pending sync, so the requests behind it may be submitted. */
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
    // Compacting releases the answered requests and their data.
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
  /** Outstanding requests of all clients, bounded by `outstandingMax`. */
  outstanding = 0
  readonly inFlight = new InFlightBytes<AttachedClient>()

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
      bytesInFlight: 0,
      syncedAt: undefined,
      refusal: undefined,
      refusedEagerly: false,
    }
    client.push(entry)
    this.outstanding += 1
    return entry
  }

  /** Removes the client's first request, which is complete. */
  shift(client: AttachedClient): void {
    if (client.first !== undefined) this.inFlight.answered(client.first)
    client.shift()
    this.outstanding -= 1
  }

  remove(client: AttachedClient): void {
    this.syncing.delete(client)
    if (!this.#byClient.delete(client.client)) return
    client.gone = true
    if (this.#bySession.get(client.session) === client) this.#bySession.delete(client.session)
    this.outstanding -= client.outstandingCount
    this.inFlight.left(client, client.outstanding())
  }

  /** The oldest outstanding request of each client. */
  firstRequests(): Outstanding[] {
    return this.all().flatMap(client => client.first ?? [])
  }

  all(): AttachedClient[] {
    return [...this.#byClient.values()]
  }

  get size(): number {
    return this.#byClient.size
  }
}
