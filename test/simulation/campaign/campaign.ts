/** Sums up many runs: violations with the command that repeats each, totals, and faults by kind. */
import { requiredCells } from './coverage.ts'
import { commandOf, type JobResult } from './job.ts'

const titles = {
  members: 'changing members: ',
  host: 'hosts and clients: ',
  recipes: 'leases and recipes: ',
  fleet: 'deployed fleets: ',
} as const

/** A stranded run says nothing about progress, so there must be few. */
const STRANDED_SHARE_MAX = 0.05

export class Campaign {
  readonly #faultKinds: readonly string[]
  readonly #title: string
  readonly #started = performance.now()
  readonly #faults = new Map<string, number>()
  /** Hashes by command, because a seed can run in several ways. */
  readonly #hashes = new Map<string, string>()
  readonly #broken: JobResult[] = []
  readonly #unequal = new Set<string>()
  #runs = 0
  #events = 0
  #commits = 0
  #earlyCommits = 0
  #changes = 0
  #stranded = 0
  #answered = 0
  #virtualMs = 0
  #cpuMs = 0
  readonly #cells = new Map<string, number>()

  constructor(faultKinds: readonly string[], kind?: keyof typeof titles) {
    this.#faultKinds = faultKinds
    this.#title = kind === undefined ? '' : titles[kind]
  }

  get runs(): number {
    return this.#runs
  }

  get totals(): { readonly seeds: number; readonly events: number; readonly faults: number } {
    return { seeds: this.#runs, events: this.#events, faults: this.#caused }
  }

  /** Processor time of all workers. */
  get cpuMs(): number {
    return this.#cpuMs
  }

  /** Required cells of coverage.ts that nothing has hit. */
  get emptyCells(): readonly string[] {
    return requiredCells().filter(each => !this.#cells.has(each))
  }

  get failed(): boolean {
    return this.#broken.length + this.#unequal.size > 0 || this.#isOftenStranded
  }

  get #isOftenStranded(): boolean {
    return this.#stranded > Math.max(10, this.#runs * STRANDED_SHARE_MAX)
  }

  /** The first run that violated anything. */
  get firstBroken(): JobResult | undefined {
    return this.#broken[0]
  }

  add(result: JobResult): void {
    const { job, violation, traceHash, events, virtualMs, commits, answered, faults, coverage, cpuMs = 0 } = result
    this.#runs += 1
    this.#events += events
    this.#commits += commits
    this.#earlyCommits += result.earlyCommits ?? 0
    this.#changes += result.changes ?? 0
    if (result.stranded) this.#stranded += 1
    this.#answered += answered
    this.#virtualMs += virtualMs
    this.#cpuMs += cpuMs
    for (const [cell, times] of coverage ?? []) this.#cells.set(cell, (this.#cells.get(cell) ?? 0) + times)
    for (const [kind, times] of faults) this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + times)
    const command = commandOf(job)
    if ((this.#hashes.get(command) ?? traceHash) !== traceHash) this.#unequal.add(command)
    this.#hashes.set(command, traceHash)
    if (violation === undefined) return
    this.#broken.push(result)
    console.log(`\n${violation.row} violated in seed ${job.seed} at event ${violation.event}: ${violation.message}`)
    console.log(`  ${command}`)
  }

  report(): string {
    const seconds = (performance.now() - this.#started) / 1000
    const perCpuSecond =
      this.#cpuMs > 0 ? `, ${Math.round((this.#events / this.#cpuMs) * 1000)} for each second of processor time` : ''
    const lines = [
      `\n${this.#title}${this.#runs} runs, ${this.#events} events, ${Math.round(this.#virtualMs / 1000)} s of virtual time, ${this.#commits} commits (${this.#earlyCommits} early), ${this.#answered} answers`,
      `${seconds.toFixed(1)} s, ${Math.round(this.#events / seconds)} events/s${perCpuSecond}`,
      `${this.#caused} faults: ${this.#faultKinds.map(kind => `${kind} ${this.#faults.get(kind) ?? 0}`).join(', ')}`,
      ...(this.#changes > 0 ? [`${this.#changes} changes of voters, ${this.#stranded} runs stranded`] : []),
      this.#broken.length === 0
        ? 'no violation'
        : `${this.#broken.length} violations: seeds ${this.#broken.map(({ job }) => job.seed).join(', ')}`,
    ]
    if (this.#unequal.size > 0)
      lines.push(`R4 violated: the trace hashes differ in\n  ${[...this.#unequal].join('\n  ')}`)
    if (this.#isOftenStranded) lines.push(`more than ${STRANDED_SHARE_MAX * 100} % of the runs are stranded`)
    return lines.join('\n')
  }

  /** The cells that were hit, the rarest first. */
  coverageReport(): string {
    const hit = [...this.#cells].sort(([, a], [, b]) => a - b).map(([cell, times]) => `${times} ${cell}`)
    return [`\n${hit.length} cells and points were hit; ${requiredCells().length} are required`, ...hit].join('\n')
  }

  get #caused(): number {
    return this.#faultKinds.reduce((sum, kind) => sum + (this.#faults.get(kind) ?? 0), 0)
  }
}
