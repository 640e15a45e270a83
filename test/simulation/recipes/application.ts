/**
 * An application with several callers of each recipe.
 * - When its client has ended, it opens another one. When its process has ended, it restarts in the next one.
 */
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { Verdict } from '../host/checkers/verdict.ts'
import type { Site } from '../host/site.ts'
import { Life } from './life.ts'
import type { Trial } from './trials/trial.ts'

export interface ApplicationDependencies {
  readonly name: string
  readonly site: Site
  readonly timeline: Pick<Timeline, 'now' | 'after'>
  readonly random: SeededRandom
  readonly verdict: Verdict
  readonly trials: readonly Trial[]
  /** The number of callers of each recipe. */
  readonly callers: number
  readonly working: () => boolean
  /** Those of the site's clients. @default drawn */
  readonly options?: ClientOptions
  readonly restMs?: () => number
  readonly note: (text: string) => void
}

const LOOK_MS = 25

export class Application {
  readonly #dependencies: ApplicationDependencies
  readonly #options: ClientOptions
  #life: Life | undefined
  /** The process in which it has begun. */
  #process: VirtualProcess | undefined
  /** The process in which it has finished its work. */
  #doneIn: VirtualProcess | undefined
  #closed = false

  constructor(dependencies: ApplicationDependencies) {
    this.#dependencies = dependencies
    const { random } = dependencies
    this.#options = dependencies.options ?? {
      sessionTimeoutMs: random.pick([400, 1000, 2000]),
      timeout: 1000,
      onExpiry: random.pick(['end', 'renew']),
    }
    this.#look()
  }

  /** No caller works, and no client is being opened. */
  get idle(): boolean {
    return this.#process?.alive !== true || this.#doneIn === this.#process
  }

  /** The present client. Undefined if it has ended. */
  get life(): Life | undefined {
    return this.#life?.process.alive ? this.#life : undefined
  }

  get name(): string {
    return this.#dependencies.name
  }

  /** Closes the client. Resolves when it is closed. */
  async close(): Promise<void> {
    this.#closed = true
    await this.life?.zk.close()
  }

  /** Starts in each new process, as soon as it can open a client. */
  #look(): void {
    const { site, timeline } = this.#dependencies
    timeline.after(LOOK_MS, () => {
      if (this.#closed) return
      const { ready, process } = site
      if (ready && process !== undefined && process !== this.#process) {
        this.#process = process
        process.enter(() => void this.#live(process))
      }
      this.#look()
    })
  }

  async #live(process: VirtualProcess): Promise<void> {
    const { name, site, random, verdict, trials, callers, working, timeline, note } = this.#dependencies
    while (process.alive && working()) {
      const zk = await site.open(this.#options).catch(() => undefined)
      if (!process.alive || this.#closed) return
      if (zk === undefined) {
        await new Promise<void>(resolve => void process.after(LOOK_MS, resolve))
        continue
      }
      note(`${name} has session ${zk.session.id}`)
      const life = new Life(zk, {
        name,
        process,
        random,
        working,
        restMs: this.#dependencies.restMs,
        renews: this.#options.onExpiry === 'renew',
        now: () => timeline.now(),
      })
      this.#life = life
      const work = async (trial: Trial): Promise<void> => {
        await trial.work(life).catch(verdict.fail)
      }
      await Promise.all(trials.flatMap(trial => Array.from({ length: callers }, () => work(trial))))
    }
    if (process.alive) this.#doneIn = process
  }
}
