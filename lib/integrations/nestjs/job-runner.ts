/**
 * Runs the jobs of an application from its bootstrap to its shutdown.
 * - No job starts unless all are valid.
 * - An error never leaves a job. It is logged, and the job starts again while the client lives.
 */

import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { allMessages, textOf } from '../../model/thrown-text.ts'
import { systemClock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { awaitAtMost, backOff, pause } from '../../platform/waits.ts'
import type { FoundJob } from './find-jobs.ts'
import { prepareJob, type RunJob, withShortKeys } from './job-recipes.ts'

const RETRY_FIRST_MS = 1000
const RETRY_LONGEST_MS = 60_000

export class JobRunner {
  readonly #zk: Client<unknown>
  readonly #logger: Logger
  readonly #stop = new AbortController()
  readonly #prepared = new Map<FoundJob, RunJob>()
  readonly #running = new Map<FoundJob, Promise<void>>()

  constructor(zk: Client<unknown>, logger: Logger) {
    this.#zk = zk
    this.#logger = logger
  }

  /** Rejects with BAD_ARGUMENTS. */
  async prepare(jobs: readonly FoundJob[]): Promise<void> {
    for (const job of jobs) this.#prepared.set(job, await prepareJob(this.#zk, job, this.#logger))
  }

  start(): void {
    for (const [job, run] of this.#prepared) {
      const ended = this.#keepRunning(job, run).finally(() => this.#running.delete(job))
      this.#running.set(job, ended)
    }
  }

  /** Aborts the leases, and waits until the methods have returned. The limit is real time, also in a test. */
  async stop(timeoutMs: number): Promise<void> {
    this.#stop.abort()
    const warn = (): void => {
      const jobs = [...this.#running.keys()].map(({ name }) => name).join(', ')
      this.#logger.warn(`${jobs} did not end within ${timeoutMs} ms (jobStopTimeoutMs); the shutdown continues`)
    }
    await awaitAtMost(systemClock(), { ms: timeoutMs }, Promise.all(this.#running.values()), warn)
  }

  async #keepRunning({ name, declaration: { path } }: FoundJob, run: RunJob): Promise<void> {
    const { signal } = this.#stop
    const internals = internalsOf(this.#zk)
    const { clock } = internals
    for (let failures = 0; !signal.aborted; failures++) {
      const began = clock.now()
      try {
        await run(signal)
      } catch (error) {
        if (signal.aborted) return
        if (await this.#hasClientEnded())
          return this.#logger.warn(
            `${name} stops, because the client has ended`,
            withShortKeys(this.#zk, { path, why: allMessages(error, textOf(error)) }, error),
          )
        if (clock.now() - began > RETRY_LONGEST_MS) failures = 0
        const delayMs = backOff(failures, RETRY_FIRST_MS, RETRY_LONGEST_MS)
        this.#logger.error(
          `${name} failed, and starts again in ${delayMs} ms`,
          withShortKeys(this.#zk, { path, error }),
        )
        await pause(clock, delayMs, signal)
      }
    }
  }

  async #hasClientEnded(): Promise<boolean> {
    const { signal } = this.#stop
    const session = internalsOf(this.#zk).nextSession({ signal })
    return session.then(
      () => false,
      () => !signal.aborted,
    )
  }
}
