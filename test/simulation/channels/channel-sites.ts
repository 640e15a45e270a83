/** What a run with `channel` changes: where its applications run, and the options of its peers. */
import type { PeerOptions } from '../../../lib/host/options/peer-options.js'
import { SeededRandom } from '../../../lib/testing/seeded-random.js'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { HostScenario } from '../host/host-scenario.js'
import type { Site } from '../host/site.js'
import { clientPort } from './client-ports.js'
import { ThreadSite } from './thread-site.js'
import { WireSite } from './wire-site.js'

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
