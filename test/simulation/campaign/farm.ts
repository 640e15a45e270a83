/**
 * Runs jobs on all cores. Each worker is a process with its own copy of the code, so a mutant stays in its run.
 * - A worker has one job at a time.
 * - A worker runs jobs of one depth only. Code compiled for the objects of both depths is slow.
 * - A worker that dies ends the whole farm with its error.
 * - This process does not end until the farm is closed.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { WITH_SEED_OFFSET } from '../../support/children.ts'
import type { Job, JobResult } from './job.ts'

/** The objects of an event die young. A large nursery avoids copying them. */
const NURSERY_MB = 32
/** Runs create many errors whose stacks are never read here. A seed that runs by itself keeps the stacks. */
const STACK_LINES = 0

export class Farm {
  readonly #workers: number
  readonly #idle = new Map<Job['depth'], ChildProcess[]>()

  constructor(workers = availableParallelism()) {
    this.#workers = workers
  }

  /**
   * @param jobs yields the next job whenever a worker is free.
   * @param done receives results in order of completion. If it returns true, no more jobs begin. Running jobs still
   * complete.
   */
  async run(jobs: Iterator<Job, unknown>, done: (result: JobResult) => unknown): Promise<void> {
    let enough = false
    const work = async (): Promise<void> => {
      while (!enough) {
        const next = jobs.next()
        if (next.done) break
        const job = next.value
        const idle = this.#idleFor(job)
        const worker = idle.pop() ?? begin()
        const result = await ask(worker, job)
        idle.push(worker)
        if (done({ ...result, job }) === true) enough = true
      }
    }
    await Promise.all(Array.from({ length: this.#workers }, work))
  }

  close(): void {
    for (const idle of this.#idle.values()) for (const worker of idle.splice(0)) worker.disconnect()
  }

  #idleFor({ depth }: Job): ChildProcess[] {
    const idle = this.#idle.get(depth) ?? []
    this.#idle.set(depth, idle)
    return idle
  }
}

function begin(): ChildProcess {
  const path = join(import.meta.dirname, 'farm-worker.ts')
  const flags = [`--max-semi-space-size=${NURSERY_MB}`, `--stack-trace-limit=${STACK_LINES}`]
  const execArgv = [...flags, WITH_SEED_OFFSET]
  return fork(path, { execArgv, serialization: 'advanced' })
}

function ask(worker: ChildProcess, job: Job): Promise<JobResult> {
  return new Promise((resolve, reject) => {
    const died = (code: number | null, signal: string | null) =>
      reject(new Error(`a worker ended with ${signal ?? code} in ${JSON.stringify(job)}`))
    worker.once('error', reject)
    worker.once('exit', died)
    worker.once('message', result => {
      worker.off('error', reject)
      worker.off('exit', died)
      resolve(result as JobResult)
    })
    worker.send(job)
  })
}
