/**
 * Derives health causes from the state of the links: a member is down, silent or refused, or all are unreachable.
 *
 * A frozen member looks the same as a network partition. Only a peer that hears from no member reports `cut-off`.
 */
import type { MemberLiveness } from '../../core/peer-status.ts'
import { type HealthCause, type HealthCode, warningCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { MemberReport } from './status-report.ts'

export interface LinkFacts {
  readonly members: readonly Pick<MemberReport, 'id' | 'self' | 'connected' | 'trouble'>[]
  /** Why a member has no link. */
  readonly causeOf: (member: PeerId) => HealthCode
  readonly liveness: ReadonlyMap<PeerId, MemberLiveness>
}

export function linkCauses({ members, causeOf, liveness }: LinkFacts): HealthCause[] {
  const others = members.filter(({ self }) => !self)
  const causes = others.flatMap(({ id, connected, trouble }) => {
    if (!connected)
      return warningCause(causeOf(id), `no link with peer ${id}${trouble === undefined ? '' : `: ${trouble}`}`, id)
    const record = liveness.get(id)
    if (!record?.isSilent) return []
    const what = `peer ${id} has been silent for ${Math.round(record.silentMs / 1000)} s`
    return warningCause('member-silent', `${what}: it is frozen or blocked, or the network loses its messages`, id)
  })
  const silent = causes.filter(({ code }) => code === 'member-silent')
  if (others.length < 2 || silent.length < others.length) return causes
  return [warningCause('cut-off', 'this peer is cut off: no other member answers'), ...causes]
}
