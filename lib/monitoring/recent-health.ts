/** The health of a started client for a caller that can neither wait nor block on the peer's thread. */
import { readRecent, reportsOf } from '../host/status/peer-inspection.ts'
import type { Health } from '../model/health-causes.ts'
import { systemClock } from '../platform/clock.ts'
import { pause } from '../platform/waits.ts'
import type { StartedClient } from '../start/started-client.ts'

const REFRESH_MS = 500

/** From the first call until the client stops, it asks the thread in the background. */
export function recentHealth(zk: StartedClient): () => Health {
  let isRefreshing = false
  return () => {
    if (reportsOf(zk) !== undefined && !isRefreshing) {
      isRefreshing = true
      void keepRefreshing(zk)
    }
    return readRecent(zk, () => zk.health())
  }
}

async function keepRefreshing(zk: StartedClient): Promise<void> {
  const clock = systemClock()
  while (!zk.signal.aborted) {
    await reportsOf(zk)?.refresh()
    await pause(clock, REFRESH_MS, zk.signal)
  }
}
