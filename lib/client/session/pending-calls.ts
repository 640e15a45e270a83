/**
 * The unanswered calls of one session: first queued, then in flight.
 *
 * - Calls are sent in the order in which they were made. Each settles exactly once.
 * - An abandoned call (timeout, abort) keeps its slot until its late reply arrives, so the others stay in order (C2).
 * - The number of calls and their data bytes are limited, queued and in flight together (R2).
 * - This class has no clock: the caller passes the time.
 */

import { type ErrorCode, type Outcome, ZooKeeperError } from '../../model/errors.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { IDENTITIES_MAX, IDENTITY_BYTES_MAX } from '../../model/tree/acl.ts'
import { withCurrentStack } from '../../platform/caller.ts'
import { type Linked, LinkedQueue } from './linked-queue.ts'
import { whyEnded } from './session-end.ts'

export interface PendingCall {
  readonly request: ClientRequest
  /** The path for error messages, as the application knows it. */
  readonly path?: string | undefined
  /** The time limit, on the caller's clock. @default never */
  readonly deadline?: number
  /** Neither may throw. */
  readonly answered: (answer: ResponseAt) => void
  readonly failed: (error: ZooKeeperError) => void
  /** A request of the client itself. It is exempt from the limits, because the number of streams bounds these. */
  readonly internal?: boolean
  /** If the attachment ends, the call is resent on the next one. Only for idempotent requests. */
  readonly repeat?: boolean
}

interface PendingLimits {
  /** The maximum number of calls, queued and in flight. */
  readonly calls: number
  /** The maximum in flight. The others queue here, so that one client cannot fill the queues of its peer. */
  readonly inFlight: number
  readonly bytes: number
}

interface Entry extends Linked<Entry> {
  call: PendingCall
  readonly bytes: number
  cxid: number | undefined
  settled: boolean
}

/** Messages for failures that the channel reports as a bare code. */
const whyRefused: ReadonlyMap<ErrorCode, string> = new Map<ErrorCode, string>([
  ['CONNECTION_LOSS', 'the connection was lost before it was answered'],
  ['SESSION_EXPIRED', whyEnded('SESSION_EXPIRED')],
  ['UNIMPLEMENTED', 'this version of the server does not support the request'],
  ['DATA_TOO_LARGE', 'with its paths and ACLs, the request is longer than the server accepts'],
  [
    'STORAGE_LOW',
    'this peer or the leader lacks disk space, memory or its data directory, or the store is near its limit',
  ],
  ['STORAGE_FAILED', 'the peer has lost its data directory, so only its memory has this write'],
  ['OVERLOADED', 'the peer has reached its limit of unanswered calls (`outstandingMax`)'],
  ['ANSWER_TOO_LARGE', 'its answer would be longer than the `answerBytesMax` of the peer; request less at once'],
  [
    'IDENTITY_LIMIT',
    `a client has at most ${IDENTITIES_MAX} identities, with ${IDENTITY_BYTES_MAX} bytes of names; this one was not added`,
  ],
])

/** Stands in the slot of an abandoned call, whose callbacks would keep its caller and its error in memory. */
const ABANDONED: PendingCall = { request: { kind: 'ping' }, answered: () => undefined, failed: () => undefined }

export type Abandon = (code: ErrorCode, message: string, cause?: unknown) => void

export class PendingCalls {
  readonly #limits: PendingLimits
  readonly #waiting = new LinkedQueue<Entry>()
  /** In cxid order. */
  readonly #sent = new LinkedQueue<Entry>()
  #calls = 0
  #held = 0
  #bytes = 0
  #lastCxid = 0
  #taken: number | undefined

  constructor(limits: PendingLimits) {
    this.#limits = limits
  }

  get count(): number {
    return this.#waiting.size + this.#sent.size
  }

  /** Whether a request of the client itself is unanswered, such as the read of a stream. */
  get hasInternal(): boolean {
    return this.count > this.#calls
  }

  /** Appends a call to the queue. Returns a function that abandons it. Throws OVERLOADED at a limit. */
  add(call: PendingCall): Abandon {
    const bytes = dataBytes(call.request)
    if (call.internal !== true) {
      const calls = this.#calls + this.#held
      if (calls >= this.#limits.calls || this.#bytes + bytes > this.#limits.bytes) {
        const waiting = `${calls} calls with ${this.#bytes} bytes already wait for an answer`
        throw withCurrentStack(new ZooKeeperError('OVERLOADED', `${waiting}: await some before you make more`))
      }
      this.#calls += 1
      this.#bytes += bytes
    }
    const entry = entryOf(call, bytes, undefined)
    this.#waiting.push(entry)
    return (code, message, cause) => this.#abandon(entry, code, message, cause)
  }

  /** Counts an answered call against the limits while it waits for the store. Returns the function that ends that. */
  hold(request: ClientRequest | undefined): () => void {
    const bytes = request === undefined ? 0 : dataBytes(request)
    this.#held += 1
    this.#bytes += bytes
    return () => {
      this.#held -= 1
      this.#bytes -= bytes
    }
  }

