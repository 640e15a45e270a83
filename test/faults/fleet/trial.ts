/**
 * One fleet under load, taken through steps. After each step:
 * - all processes are ready, follow one leader, and list exactly the running members, with the wanted number of voters;
 * - each of them has every write that any process has ever acknowledged;
 * - no process has exited unexpectedly.
 */
import { randomBytes } from 'node:crypto'
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { StatusReport } from '../../../lib/index.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { Instance, type Launch, logLine } from './instance.ts'
import { Load } from './load.ts'
import { Site } from './site.ts'
import { disagreement, type Expectation, type StepResult } from './verdict.ts'

const WAIT_TIMEOUT_MS = 240_000
const POLL_MS = 100
const WRITES_AFTER_STEP = 10

export class Trial {
  readonly directory = temporaryFolder('vivarium-fleet-')
  readonly logFile = join(this.directory, 'log')
  readonly site = new Site(this.directory)
  readonly running = new Set<Instance>()
  readonly results: StepResult[] = []
  /** These fail the trial, and let it go on. */
  readonly problems: string[] = []
  /** The status of each process when the fleet last settled. */
  statuses = new Map<Instance, StatusReport>()
  onStart: (instance: Instance) => void = () => undefined
  readonly #load: Load
  readonly secret = randomBytes(32).toString('base64')
  readonly #ended = new AbortController()
  #expected: Expectation = {}

  constructor(writePeriodMs: number) {
    this.#load = new Load(this.running, writePeriodMs)
    chmodSync(this.directory, 0o755)
  }

  get leader(): Instance {
    return [...this.statuses].find(([, { role }]) => role === 'leading')![0]
  }

  withRole(role: StatusReport['role']): Instance[] {
    return [...this.statuses].filter(([, status]) => status.role === role).map(([instance]) => instance)
  }

  /** Writes the fleet's secret as `openssl rand -base64 32` does. */
  writeSecret(file: string): void {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, `${this.secret}\n`, { mode: 0o600 })
  }

  start(launch: Launch): Instance {
    this.#ended.signal.throwIfAborted()
    const instance = new Instance(launch, this.logFile)
    this.onStart(instance)
    this.running.add(instance)
    void instance.ended.then(({ code, signal }) => {
      this.running.delete(instance)
      const isExpected = instance.ending || this.#expected.startsEmpty
      instance.ending = true
      if (!isExpected) this.#ended.abort(new Error(`${launch.name} ended by itself, with ${code ?? signal}`))
    })
    return instance
  }

  /** A failure of this work fails the trial. */
  background(work: Promise<unknown>): void {
    work.catch(error => this.#ended.abort(error))
  }

  /** Repeats `attempt` until it does not throw. */
  async eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
    for (const began = performance.now(); ; await pause(POLL_MS)) {
      this.#ended.signal.throwIfAborted()
      try {
        return await attempt()
      } catch (error) {
        if (performance.now() - began > WAIT_TIMEOUT_MS) throw error
      }
    }
  }

  /** Sends load to the instance as soon as it is ready. */
  async admit(instance: Instance): Promise<void> {
    await this.eventually(() => instance.ask('GET', '/readyz'))
    instance.inService = !instance.ending
  }

  async settle(voters = 3): Promise<void> {
    await this.eventually(async () => {
      const all = await Promise.all([...this.running].map(async each => [each, await each.status()] as const))
      this.statuses = new Map(all)
      const problem = disagreement([...this.statuses.values()], voters, this.#expected.listsEnded)
      if (problem !== undefined) throw new Error(problem)
    })
  }

  async step(name: string, expected: Expectation, act: () => Promise<unknown>): Promise<void> {
    const [began, epoch] = [performance.now(), this.#epoch]
    this.#expected = expected
    logLine(this.logFile, `=== ${name}`)
    try {
      await act()
      await this.settle(expected.voters)
      if (expected.startsEmpty) this.#load.acknowledged.clear()
      await this.#checkWrites()
    } catch (cause) {
      throw new Error(`${name}: ${cause}`, { cause })
    }
    const tookMs = performance.now() - began
    this.results.push({ name, expected, tookMs, elections: this.#epoch - epoch, ...this.#load.take() })
  }

  async close(): Promise<void> {
    this.#ended.abort()
    this.#load.close()
    await Promise.all([...this.running].map(each => each.kill()))
    this.site.close()
  }

  get #epoch(): number {
    return [...this.statuses.values()][0]?.epoch ?? 0
  }

  async #checkWrites(): Promise<void> {
    const { acknowledged } = this.#load
    const wanted = acknowledged.size + WRITES_AFTER_STEP
    await this.eventually(() => {
      if (acknowledged.size < wanted) throw new Error('no write is acknowledged')
    })
    for (const instance of this.running) {
      const before = [...acknowledged]
      const found = new Set((await instance.ask('GET', '/orders')) as string[])
      const lost = before.filter(order => !found.has(order))
      if (lost.length > 0) throw new Error(`${instance.launch.name} lacks ${lost.length} acknowledged writes`)
    }
  }
}
