/** What a run with `channel` changes: where its applications run, and the options of its peers. */
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { HostScenario } from '../host/host-scenario.ts'
import type { Site } from '../host/site.ts'
import { clientPort } from './client-ports.ts'
import { ThreadSite } from './thread-site.ts'
import { WireSite } from './wire-site.ts'

type Scenario = Pick<HostScenario, 'seed' | 'channel' | 'clients' | 'drift' | 'networkMs'>

export function channelOptions({ channel }: Scenario): Partial<PeerOptions> {
  if (channel === undefined) return {}
  return channel === 'wire' ? { clientPort } : { thread: true }
}

/** One site for each client of the run. Undefined for a run without `channel`. */
export function channelSites(scenario: Scenario, ensemble: VirtualEnsemble): Site[] | undefined {
  const { seed, channel, clients } = scenario
  if (channel === undefined) return undefined
  return Array.from({ length: clients }, (_, index) => {
    const name = `machine ${index + 1}`
    const random = new SeededRandom(seed, name)
    return channel === 'wire'
      ? new WireSite(name, scenario, ensemble, random)
      : new ThreadSite(random.pick([...ensemble.peers.values()]), ensemble.timeline, random)
  })
}
