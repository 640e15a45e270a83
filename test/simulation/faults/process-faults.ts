/**
 * Faults of processes: crashes at named points, during recovery, of peers in turn and of every leader; long pauses;
 * slow steps.
 * - A crash loses what was not durable, and nothing else.
 * - A paused or slow peer receives everything, in order and late.
 */

import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { crashPoints, rareCrashPoints } from '../world/crash-points.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { Strikes } from './strikes.ts'

export const processFaultKinds = [
  'crashAtPoint',
  'crashInRecovery',
  'rollingCrash',
  'crashLeaders',
  'longPause',
  'slowSteps',
] as const
export type ProcessFault = (typeof processFaultKinds)[number]

const RECOVERIES = 5
const RARE_POINTS = 3
/** The minimum duration of a slow step. It may take a thousand times as long. */
const STEP_MS = 0.03
const SESSION_TIMEOUTS = 10

export class ProcessFaults {
  /** How often a peer has crashed at each named point. */
  readonly points = new Map<string, number>()
  readonly #strikes: Strikes
  /** Named points at which a peer will crash, each with the number of passes before the crash. */
  readonly #armed = new Map<string, number>()
  /** Peers that will crash again during recovery, each with the number of crashes left. */
  readonly #recovering = new Map<SimulatedPeer, { times: number; readonly random: SeededRandom }>()

  readonly #named: readonly string[]
  readonly #rare: readonly string[]

  /** @param points at which to crash. When undefined: all of them, and additionally a few that peers rarely pass. */
  constructor(strikes: Strikes, points: readonly string[] | undefined) {
    this.#strikes = strikes
    this.#named = points ?? crashPoints
    this.#rare = points ?? rareCrashPoints
    strikes.world.observe({ started: peer => this.#started(peer) })
  }

  cause(kind: ProcessFault, target: SimulatedPeer, random: SeededRandom): string | undefined {
    const strikes = this.#strikes
    const { world } = strikes
    switch (kind) {
      case 'crashAtPoint':
        return this.#crashAt(random.pick(this.#named), random)
      case 'crashInRecovery':
        if (!target.isUp) return undefined
        this.#recovering.set(target, { times: 1 + random.below(RECOVERIES), random })
        this.#crash(kind, target, random)
        return `${kind} ${target.id}`
      case 'rollingCrash': {
        const gapMs = random.between(30, 700)
        const peers = [...world.peers.values()]
        for (const [index, peer] of peers.entries()) world.after(index * gapMs, () => this.#crash(kind, peer, random))
        return kind
      }
      case 'crashLeaders': {
        // Crashes the peer that leads at that moment.
        for (let times = 1 + random.below(4); times > 0; times--)
          world.after(times * random.between(50, 900), () => {
            const leader = world.livePeers.find(each => each.core!.status.role === 'leading')
            if (leader !== undefined) this.#crash(kind, leader, random)
          })
        return kind
      }
      case 'longPause': {
        if (!target.isUp || target.isPaused) return undefined
        const { tickMs, sessionTimeoutMinMs } = world.protocol
        strikes.hit(kind, target)
        target.pause()
        // Half of the pauses are short, so that other faults can follow.
        const timeouts = random.withProbability(0.5) ? 1 : SESSION_TIMEOUTS
        strikes.lasting(random.between(tickMs, timeouts * sessionTimeoutMinMs), () => target.resume())
        return `${kind} ${target.id}`
      }
      case 'slowSteps': {
        if (!target.isUp || target.stepMs !== undefined) return undefined
        const times = 10 ** random.between(0, 3)
        strikes.hit(kind, target)
        target.stepMs = () => random.waiting(STEP_MS * times)
        strikes.lasting(random.between(100, 2000), () => {
          target.stepMs = undefined
        })
        return `${kind} ${target.id} ${times}`
      }
    }
  }

  /** Crashes the first peer that passes the point, or one that passes it a little later. */
  #crashAt(point: string, random: SeededRandom): string {
    // Additionally, a few points that peers rarely pass.
    const rare = Array.from({ length: RARE_POINTS }, () => random.pick(this.#rare))
    for (const each of [point, ...rare]) this.#armed.set(each, random.withProbability(0.7) ? 0 : random.below(10))
    const asks = (at: string, peer: SimulatedPeer): boolean => {
      const passes = this.#armed.get(at)
      if (passes === undefined) return false
      if (passes > 0) this.#armed.set(at, passes - 1)
      else {
        this.#armed.delete(at)
        this.points.set(at, (this.points.get(at) ?? 0) + 1)
        this.#strikes.hit('crashAtPoint', peer)
      }
      return passes === 0
    }
    const peers = [...this.#strikes.world.peers.values()]
    for (const peer of peers) peer.crashesAtPoint = asks
    this.#strikes.lasting(Number.POSITIVE_INFINITY, () => {
      for (const peer of peers) peer.crashesAtPoint = undefined
    })
    return `crashAtPoint ${[point, ...rare].join(', ')}`
  }

  /** Crashes a peer in recovery again, soon after its restart. */
  #started(peer: SimulatedPeer): void {
    const recovering = this.#recovering.get(peer)
    if (recovering === undefined || !this.#strikes.active) return
    if (recovering.times-- <= 0) this.#recovering.delete(peer)
    else
      this.#strikes.world.after(recovering.random.waiting(15), () =>
        this.#crash('crashInRecovery', peer, recovering.random),
      )
  }

  #crash(kind: ProcessFault, peer: SimulatedPeer, random: SeededRandom): void {
    if (!this.#strikes.active || !peer.isUp) return
    this.#strikes.hit(kind, peer)
    peer.crash(random.withProbability(0.3))
  }
}
