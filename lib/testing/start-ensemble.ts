/** Builds a simulated ensemble and starts its peers. If that fails, the ensemble is closed. */
import type { PeerId } from '../model/ids.js'
import type { ResolvedEnsembleOptions } from './ensemble-options.js'
import { type Driver, RealDriver, VirtualDriver } from './virtual/driver.js'
import { realTimeline, VirtualTime } from './virtual/timeline.js'
import { VirtualEnsemble } from './virtual/virtual-ensemble.js'

/** What the start needs of an `Ensemble`. */
interface Startable {
  run(work: Promise<unknown>): Promise<unknown>
  until(condition: () => boolean): Promise<void>
  close(): Promise<void>
}

/** Resolves when every peer serves. */
export async function startEnsemble<E extends Startable>(
  { size, clock, seed, observers, networkMs, diskMs, peer, logger }: ResolvedEnsembleOptions,
  make: (world: VirtualEnsemble, driver: Driver) => E,
): Promise<E> {
  const driver = clock === 'virtual' ? new VirtualDriver(new VirtualTime()) : new RealDriver(realTimeline())
  const world = new VirtualEnsemble({
    timeline: driver.timeline,
    seed,
    voters: size,
    observers,
    networkMs,
    diskMs,
    peer,
    pace: () => ({ waiting: driver.waiting }),
    ...(logger === undefined ? {} : { logger: (id: PeerId) => logger(id) }),
  })
  const ensemble = make(world, driver)
  try {
    await ensemble.run(Promise.all([...world.peers.values()].map(each => each.start())))
    await ensemble.until(() => world.running.every(({ opened }) => opened!.status.serving))
  } catch (error) {
    await ensemble.close()
    throw error
  }
  return ensemble
}
