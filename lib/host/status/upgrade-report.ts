/**
 * How far an upgrade has come, as this peer sees it. The leader decides by the same rule (core/leader-handle.ts).
 * docs/upgrades.md.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { PeerId } from '../../model/ids.js'
import { LOGGED_LISTS_SINCE, PROTOCOL_HIGHEST } from '../../model/messages/peer-protocol.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { Links } from '../links/links.js'

export interface UpgradeReport {
  /** The highest version of the peer protocol that this peer speaks. */
  readonly protocol: number
  /** The member list is in the log. No earlier release runs in this ensemble any more. */
  readonly confirmed: boolean
  /** The members that keep the upgrade from being confirmed. One without a link may have been downgraded meanwhile. */
  readonly heldBackBy: readonly {
    readonly id: PeerId
    /** The version that it has named last. Undefined if this peer has not heard of it since its own start. */
    readonly protocol: number | undefined
    readonly connected: boolean
  }[]
}

export function reportUpgrade(self: PeerId, { appliedList }: PeerStatus, links: Links['state']): UpgradeReport {
  const confirmed = !sameZxid(appliedList.version, ZERO)
  const heldBackBy = (confirmed ? [] : appliedList.members).flatMap(({ id }) => {
    const { connected = false, protocolHighest: protocol } = links.find(({ peer }) => peer === id) ?? {}
    const isReady = id === self || (connected && protocol! >= LOGGED_LISTS_SINCE)
    return isReady ? [] : [{ id, protocol, connected }]
  })
  return { protocol: PROTOCOL_HIGHEST, confirmed, heldBackBy }
}

/** @example describeUpgrade(report) // 'protocol 5 is held back by member 2 (protocol 4)' */
export function describeUpgrade({ protocol, confirmed, heldBackBy }: UpgradeReport): string {
  if (confirmed) return `protocol ${protocol} is confirmed`
  if (heldBackBy.length === 0)
    return `all members speak protocol ${protocol}; it is not confirmed, so a downgrade works`
  const members = heldBackBy.map(
    ({ id, protocol = 'unknown', connected }) =>
      `member ${id} (${connected ? '' : 'no link, last '}protocol ${protocol})`,
  )
  return `protocol ${protocol} is held back by ${members.join(', ')}`
}
