/**
 * The three probes of an orchestrator, as functions of a peer's health.
 *
 * - Liveness fails only if a restart helps. A restart does not restore a majority, and it destroys data in memory.
 * - Start-up does not wait for a majority either, since an orchestrator restarts what starts too slowly.
 */
import { blockingCause, FAILED, type Health, healthOf } from '../model/health-causes.js'

/** The paths that `healthHandler` answers. */
export const healthPaths = Object.freeze(['/livez', '/readyz', '/startupz'] as const)
export type HealthPath = (typeof healthPaths)[number]

interface Probed {
  readonly health: Health
  /** `Peer.open` has resolved. */
  readonly isOpen: boolean
  /** The application's own condition for readiness. */
  readonly isReady: () => boolean
}

export const OPENING: Health = healthOf([blockingCause('not-running', 'the peer is opening')])

/** `ok` is the verdict of this probe. The reasons are all of the peer's, including those that the probe ignores. */
export function probe(path: HealthPath, { health, isOpen, isReady }: Probed): Health {
  switch (path) {
    case '/livez':
      return { ...health, ok: !hasFailed(health) }
    case '/startupz':
      return { ...health, ok: isOpen && !hasFailed(health) }
    case '/readyz':
      if (!health.ok) return health
      // A partitioned leader has no quorum, although it steps down only after syncLimitTicks.
      if (health.causes.some(({ code }) => code === 'cut-off')) return { ...health, ok: false }
      return isReady()
        ? health
        : healthOf([blockingCause('not-running', 'the application is not ready'), ...health.causes])
  }
}

/** The code alone is ambiguous: a peer with a damaged disk has either failed or waits for its repair. */
function hasFailed({ causes: [first] }: Health): boolean {
  return first !== undefined && (first.code === 'thread-silent' || first.message.startsWith(FAILED))
}
