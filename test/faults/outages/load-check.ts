/** One round of a loaded ensemble. On any machine, no write of the load fails and no member loses its leader (L9). */
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import type { Ensemble, Member } from './ensemble.ts'
import type { Written } from './writer.ts'

export class LoadCheck {
  readonly #ensemble: Ensemble
  readonly #victim: Member
  readonly #viewsBefore: number

  constructor(ensemble: Ensemble, victim: Member) {
    this.#ensemble = ensemble
    this.#victim = victim
    this.#viewsBefore = ensemble.views.size
  }

  /** The latencies of the writers outside the victim's process, since the last call. */
  async take(): Promise<number[]> {
    return latenciesOf(await this.#ensemble.writtenBeside(this.#victim))
  }

  /** Their latencies while a thread outside the members computes, and so takes as much CPU as the victim will. */
  async usual(ms: number): Promise<number[]> {
    const bystander = new Worker('for (;;);', { eval: true, execArgv: [] })
    try {
      await once(bystander, 'online')
      await this.take()
      await pause(ms)
      return await this.take()
    } finally {
      await bystander.terminate()
    }
  }

  async finish(): Promise<void> {
    latenciesOf(await this.#victim.order('written'))
    const changes = [...this.#ensemble.views].slice(this.#viewsBefore)
    if (changes.length > 0) throw new Error(`there was an election: ${changes.join('; ')}`)
  }
}

function latenciesOf({ latenciesMs, errors }: Written): number[] {
  if (errors.length > 0) throw new Error(`writes have failed: ${[...new Set(errors)].join('; ')}`)
  return latenciesMs
}
