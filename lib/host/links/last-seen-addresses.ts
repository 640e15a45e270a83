/**
 * Where each other peer said it was, and which data directory it had, the last time that it had a link.
 * An entry without an incarnation admits any directory, so only this shows that one has taken the place of another.
 */
import type { Whereabouts } from '../../platform/transport/membership-view.js'

export interface Sighting extends Whereabouts {
  /** The incarnation that had this id before. */
  readonly replaced?: string | undefined
  /** The address of that one, while the member's entry still has it. */
  readonly left?: string | undefined
}

/** @param listed the address in the peer's entry */
export function sighted(now: Whereabouts, before: Sighting | undefined, listed: string | undefined): Sighting {
  const isOther = before !== undefined && before.incarnation !== now.incarnation
  const hasLeft = listed !== now.address && (listed === before?.left || (isOther && listed === before.address))
  return { ...now, replaced: isOther ? before.incarnation : before?.replaced, left: hasLeft ? listed : undefined }
}
