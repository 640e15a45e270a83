/**
 * Statistics of one connection, or of all connections of a port, including those that have ended.
 * A connection reports each event to both.
 * ZooKeeper: ServerStats, ServerCnxn's statistics.
 */
import { ByteSizes } from '../../model/byte-sizes.ts'
import type { Zxid } from '../../model/zxid.ts'

export interface Answered {
  readonly opCode: number
  readonly xid: number
  /** Zero if the response had none. */
  readonly zxid: Zxid
  readonly since: number
  readonly at: number
  /** 0 for a connect response. */
  readonly bytes: number
}

export class Traffic {
  received = 0
  sent = 0
  /** Requests that waited too long: `throttledOps` failed without effect, `dropped` closed their connection. */
  throttledOps = 0
  dropped = 0
  /** Response sizes. */
  readonly sizes = new ByteSizes()
  last: Answered | undefined
  /** The last xid that the client chose. Those below 0 are reserved. */
  lastXid: number | undefined
  #answers = 0
  #latencySum = 0
  #latencyMin = 0
  #latencyMax = 0

  answered(answer: Answered): void {
    const latencyMs = answer.at - answer.since
    this.last = answer
    if (answer.xid >= 0) this.lastXid = answer.xid
    if (answer.bytes > 0) this.sizes.add(answer.bytes)
    this.#latencyMin = this.#answers === 0 ? latencyMs : Math.min(this.#latencyMin, latencyMs)
    this.#latencyMax = Math.max(this.#latencyMax, latencyMs)
    this.#latencySum += latencyMs
    this.#answers += 1
  }

  /** Whole milliseconds, except the average. */
  get latency(): { readonly min: number; readonly average: number; readonly max: number } {
    const average = this.#answers === 0 ? 0 : this.#latencySum / this.#answers
    return { min: Math.floor(this.#latencyMin), average, max: Math.floor(this.#latencyMax) }
  }

  reset(): void {
    this.received = 0
    this.sent = 0
    this.sizes.reset()
    this.last = undefined
    this.lastXid = undefined
    this.#answers = 0
    this.#latencySum = 0
    this.#latencyMin = 0
    this.#latencyMax = 0
  }
}
