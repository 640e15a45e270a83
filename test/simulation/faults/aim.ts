/**
 * Delays a fault until some peer is in a given phase and role, such as a leader in discovery.
 * Peers spend only milliseconds in these phases, so faults at random times nearly always miss them.
 */
import type { PeerPhase } from '../../../lib/core/peer-status.ts'
import type { RoleName } from '../../../lib/model/messages/messages.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World } from '../world/world.ts'

export interface Moment {
  readonly role: RoleName
  readonly phase: PeerPhase
}

/** The shortest phase is listed twice. */
export const moments: readonly Moment[] = [
  { role: 'looking', phase: 'election' },
  ...(['following', 'leading', 'observing'] as const).flatMap(role =>
    (['discovery', 'synchronization', 'synchronization', 'broadcast'] as const).map(phase => ({ role, phase })),
  ),
]

interface Waiting {
  readonly moment: Moment
  readonly random: SeededRandom
  readonly strike: (peer: SimulatedPeer) => void
}

/** Mean time between the start of the phase and the fault. */
const INTO_IT_MS = 1.5

export class Aim {
  readonly #world: World
  #waiting: Waiting[] = []

  constructor(world: World) {
    this.#world = world
    world.observe({ statusChanged: (peer, status) => this.#changed(peer, status) })
  }

  /** Strikes the first peer that reaches the moment. */
  at(moment: Moment, random: SeededRandom, strike: (peer: SimulatedPeer) => void): void {
    this.#waiting.push({ moment, random, strike })
  }

  giveUp(): void {
    this.#waiting = []
  }

  #changed(peer: SimulatedPeer, status: Moment): void {
    const each = this.#waiting.find(({ moment }) => isIn(moment, status))
    if (each === undefined) return
    this.#waiting = this.#waiting.filter(other => other !== each)
    const { random, moment, strike } = each
    this.#world.after(random.withProbability(0.5) ? 0 : random.waiting(INTO_IT_MS), () => {
      // The phase ended before the fault: wait for the next one.
      if (peer.core === undefined || !isIn(moment, peer.core.status)) this.#waiting.push(each)
      else strike(peer)
    })
  }
}

function isIn(moment: Moment, { role, phase }: Moment): boolean {
  return moment.role === role && moment.phase === phase
}
