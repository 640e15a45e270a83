/** A program of release 0.3 that implements its interfaces. It compiles with that release, so change nothing. */
import type { Health, MemberReport, Peer } from 'vivarium'
import { type HasHealth, healthHandler } from 'vivarium/http'

export const isSafe = (health: Health): boolean => health.safeToStop
export const mayStop = (peer: Peer): boolean => peer.health().safeToStop
export const needsLink = (member: MemberReport): boolean => member.linkNeeded

class Draining implements HasHealth {
  health(): Health {
    return { ok: false, reasons: ['draining'], causes: [], safeToStop: true }
  }
}

export const probes = healthHandler(new Draining(), { details: false, readyWhenSafeToStop: true })
