/**
 * Finds the services whose members crash again and again, so that autopilot does not promote each new one.
 * - A service is in a crash loop when a member that has started after one early crash has crashed early too.
 * - A graceful stop never counts, so a first start and a rollout wait for nothing.
 * - Only a leader counts. The next one begins again.
 */
import type { PeerId } from '../../model/ids.ts'
import type { Situation } from './voter-safety.ts'

/** A crash within this time of a start is early, and counts for this long. It exceeds a supervisor's back-off. */
export const CRASH_LOOP_MS = 600_000

interface Run {
  readonly incarnation: string | undefined
  readonly startedAt: number
  /** It has crashed, or has announced its stop. */
  isOver: boolean
}

export class CrashLoops {
  #runs = new Map<PeerId, Run>()
  /** The early crashes of each service. */
  readonly #crashes = new Map<string | undefined, { firstAt: number; lastAt: number; isLoop: boolean }>()

  /**
   * Returns the recent members of the services in a crash loop.
   * The leader's own service is exempt, because its members are the ones that must be able to replace it.
   */
  observe(situation: Situation, now: number): ReadonlySet<PeerId> {
    for (const [service, { lastAt }] of this.#crashes) if (now - lastAt >= CRASH_LOOP_MS) this.#crashes.delete(service)
    this.#noteRuns(situation, now)
    const { members } = situation.list
    const own = members.find(({ id }) => id === situation.leader)?.service
    const looping = members.filter(({ service }) => service !== own && this.#crashes.get(service)?.isLoop)
    return new Set(looping.map(({ id }) => id).filter(id => now - this.#runs.get(id)!.startedAt < CRASH_LOOP_MS))
  }

  #noteRuns({ list, health, intents, ended, gone }: Situation, now: number): void {
    const before = this.#runs
    this.#runs = new Map()
    for (const { id, incarnation, service, leaving } of list.members) {
      const [known, startedAt] = [before.get(id), now - health.get(id)!.forMs]
      const run = known && known.incarnation === incarnation ? known : { incarnation, startedAt, isOver: false }
      this.#runs.set(id, run)
      run.isOver ||= leaving === true || intents?.get(id) !== undefined
      if (run.isOver || !(ended?.has(id) || gone?.has(id))) continue
      run.isOver = true
      if (now - run.startedAt >= CRASH_LOOP_MS) continue
      const { firstAt = now, isLoop = false } = this.#crashes.get(service) ?? {}
      this.#crashes.set(service, { firstAt, lastAt: now, isLoop: isLoop || run.startedAt > firstAt })
    }
  }
}
