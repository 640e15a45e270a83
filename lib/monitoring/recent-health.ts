/** The health of a started client for a caller that can neither wait nor block on the peer's thread. */
import { type Reports, readRecent, reportsOf } from '../host/status/peer-inspection.js'
import type { Health } from '../model/health-causes.js'
import { systemClock } from '../platform/clock.js'
import { pause } from '../platform/waits.js'
import type { StartedClient } from '../start/started-client.js'

const REFRESH_MS = 500

/** From the first call until the client stops, it asks the thread in the background. */
export function recentHealth(zk: StartedClient): () => Health {
  let isRefreshing = false
  return () => {
    const reports = reportsOf(zk)
    if (reports !== undefined && !isRefreshing) {
      isRefreshing = true
      void keepRefreshing(reports, zk.signal)
    }
    return readRecent(zk, () => zk.health())
  }
}

async function keepRefreshing(reports: Reports, signal: AbortSignal): Promise<void> {
  const clock = systemClock()
  while (!signal.aborted) {
    await reports.refresh()
    await pause(clock, REFRESH_MS, signal)
  }
}
