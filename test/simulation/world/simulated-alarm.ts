/**
 * The alarm of a simulated peer, by the peer's own clock.
 * - Setting it replaces the time set before.
 * - It goes off late, never early.
 */
import type { SimulatedPeer } from './simulated-peer.js'
import type { World } from './world.js'

export class SimulatedAlarm {
  readonly #peer: SimulatedPeer
  readonly #world: World
  #at = Number.POSITIVE_INFINITY
  /** Counts how often it was set. */
  #times = 0

  constructor(peer: SimulatedPeer, world: World) {
    this.#peer = peer
    this.#world = world
  }

  /** The alarm is due, and has not been delivered to the peer. */
  get isLate(): boolean {
    return this.#peer.now().monotonic >= this.#at
  }

  set(at: number): void {
    const { clock, life, options } = this.#peer
    this.#at = at
    this.#times += 1
    const times = this.#times
    this.#world.after(clock.msUntil(at, this.#world.now) + options.timerLateMs(), () => {
      if (life !== this.#peer.life || times !== this.#times) return
      this.#at = Number.POSITIVE_INFINITY
      this.#peer.receive({ kind: 'tick' })
    })
  }

  /** Call this when the clock's rate has changed. */
  setAgain(): void {
    if (this.#at !== Number.POSITIVE_INFINITY) this.set(this.#at)
  }

  /** The peer restarts: an alarm from before the restart does not wake it. */
  forget(): void {
    this.#at = Number.POSITIVE_INFINITY
  }
}
