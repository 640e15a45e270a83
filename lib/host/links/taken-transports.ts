/** A transport serves one peer, once. A second peer is refused before it could close the transport of the first. */
import { ZooKeeperError } from '../../model/errors.js'
import type { Transport } from '../../platform/transport/transport.js'

const taken = new WeakSet<Transport>()

/** Throws BAD_OPTIONS if another peer has used the transport. */
export function takeTransport(transport: Transport | undefined): void {
  if (transport === undefined) return
  if (taken.has(transport))
    throw new ZooKeeperError('BAD_OPTIONS', 'transport belongs to another peer: make one for each')
  taken.add(transport)
}
