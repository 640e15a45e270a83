/** The progress of a rolling upgrade, as this peer sees it (docs/upgrades.md). The leader applies the same rule. */
import type { PeerStatus } from '../../core/peer-status.js'
import type { PeerId } from '../../model/ids.js'
import { DYNAMIC_CONFIG_SINCE, PROTOCOL_HIGHEST } from '../../model/messages/peer-protocol.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { Links } from '../links/links.js'

export interface UpgradeReport {
  /** The highest version of the peer protocol that this peer speaks. */
  readonly protocol: number
  /** The member list is in the log. No earlier release can run in this ensemble. */
  readonly confirmed: boolean
  /** The members that block the confirmation. A member without a link counts, since it may have been downgraded. */
  readonly heldBackBy: readonly {
    readonly id: PeerId
    /** The version that the member last announced. Undefined if it has had no link since this peer started. */
    readonly protocol: number | undefined
    readonly connected: boolean
  }[]
}

export function reportUpgrade(self: PeerId, { appliedList }: PeerStatus, links: Links['state']): UpgradeReport {
  const confirmed = !sameZxid(appliedList.version, ZERO)
  const heldBackBy = (confirmed ? [] : appliedList.members).flatMap(({ id }) => {
    const { connected = false, protocolHighest: protocol } = links.find(({ peer }) => peer === id) ?? {}
    const isReady = id === self || (connected && protocol! >= DYNAMIC_CONFIG_SINCE)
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
