/** The ensemble of one run: real peers with short times, small logs and clocks that drift. */

import type { PeerId } from '../../../lib/model/ids.ts'
import type { Logger } from '../../../lib/platform/logger.ts'
import type { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { PeerObserver } from '../../../lib/testing/virtual/virtual-peer.ts'
import { channelOptions } from '../channels/channel-sites.ts'
import { REAPS } from '../host/checkers/reaped.ts'
import type { RecipeScenario } from './recipe-scenario.ts'

const TICK_MS = 200

export function recipeEnsemble(
  scenario: RecipeScenario,
  timeline: VirtualTime,
  observer: PeerObserver,
  trace: ((line: string) => void) | undefined,
): VirtualEnsemble {
  const { seed, voters, observers, networkMs, diskMs, drift, sleeps, ...rest } = scenario
  const say = (peer: PeerId, level: string) => (message: string, fields?: unknown) =>
    trace?.(`${' '.repeat(13)}${peer} ${level}: ${message} ${JSON.stringify(fields ?? {})}`)
  return new VirtualEnsemble({
    timeline,
    seed,
    voters,
    observers,
    networkMs,
    diskMs,
    peer: {
      tickMs: TICK_MS,
      probeTimeoutMs: rest.probeTimeoutMs,
      sessionTimeoutMinMs: 400,
      sessionTimeoutMaxMs: 4000,
      finalizeWaitMs: 20,
      notificationMinMs: 20,
      notificationMaxMs: 2000,
      checkpointLogBytes: rest.checkpointLogBytes,
      logEntriesKept: rest.logEntriesKept,
      logBytesKept: rest.logEntriesKept === 0 ? 0 : 64 * 1024 * 1024,
      diskFreeBytesMin: 1_000_000,
      ...REAPS,
      ...channelOptions(scenario),
    },
    pace: (_, random) => ({
      offsetMs: random.below(1_000_000),
      rate: 1 + random.between(-drift, drift),
      sleeps,
    }),
    observer,
    logger: (peer): Logger => ({
      debug: say(peer, 'debug'),
      info: say(peer, 'info'),
      warn: say(peer, 'warn'),
      error: say(peer, 'error'),
    }),
    trace,
  })
}
