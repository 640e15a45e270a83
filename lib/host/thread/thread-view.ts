/** `peer.view` of a peer in another thread. Each look-up waits for that thread, and gives a copy. */
import type { ReplicaView } from '../clients/replica-view.js'
import type { Ask } from './synchronous-reads.js'

export function threadView(ask: Ask): ReplicaView {
  return {
    get zxid() {
      return ask('zxid')
    },
    get digest() {
      return ask('digest')
    },
    get: path => ask('get', path),
    exists: path => ask('exists', path),
    children: path => ask('children', path),
  }
}
