/**
 * Counts what was sent to the other thread and is not read yet. A message port has no bound, and the other thread may
 * stand still for any time. So each sender of messages that were not asked for stops when its backlog is full.
 */
const MIB = 1024 * 1024

/** Each holds for all clients of a peer together. Answers need none: `inFlightMax` bounds them. */
export const backlogLimits = {
  /** Past it, a client that gets an event loses its attachment (served-attachment.ts). */
  eventBytes: 16 * MIB,
  /** Past it, a feed that gets a transaction pauses (served-feed.ts). */
  feedBytes: 32 * MIB,
  /** Past these, more are counted and dropped (relayed-output.ts). */
  logLines: 10_000,
  spans: 10_000,
  auditEvents: 100_000,
  /** Past it, only the latest follows (peer-server.ts). */
  statuses: 1000,
  /** Towards the peer. Past it, none is sent (heartbeat.ts). */
  heartbeats: 1000,
}

/** What an event or a change is taken to cost beside its path and data. */
export const OVERHEAD_BYTES = 128
/** The other thread is asked how far it has read each time that this share of the limit was sent. */
const ASK_EVERY = 1 / 16

interface Sender {
  whenRead(callback: () => void): void
}

export class Backlog {
  readonly #mailbox: Sender
  readonly #limit: number
  #unread = 0
  #unasked = 0

  constructor(mailbox: Sender, limit: number) {
    this.#mailbox = mailbox
    this.#limit = limit
  }

  get full(): boolean {
    return this.#unread >= this.#limit
  }

  /** Call it after sending. */
  add(amount: number): void {
    this.#unread += amount
    this.#unasked += amount
    if (this.#unasked < this.#limit * ASK_EVERY) return
    const asked = this.#unasked
    this.#unasked = 0
    this.#mailbox.whenRead(() => {
      this.#unread -= asked
    })
  }
}
