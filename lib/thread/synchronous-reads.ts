/**
 * The application's synchronous reads of its peer: status, health and the view. The application's thread blocks, and
 * the peer's thread replies between two batches. So the results are current.
 */

import type { LocalPeer } from '../host/running-peer.ts'
import { packStatus } from './packed.ts'
import { countChanges } from './view/change-counters.ts'
import { copyOf } from './view/last-replica.ts'

export function answersOf(peer: LocalPeer) {
  const { view } = peer
  return {
    status: () => packStatus(peer.status()),
    health: () => peer.health(),
    checkClock: () => void peer.host.parts.time.wall(),
    countChanges: () => countChanges(peer.host),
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

/** `exit` ends the thread without closing its peer, after an upload of at most `limitMs`. It may return a warning. */
export type Answers = ReturnType<typeof answersOf> & {
  exit(application: 'may-run' | 'ended', limitMs: string): unknown
}

/** Throws CLOSED if the peer's thread has ended, and OPERATION_TIMEOUT if it does not answer. */
export type Ask = <Name extends keyof Answers>(
  name: Name,
  ...given: Parameters<Answers[Name]>
) => ReturnType<Answers[Name]>
