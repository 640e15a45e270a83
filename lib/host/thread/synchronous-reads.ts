/**
 * The application's synchronous reads of its peer: status, health and the view. The application's thread blocks, and
 * the peer's thread replies between two batches. So the results are current, and the tree exists only once.
 */

import { withJsonForm } from '../../model/json-form.js'
import type { ReplicaView } from '../clients/replica-view.js'
import type { RunningPeer } from '../running-peer.js'
import { copyOf } from './last-replica.js'
import { packStatus } from './packed.js'

export function answersOf(peer: RunningPeer) {
  const { view } = peer
  return {
    status: () => packStatus(peer.status()),
    health: () => peer.health(),
    zxid: () => view.zxid,
    digest: () => view.digest,
    exists: (path: string) => view.exists(path),
    children: (path: string) => view.children(path),
    get: (path: string) => {
      const znode = view.get(path)
      return znode && copyOf(znode)
    },
  }
}

/** `exit` ends the thread without closing its peer. */
export type Answers = ReturnType<typeof answersOf> & { exit(): never }

/** Throws CLOSED if the peer's thread has ended, and OPERATION_TIMEOUT if it does not answer. */
export type Ask = <Name extends keyof Answers>(
  name: Name,
  ...given: Parameters<Answers[Name]>
) => ReturnType<Answers[Name]>

/**
 * `peer.view` of a peer in another thread. Each look-up blocks on that thread and returns a copy.
 * @param last the view that the thread has left behind.
 */
export function threadView(ask: Ask, last: () => ReplicaView | undefined): ReplicaView {
  return {
    get zxid() {
      return last()?.zxid ?? ask('zxid')
    },
    get digest() {
      return last()?.digest ?? ask('digest')
    },
    get: path => {
      const znode = last() ? last()!.get(path) : ask('get', path)
      return znode && { data: znode.data, stat: withJsonForm(znode.stat) }
    },
    exists: path => last()?.exists(path) ?? ask('exists', path),
    children: path => (last() ? last()!.children(path) : ask('children', path)),
  }
}
