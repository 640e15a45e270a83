/**
 * Lets another thread recreate a transport. Sockets cannot cross threads, but the options of `tcp()` and `ipc()` can.
 * The application's own transport object then never listens.
 */
import type { Transport } from '../lib/platform/transport/transport.ts'

export interface Blueprint {
  readonly kind: 'tcp' | 'ipc'
  readonly options: unknown
  /** The content of `secretFile`, if that is a pipe. */
  readonly piped?: Uint8Array | undefined
}

/** A registered symbol, because the transport and the peer may come from two copies of this package. */
const BLUEPRINT = Symbol.for('vivarium.Transport.blueprint')

export function withBlueprint(transport: Transport, blueprint: Blueprint): Transport {
  // A function, so that printing the transport shows no secret.
  const value = (asked: Transport) => (asked === transport ? blueprint : undefined)
  return Object.defineProperty(transport, BLUEPRINT, { value })
}

/** Undefined for any other transport, including a wrapper around `tcp()`, whose code cannot cross threads. */
export function blueprintOf(transport: Transport): Blueprint | undefined {
  return Reflect.get(transport, BLUEPRINT)?.(transport)
}

/** Sets `address` to the one at which the other thread listens. With port 0 it was not known before. */
export function listensAt(transport: Transport, address: string): void {
  Reflect.defineProperty(transport, 'address', { value: address })
}
