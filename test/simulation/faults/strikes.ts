/**
 * What all families of faults share: the time of the next fault and its target.
 * - A fault is counted at the moment when it takes effect.
 * - A fault with a duration ends with the run's faults at the latest.
 */
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World } from '../world/world.ts'
import { Aim, type Moment, moments } from './aim.ts'
import type { Schedule } from './schedule.ts'

/** The faults of one family in a run. scenario.ts draws them. */
export interface FamilyPlan<Kind extends string> {
  readonly everyMs: number
  readonly kinds: readonly Kind[]
}

/** The fault and the moment that a run looks for (seek.ts). */
export interface Sought {
  readonly fault: string
  readonly moment: Moment
}

/**
 * Applies a fault of a family to a peer, or to several beginning with it. Returns what it did, or undefined if nothing.
 */
export type Cause<Kind extends string> = (
  kind: Kind,
  target: SimulatedPeer,
  random: SeededRandom,
  strikes: Strikes,
) => string | undefined

export class Strikes {
  readonly counts = new Map<string, number>()
  readonly world: World
  readonly #schedule: Schedule
  readonly #aimed: boolean | Sought
  readonly #aim: Aim
  readonly #lasting = new Set<() => void>()
  #active = true

  /**
   * @param aimed whether half of the faults wait for a short phase (aim.ts), or the one fault that waits and its
   * moment.
   */
  constructor(world: World, schedule: Schedule, aimed: boolean | Sought) {
    this.world = world
    this.#schedule = schedule
    this.#aimed = aimed
    this.#aim = new Aim(world)
  }

  get active(): boolean {
    return this.#active
  }

  /** Causes faults of one family until the end, if this run has any. */
  series<Kind extends string>(family: string, plan: FamilyPlan<Kind> | undefined, cause: Cause<Kind>): void {
    if (plan === undefined || plan.kinds.length === 0) return
    this.#schedule.series(
      family,
      plan.everyMs,
      () => this.#active,
      random => {
        const kind = random.pick(plan.kinds)
        const waits = this.wait(random, kind, peer => cause(kind, peer, random, this))
        return waits ?? cause(kind, this.#target(random), random, this)
      },
    )
  }

  /** Describes what the fault waits for. Undefined if it happens now. */
  wait(random: SeededRandom, kind: string, strike: (peer: SimulatedPeer) => string | undefined): string | undefined {
    const moment = this.#momentFor(random, kind)
    if (moment === undefined) return undefined
    const strikes = (peer: SimulatedPeer): void => {
      const what = this.#active ? strike(peer) : undefined
      if (what !== undefined) this.world.note(`aimed: ${what}`)
      // The fault could do nothing to this peer: wait for the next one.
      else if (this.#active) this.#aim.at(moment, random, strikes)
    }
    this.#aim.at(moment, random, strikes)
    return `${kind} waits for ${moment.role} in ${moment.phase}`
  }

  #momentFor(random: SeededRandom, kind: string): Moment | undefined {
    if (typeof this.#aimed === 'object') return kind === this.#aimed.fault ? this.#aimed.moment : undefined
    return !this.#aimed || random.withProbability(0.5) ? undefined : random.pick(moments)
  }

  /** Counts a fault that takes effect now on these peers, by the role and phase that they still have. */
  hit(kind: string, ...peers: readonly SimulatedPeer[]): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
    this.world.struck(kind, ...peers)
  }

  /** Undoes the fault after its time, and at the latest when all faults end. */
  lasting(ms: number, undo: () => void): void {
    const end = (): void => {
      if (this.#lasting.delete(end)) undo()
    }
    this.#lasting.add(end)
    if (ms !== Number.POSITIVE_INFINITY) this.world.after(this.world.outageMs(ms), end)
  }

  heal(): void {
    this.#active = false
    this.#aim.giveUp()
    for (const end of [...this.#lasting]) end()
  }

  #target(random: SeededRandom): SimulatedPeer {
    const leader = this.world.livePeers.find(each => each.core!.status.role === 'leading')
    return leader !== undefined && random.withProbability(0.4) ? leader : random.pick([...this.world.peers.values()])
  }
}
