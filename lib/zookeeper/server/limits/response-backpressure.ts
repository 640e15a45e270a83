/**
 * Requests of one connection that wait until there is room for their answers (`outQueueBytesMax`).
 * The connection is still read from, because its client may ping.
 *
 * - Requests go on in order. One can always go on when nothing is unsent.
 * - The size of an answer is estimated from the last ones: few requests go on at first, many after small answers.
 * - A read that can have a large answer always counts as large. A `multiRead` goes on alone.
 */
import { OpCode } from '../../jute/op-codes.js'
import type { WireRequest } from '../wire-request.js'
import type { SharedLimits } from './shared-limits.js'

export interface Heard {
  readonly request: WireRequest
  /** Length of its frame. */
  readonly bytes: number
}

/** The default limit for the data of a znode. */
const FIRST_BYTES = 1024 * 1024

/** Lets 64 large reads go on at once, by default. Fewer would slow down a client that reads many small znodes. */
const LARGE_READ_BYTES = FIRST_BYTES / 4
/**
 * The bytes that a read counts, whatever the last answers were. Other answers are little longer than their requests.
 */
const largeReads: ReadonlyMap<number, number> = new Map([
  [OpCode.getData, LARGE_READ_BYTES],
  [OpCode.getChildren, LARGE_READ_BYTES],
  [OpCode.getChildren2, LARGE_READ_BYTES],
  [OpCode.getEphemerals, LARGE_READ_BYTES],
  [OpCode.getAcl, LARGE_READ_BYTES],
  [OpCode.multiRead, 2 ** 40],
])

export class AnswerRoom {
  readonly #bytesMax: number
  readonly #shared: Pick<SharedLimits, 'kept' | 'freed'>
  #waiting: Heard[] = []
  #waitingBytes = 0
  #expected = FIRST_BYTES
  /** Bytes counted for the large reads in progress. */
  #large = 0

  /**
   * @param bytesMax bytes of answers, unsent and expected
   * @param shared is told of large requests that wait here
   */
  constructor(bytesMax: number, shared: Pick<SharedLimits, 'kept' | 'freed'>) {
    this.#bytesMax = bytesMax
    this.#shared = shared
  }

  get count(): number {
    return this.#waiting.length
  }
  get bytes(): number {
    return this.#waitingBytes
  }

  add(heard: Heard): void {
    this.#waiting.push(heard)
    this.#waitingBytes += heard.bytes
    this.#shared.kept(heard.bytes)
  }

  answered(opCode: number, bytes: number): void {
    this.#large -= largeReads.get(opCode) ?? 0
    this.#expected = Math.max(bytes, this.#expected / 2)
  }

  /** The next request that may go on, beside `underWay` requests in progress and `unsent` bytes. */
  next(underWay: number, unsent: number): Heard | undefined {
    const isFree = underWay === 0 && unsent === 0
    if (!isFree && (underWay + 1) * this.#expected + unsent > this.#bytesMax) return undefined
    const large = largeReads.get(this.#waiting[0]?.request.opCode ?? 0) ?? 0
    if (large > 0 && !isFree && this.#large + large + unsent > this.#bytesMax) return undefined
    this.#large += large
    return this.#take()
  }

  /** Takes all waiting requests, when the connection ends. */
  *rest(): Generator<Heard> {
    for (let next = this.#take(); next !== undefined; next = this.#take()) yield next
  }

  #take(): Heard | undefined {
    const heard = this.#waiting.shift()
    if (heard === undefined) return undefined
    this.#waitingBytes -= heard.bytes
    this.#shared.freed(heard.bytes)
    return heard
  }
}