  /**
   * Fails every call whose deadline has passed. Returns the earliest remaining deadline, or Infinity.
   * @param why the likely reason, for the message.
   */
  expire(now: number, why?: string): number {
    const late = `within its timeout${why === undefined ? '' : `: ${why}`}`
    for (const entry of this.#all())
      if (deadlineOf(entry) <= now)
        this.#abandon(entry, 'CONNECTION_LOSS', `${entry.cxid ? 'no answer' : 'not sent'} ${late}`)
    return this.#all().reduce((earliest, entry) => Math.min(earliest, deadlineOf(entry)), Number.POSITIVE_INFINITY)
  }

  /** Restarts cxids at 1 for a new attachment. */
  restart(): void {
    this.#lastCxid = 0
    this.#taken = undefined
  }

  /** Sends the waiting calls in order, up to the limit of calls in flight. */
  sendWaiting(send: (cxid: number, request: ClientRequest) => void): void {
    while (this.#waiting.size > 0 && this.#sent.size < this.#limits.inFlight) {
      const entry = this.#waiting.first!
      entry.cxid = ++this.#lastCxid
      this.#sent.push(entry)
      send(entry.cxid, entry.call.request)
    }
  }

  /** Sends a call before all waiting ones: the first requests of a new attachment, and the client's own reads. */
  sendFirst(call: PendingCall, send: (cxid: number, request: ClientRequest) => void): void {
    this.#sent.push(entryOf(call, 0, ++this.#lastCxid))
    send(this.#lastCxid, call.request)
  }

  answered(cxid: number, answer: ResponseAt): void {
    const entry = this.#sentAs(cxid)
    if (entry === undefined) return
    this.#forget(entry)
    if (entry.settled) return
    entry.settled = true
    entry.call.answered(answer)
  }

  failed(cxid: number, code: ErrorCode, outcome: Outcome): void {
    const entry = this.#sentAs(cxid)
    if (entry === undefined) return
    if (code === 'SESSION_EXPIRED' && entry.call.repeat === true && !entry.settled) {
      this.#waitAgain(entry)
      return
    }
    this.#forget(entry)
    this.#fail(entry, code, whyRefused.get(code) ?? 'refused without an answer', outcome)
  }

  /** The attachment is ending, and the peer accepted no request after `cxid`. Undefined if that is unknown. */
  takenUpTo(cxid: number | undefined): void {
    this.#taken = cxid
  }

  /** The attachment has ended. Calls in flight fail, or are queued again if they are idempotent. */
  lost(code: ErrorCode, message: string): void {
    const sent = this.#sent.items()
    const again = sent.filter(entry => entry.call.repeat === true && !entry.settled)
    for (const entry of again) this.#waitAgain(entry)
    for (const entry of sent) {
      if (again.includes(entry)) continue
      this.#forget(entry)
      this.#fail(entry, code, message, this.#outcomeOf(entry))
    }
  }

  /** The session has ended, and another one may follow. Queued calls fail, unless they are idempotent. */
  endWaiting(code: ErrorCode, message: string): void {
    for (const entry of this.#waiting.items()) {
      if (entry.call.repeat === true) continue
      this.#forget(entry)
      this.#fail(entry, code, message, 'not-applied')
    }
  }

  /** The session has ended. All remaining calls fail. */
  end(code: ErrorCode, message: string): void {
    for (const entry of this.#all()) {
      this.#forget(entry)
      this.#fail(entry, code, message, this.#outcomeOf(entry))
    }
  }

  #all(): Entry[] {
    return this.#sent.items().concat(this.#waiting.items())
  }

  /** A reply is for the oldest call, and a refusal usually for the newest. So search from the nearer end. */
  #sentAs(cxid: number): Entry | undefined {
    const { first, last } = this.#sent
    if (first === undefined) return undefined
    const forwards = cxid - first.cxid! <= last!.cxid! - cxid
    let entry = forwards ? first : last
    while (entry !== undefined && entry.cxid !== cxid) entry = forwards ? entry.next : entry.previous
    return entry
  }

  #outcomeOf({ cxid }: Entry): Outcome {
    const isTaken = cxid !== undefined && (this.#taken === undefined || cxid <= this.#taken)
    return isTaken ? 'unknown' : 'not-applied'
  }

  #waitAgain(entry: Entry): void {
    entry.cxid = undefined
    this.#waiting.push(entry)
  }

  #abandon(entry: Entry, code: ErrorCode, message: string, cause?: unknown): void {
    if (entry.settled) return
    if (entry.cxid === undefined) this.#forget(entry)
    this.#fail(entry, code, message, this.#outcomeOf(entry), cause)
    entry.call = { ...ABANDONED, internal: entry.call.internal === true }
  }

  #fail(entry: Entry, code: ErrorCode, message: string, outcome: Outcome, cause?: unknown): void {
    if (entry.settled) return
    entry.settled = true
    const { path, request } = entry.call
    const what = path === undefined ? request.kind : `${request.kind} ${path}`
    entry.call.failed(new ZooKeeperError(code, `${what}: ${message}`, { path, outcome, cause }))
  }

  #forget(entry: Entry): void {
    entry.queue?.remove(entry)
    if (entry.call.internal === true) return
    this.#calls -= 1
    this.#bytes -= entry.bytes
  }
}

function entryOf(call: PendingCall, bytes: number, cxid: number | undefined): Entry {
  return { call, bytes, cxid, settled: false, queue: undefined, previous: undefined, next: undefined }
}

function deadlineOf({ call, settled }: Entry): number {
  return (settled ? undefined : call.deadline) ?? Number.POSITIVE_INFINITY
}

function dataBytes(request: ClientRequest): number {
  if (request.kind === 'create' || request.kind === 'setData') return request.data?.length ?? 0
  if (request.kind === 'auth') return request.auth.length
  if (request.kind === 'multi') return request.steps.reduce((sum, step) => sum + dataBytes(step), 0)
  return 0
}
