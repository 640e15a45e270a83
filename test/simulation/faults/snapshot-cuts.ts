/**
 * Cuts a link while it carries a snapshot, so that only a part of the snapshot arrives.
 * The name of the fault has the number of the snapshot in the run.
 */
import type { LinkId, PeerId } from '../../../lib/model/ids.ts'
import type { World } from '../world/world.ts'
import type { Schedule } from './schedule.ts'
import type { Strikes } from './strikes.ts'

export class SnapshotCuts {
  constructor(world: World, schedule: Schedule, strikes: Strikes) {
    let sent = 0
    const links = new Map<LinkId, PeerId>()
    world.observe({
      stepped: (_peer, input) => {
        if (input.kind === 'linked') links.set(input.link, input.peer)
      },
      performed: (peer, effect) => {
        if (effect.kind !== 'sendSnapshot' || !strikes.active) return
        sent += 1
        const name = `snapshot cut ${sent}`
        const random = schedule.stream(name)
        if (random === undefined || random.withProbability(0.4)) return
        const learner = links.get(effect.link)!
        world.after(random.waiting(world.options.networkMs * 2), () => {
          // The snapshot was complete before the cut.
          if (world.peer(learner).core?.status.phase !== 'synchronization') return
          if (peer.core?.status.role !== 'leading') return
          if (!strikes.active || !world.network.reset(peer.id, learner, 0)) return
          strikes.hit('cutSnapshot', peer, world.peer(learner))
          schedule.record(name, `cutSnapshot ${peer.id} ${learner}`)
        })
      },
    })
  }
}
