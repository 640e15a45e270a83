/**
 * Makes the ids of the sessions that begin at this peer: 64 bits, in ZooKeeper's layout.
 *
 *   8 bits peer id | 40 bits from the wall clock at start (ms) | 16 bits counter, carrying upwards
 *
 * ZooKeeper: SessionTrackerImpl.initializeNextSessionId.
 */

import { isPeerId, type PeerId, type SessionId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { Random } from '../../model/random.ts'

/** ZooKeeper marks containers by this owner. Zero is impossible, since the top byte is a peer id. */
const CONTAINER_SENTINEL = '8000000000000000'

/**
 * Why ids are unique (S1):
 * - The top byte is the peer id, so ids of different peers never collide.
 * - The wall clock gives all but the lowest 8 of its 40 bits, in steps of 256 ms. A random number fills 23 of the 24
 *   bits below.
 * - Within one run of the peer the 56 bits count up.
 * - A later run starts in a later step of the clock. The highest of the 24 bits starts clear, so the earlier run
 *   reaches that step only after 2²³ sessions in 256 ms.
 * - The clock can land in the same step again: it was set back, or the peer restarted within 256 ms. The probability
 *   of a collision is then (sessions of both runs) / 2²³. `isTaken` still excludes live sessions. At worst the id of
 *   a closed session is reused, with a different password.
 * - The clock's 40 bits wrap after 34.8 years.
 */
export class SessionIds {
  readonly #prefix: string
  /** The 56 bits below the peer id, as 24 + 32. */
  #high: number
  #low: number

  /** @param wall milliseconds since 1970, read once when this peer starts. */
  constructor(peer: PeerId, wall: number, random: Random) {
    invariant(isPeerId(peer), 'a session id begins with a peer id')
    const step = Math.floor(wall / 256) >>> 0
    this.#prefix = peer.toString(16).padStart(2, '0')
    this.#high = step >>> 8
    this.#low = (((step & 0xff) << 24) | (random.uint32() & 0x7fffff)) >>> 0
  }

  /** @param isTaken true for every session that is live or being created. */
  next(isTaken: (session: SessionId) => boolean): SessionId {
    for (;;) {
      const session = this.#prefix + hex(this.#high, 6) + hex(this.#low, 8)
      this.#advance()
      if (session !== CONTAINER_SENTINEL && !isTaken(session as SessionId)) return session as SessionId
    }
  }

  #advance(): void {
    this.#low = (this.#low + 1) >>> 0
    if (this.#low === 0) this.#high = (this.#high + 1) & 0xffffff
  }
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0')
}
