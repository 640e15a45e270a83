/**
 * The processes of one ensemble of `vivarium bench`, as the command sees them.
 * The first failure of any process, or a signal, rejects every `ask` that waits and every later one.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { resolveInstalled, runsFromSource } from '../../platform/installed-package.ts'
import { onAbort } from '../../platform/waits.ts'
import { monotonicMs } from './loops.ts'
import { BenchFailed, type Calls, type FromProcess, type Steps, type ToProcess } from './protocol.ts'

/** A step fails if its process is silent for `ms`. */
export interface Limit {
  readonly ms: number
  readonly message: string
}

interface Waiting {
  readonly child: ChildProcess
  readonly timer: NodeJS.Timeout
  resolve(result: unknown): void
  reject(error: BenchFailed): void
}

type Result<Step extends keyof Steps> = Awaited<ReturnType<Steps[Step]>>

/** A process that has not exited in this time gets SIGKILL. */
const EXIT_MS = 5000

export class Processes {
  onCalls: (calls: Calls) => void = () => undefined
  /** Aborts at the first failure, and at the end. */
  readonly signal: AbortSignal
  readonly #failure = new AbortController()
  readonly #children: readonly ChildProcess[]
  readonly #waiting = new Map<number, Waiting>()
  #steps = 0

  /** @param count with 1, that process has all members */
  constructor(count: number, env: NodeJS.ProcessEnv, signal: AbortSignal) {
    this.signal = AbortSignal.any([signal, this.#failure.signal])
    this.#children = Array.from({ length: count }, (_, index) => {
      const child = forkMember(env)
      child.on('message', (message: FromProcess) => this.#receive(child, message))
      child.on('error', error => this.fail(`the process of member ${index + 1} has failed: ${error.message}`))
      child.on('exit', (code, signal) => {
        if (!child.killed) this.fail(`the process of member ${index + 1} has ended with ${signal ?? `code ${code}`}`)
        for (const waiting of this.#waiting.values()) if (waiting.child === child) waiting.resolve(undefined)
      })
      return child
    })
  }

  get count(): number {
    return this.#children.length
  }

  /** Resolves with undefined if `kill` has ended the member. */
  ask<Step extends keyof Steps>(
    member: number,
    limit: Limit,
    step: Step,
    ...given: Parameters<Steps[Step]>
  ): Promise<Result<Step> | undefined> {
    if (this.signal.aborted) return Promise.reject(this.signal.reason)
    let stopListening: () => void
    return new Promise<Result<Step> | undefined>((resolve, reject) => {
      stopListening = onAbort(this.signal, () => reject(this.signal.reason))
      this.askAnyway(member, limit, step, ...given).then(resolve, error => this.fail(error.message))
    }).finally(() => stopListening())
  }

  /** Also works after a failure or a signal, and fails no other step. A member that has ended gives undefined. */
  askAnyway<Step extends keyof Steps>(
    member: number,
    limit: Limit,
    step: Step,
    ...given: Parameters<Steps[Step]>
  ): Promise<Result<Step> | undefined> {
    const child = this.#childOf(member)
    if (child.killed || !isRunning(child)) return Promise.resolve(undefined)
    const id = ++this.#steps
    let timer: NodeJS.Timeout
    return new Promise<Result<Step> | undefined>((resolve, reject) => {
      timer = setTimeout(() => reject(new BenchFailed(limit.message)), limit.ms).unref()
      this.#waiting.set(id, { child, timer, resolve, reject })
      send(child, { kind: 'step', id, step, given })
    }).finally(() => {
      clearTimeout(timer)
      this.#waiting.delete(id)
    })
  }

  fail(message: string): void {
    this.#failure.abort(new BenchFailed(message))
  }

  /** Sends SIGKILL. The writes of the others do not wait for its subscriber. */
  kill(member: number): void {
    this.#childOf(member).kill('SIGKILL')
    for (const [index, child] of this.#children.entries())
      send(child, { kind: 'seen', writer: index + 1, subscriber: member, n: Infinity, at: monotonicMs() })
  }

  /** The processes exit normally, so the handlers of the user's code run. */
  async end(): Promise<void> {
    this.fail('the members have ended')
    const running = this.#children.filter(isRunning)
    const exits = running.map(child => once(child, 'exit'))
    const kill = () => {
      for (const child of running) child.kill('SIGKILL')
    }
    for (const child of running) send(child, { kind: 'step', id: 0, step: 'close', given: [] })
    const timer = setTimeout(kill, EXIT_MS)
    await Promise.all(exits)
    clearTimeout(timer)
  }

  #childOf(member: number): ChildProcess {
    return this.#children[(member - 1) % this.#children.length]!
  }

  #receive(child: ChildProcess, message: FromProcess): void {
    if (message.kind === 'failed' && message.id === undefined) this.fail(message.message)
    else if (message.kind === 'failed') this.#waiting.get(message.id!)?.reject(new BenchFailed(message.message))
    else if (message.kind === 'seen') send(this.#childOf(message.writer), message)
    else if (message.kind === 'result') this.#waiting.get(message.id)?.resolve(message.result)
    else if (message.kind === 'calls') {
      for (const waiting of this.#waiting.values()) if (waiting.child === child) waiting.timer.refresh()
      this.onCalls(message)
    }
  }
}

function isRunning({ pid, exitCode, signalCode }: ChildProcess): boolean {
  return pid !== undefined && (exitCode ?? signalCode) === null
}

/** The output of the user's code goes to standard error, so that it cannot spoil `--json`. */
function forkMember(env: NodeJS.ProcessEnv): ChildProcess {
  const program = runsFromSource ? './lib/cli/bench/member-main.ts' : './dist/lib/cli/bench/member-main.js'
  return fork(resolveInstalled(program), {
    env: Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('VIVARIUM_'))),
    execArgv: [],
    stdio: ['ignore', 2, 2, 'ipc'],
    serialization: 'advanced',
  })
}

function send(child: ChildProcess, message: ToProcess): void {
  // The listener for 'exit' reports a process that has ended.
  child.send(message, () => undefined)
}
