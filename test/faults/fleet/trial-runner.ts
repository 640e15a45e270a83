/** Runs trials and prints their steps. A trial that fails keeps its directory, with the log of all processes. */
import { keepFolder, removeFolder } from '../../support/temporary-folders.ts'
import { Trial } from './trial.ts'
import { table, violations } from './verdict.ts'

export type Scenario = (trial: Trial) => Promise<void>

export interface RunOptions {
  readonly writePeriodMs: number
  /** Whether write pauses are compared with their baselines. */
  readonly timing: boolean
  /** Whether a trial that passes keeps its directory too. */
  readonly keep: boolean
}

export class TrialRunner {
  readonly #options: RunOptions
  #writes = 0
  #failed = false

  constructor(options: RunOptions) {
    this.#options = options
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
    process.umask(0o022)
  }

  async run(name: string, scenario: Scenario): Promise<void> {
    const { writePeriodMs, timing, keep } = this.#options
    const trial = new Trial(writePeriodMs)
    // The log also outlasts a trial that is interrupted.
    keepFolder(trial.directory)
    const { problems } = trial
    await trial.site.open()
    await scenario(trial).catch(error => problems.push(error.message))
    await trial.close()
    for (const step of trial.results) this.#writes += step.writes
    problems.push(...trial.results.flatMap(step => violations(step, trial.results, timing)))
    console.log(table(name, trial.results))
    for (const problem of problems) console.log(`VIOLATION: ${problem}`)
    this.#failed ||= problems.length > 0
    if (problems.length === 0 && !keep) removeFolder(trial.directory)
    else console.log(`the log is ${trial.logFile}`)
  }

  /** Prints the verdict, and returns the exit code. */
  finish(): number {
    const verdict = this.#failed ? 'FAILED' : `passed: none of ${this.#writes} acknowledged writes is lost`
    console.log(`${verdict}; took ${Math.round(performance.now() / 1000)} s`)
    return this.#failed ? 1 : 0
  }
}
