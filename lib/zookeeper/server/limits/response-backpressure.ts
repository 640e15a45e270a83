/**
 * Holds back the requests of one connection until their responses fit into `outQueueBytesMax`.
 * The connection is still read, because its client may ping.
 *
 * - Requests proceed in order. One can always proceed when nothing is in flight or unsent.
 * - Response sizes are estimated from recent ones: few requests proceed at first, many after small responses.
 * - A read that can have a large response always counts as large. A `multiRead` runs alone.
 */
import { OpCode } from '../../jute/op-codes.ts'
import type { WireRequest } from '../wire-frames.ts'
import type { SharedLimits } from './shared-limits.ts'

interface HeldRequest {
  readonly request: WireRequest
  /** Length of its frame. */
  readonly bytes: number
}

/** The default limit for the data of a znode. */
const FIRST_BYTES = 1024 * 1024

/** By default, allows 64 large reads in flight. Fewer would slow down a client that reads many small znodes. */
const LARGE_READ_BYTES = FIRST_BYTES / 4
/** The bytes reserved for a read, whatever the estimate. Other responses are barely longer than their requests. */
const largeReads: ReadonlyMap<number, number> = new Map([
  [OpCode.getData, LARGE_READ_BYTES],
  [OpCode.getChildren, LARGE_READ_BYTES],
  [OpCode.getChildren2, LARGE_READ_BYTES],
  [OpCode.getEphemerals, LARGE_READ_BYTES],
  [OpCode.getAcl, LARGE_READ_BYTES],
  [OpCode.multiRead, 2 ** 40],
])

export class ResponseBackpressure {
  readonly #bytesMax: number
  readonly #shared: Pick<SharedLimits, 'reserve' | 'free'>
  #waiting: HeldRequest[] = []
  #waitingBytes = 0
  #expected = FIRST_BYTES
  /** Bytes reserved for the large reads in flight. */
  #large = 0

  /**
   * @param bytesMax the limit for unsent and expected responses
   * @param shared counts the large requests that wait here
   */
  constructor(bytesMax: number, shared: Pick<SharedLimits, 'reserve' | 'free'>) {
    this.#bytesMax = bytesMax
    this.#shared = shared
  }

  get count(): number {
    return this.#waiting.length
  }
  get bytes(): number {
    return this.#waitingBytes
  }

  add(held: HeldRequest): void {
    this.#waiting.push(held)
    this.#waitingBytes += held.bytes
    this.#shared.reserve(held.bytes)
  }

  answered(opCode: number, bytes: number): void {
    this.#large -= largeReads.get(opCode) ?? 0
    this.#expected = Math.max(bytes, this.#expected / 2)
  }

  /** The next request that may proceed, given `inFlight` requests and `unsent` bytes. */
  next(inFlight: number, unsent: number): HeldRequest | undefined {
    const isFree = inFlight === 0 && unsent === 0
    if (!isFree && (inFlight + 1) * this.#expected + unsent > this.#bytesMax) return undefined
    const large = largeReads.get(this.#waiting[0]?.request.opCode ?? 0) ?? 0
    if (large > 0 && !isFree && this.#large + large + unsent > this.#bytesMax) return undefined
    this.#large += large
    return this.#take()
  }

  /** Takes all waiting requests, when the connection ends. */
  *drain(): Generator<HeldRequest> {
    for (let next = this.#take(); next !== undefined; next = this.#take()) yield next
  }

  #take(): HeldRequest | undefined {
    const held = this.#waiting.shift()
    if (held === undefined) return undefined
    this.#waitingBytes -= held.bytes
    this.#shared.free(held.bytes)
    return held
  }
}
