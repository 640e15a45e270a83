/** The network of a `Bus`: TCP (recipes/bus/tcp-network.ts), or that of a virtual ensemble. */
import type { Connection } from './transport.ts'

/** An id has this many hexadecimal digits. */
export const ID_LENGTH = 16

export interface BusNetwork {
  /** Calls back after the event loop has had a turn for I/O and timers. */
  afterLoop(callback: () => void): void
  open(instance: BusInstance): Promise<BusEndpoint>
}

export interface BusInstance {
  readonly id: string
  /** Both sides of a connection must have it. */
  readonly key: Uint8Array
  /** Undefined for an instance that only dials. */
  readonly accept: ((connection: Connection) => void) | undefined
}

/** Where an instance listens on a real network. By default it finds that out. */
export interface BusPlace {
  readonly address?: string | undefined
  readonly port?: number | undefined
}

/** One instance on the network. */
export interface BusEndpoint {
  /** Has no slash. Undefined if the instance does not listen. */
  readonly address: string | undefined
  dial(id: string, address: string, signal: AbortSignal): Promise<Connection>
  /** The same key again has no effect. */
  replaceKey(key: Uint8Array): void
  /** Closes all connections. Waits for at most a second until the other sides have their last frames. */
  close(): Promise<void>
}

/** A registered symbol, because the recipes and the ensemble may come from two copies of this package. */
const NETWORK = Symbol.for('vivarium.Clock.busNetwork')

/** All clients of a virtual process have its clock, so a bus finds the network of that process there. */
export function attachBusNetwork(clock: object, network: BusNetwork): void {
  Object.defineProperty(clock, NETWORK, { value: network })
}

/** Undefined for a real process. */
export function busNetworkOf(clock: object): BusNetwork | undefined {
  return (clock as { readonly [NETWORK]?: BusNetwork })[NETWORK]
}
