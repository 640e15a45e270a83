/** The network as one end of a connection sees it. */
import type { Wire } from './wire.js'

/** After this time an idle end probes whether the other end still exists. */
export const KEEPALIVE_MS = 4000

export interface WireNetwork {
  now(): number
  /** The time until bytes sent now arrive. */
  delayMs(): number
  /** How many of these bytes arrive first. Usually all of them. */
  cut(from: Wire, bytes: number): number
  /** The time until more of them arrive. */
  restMs(from: Wire): number
  /** Whether the direction from this end to the other is blocked. Bytes sent there wait. */
  blocked(from: Wire): boolean
  /** Runs an event of the network itself, outside any process. */
  after(delayMs: number, callback: () => void): void
  arrived(at: Wire, bytes: Uint8Array): void
  /** This end is closed. */
  ended(wire: Wire): void
}

/** Frames sent at the same moment arrive together. The last write is the end of the connection. */
export interface Write {
  due: number
  readonly madeAt: number
  readonly frames: Uint8Array[]
  /** The remaining bytes after a cut. */
  rest: Uint8Array | undefined
  readonly last: boolean
}
