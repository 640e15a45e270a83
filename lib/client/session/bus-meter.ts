/** What buses tell `health()` and `metrics()`. A limiter in memory has a bus too. A peer's clients share a meter. */
import { type HealthCause, warningCause } from '../../model/health-causes.ts'

export interface BusReport {
  readonly path: string
  /** The other instances with a link that works. */
  readonly linked: number
  /** Each instance that has been unreachable for 5 s, with the reason. */
  readonly unreachable: readonly string[]
  readonly queuedBytes: number
}

export class BusMeter {
  readonly open = new Set<{ report(): BusReport }>()
  published = 0
  dropped = 0
  gaps = 0
  handled = 0
  runningHandlers = 0

  reports(): BusReport[] {
    return [...this.open].map(bus => bus.report())
  }

  causes(): HealthCause[] {
    return this.reports().flatMap(({ path, unreachable: [first, ...others] }) => {
      const more = others.length > 0 ? ` (and with ${others.length} more)` : ''
      return first
        ? warningCause('bus-unreachable', `the bus ${path} has no link with the instance ${first}${more}`)
        : []
    })
  }
}

/** @param internals of a client */
export function busMeterOf(internals: { buses?: BusMeter }): BusMeter {
  internals.buses ??= new BusMeter()
  return internals.buses
}
