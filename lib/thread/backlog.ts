/**
 * Counts what the other thread has not read yet. A message port is unbounded, and the other thread may stall for any
 * time. So each sender of unsolicited messages stops when its backlog is full.
 */
import type { PeerMailbox } from './mailbox.ts'

const MIB = 1024 * 1024

/** Each limit covers all clients of a peer together. Replies need none: `inFlightMax` bounds them. */
export const backlogLimits = {
  /** Over the limit, a client that gets an event is detached (served-attachment.ts). */
  eventBytes: 16 * MIB,
  /** Over the limit, a feed that gets a transaction pauses (served-feed.ts). */
  feedBytes: 32 * MIB,
  /** Over these limits, further entries are counted and dropped (relayed-output.ts). */
  logLines: 10_000,
  spans: 10_000,
  auditEvents: 100_000,
  /** Over the limit, only the latest status is sent (peer-server.ts). */
  statuses: 1000,
}

/** The estimated size of an event or a change, excluding its path and data. */
export const OVERHEAD_BYTES = 128
/** An acknowledgement is requested each time this share of the limit has been sent. */
const ACK_EVERY = 1 / 16

export class Backlog {
  readonly #mailbox: Pick<PeerMailbox, 'whenRead'>
  readonly #limit: number
  #unread = 0
  #sinceBarrier = 0

  constructor(mailbox: Pick<PeerMailbox, 'whenRead'>, limit: number) {
    this.#mailbox = mailbox
    this.#limit = limit
  }

  get full(): boolean {
    return this.#unread >= this.#limit
  }

  /** Call it after sending. */
  add(amount: number): void {
    this.#unread += amount
    this.#sinceBarrier += amount
    if (this.#sinceBarrier < this.#limit * ACK_EVERY) return
    const covered = this.#sinceBarrier
    this.#sinceBarrier = 0
    this.#mailbox.whenRead(() => {
      this.#unread -= covered
    })
  }
}
