/** A program of release 0.2 that implements its interfaces. It compiles with that release, so change nothing. */
import type { Health, MemberReport, Peer, StatusReport } from 'vivarium'
import { healthHandler, metricsHandler } from 'vivarium/http'

const draining: Health = { ok: false, reasons: ['draining'], causes: [] }

class OwnHealth implements Health {
  readonly ok = true
  readonly reasons = []
  readonly causes = []
}

export const stub: Pick<Peer, 'health'> = { health: () => ({ ok: true, reasons: [], causes: [] }) }

export function withOneMember(status: StatusReport): StatusReport {
  const { id, address, role } = status.members[0]!
  const member: MemberReport = { id, address, role, self: true, connected: true, trouble: undefined }
  return { ...status, members: [member] }
}

export function probes(peer: Peer, isDraining: () => boolean): unknown[] {
  return [
    healthHandler({ health: () => (isDraining() ? { ok: false, reasons: ['draining'], causes: [] } : peer.health()) }),
    healthHandler({ health: () => draining }),
    healthHandler(Promise.resolve({ health: () => new OwnHealth() })),
    healthHandler(() => (isDraining() ? undefined : stub)),
  ]
}

export async function ownResponses(peer: Peer, bodies: string[]): Promise<void> {
  const metrics = metricsHandler({ metrics: peer.metrics.bind(peer) })
  await metrics({ method: 'GET' }, { headersSent: false, writeHead() {}, end: body => bodies.push(body) })
  await metrics({ method: 'GET' }, { raw: { headersSent: false }, code() {}, headers() {}, send: body => body.length })
  healthHandler(peer)({ method: 'GET', url: '/livez' }, { writeHead: () => ({ end() {} }) })
}
