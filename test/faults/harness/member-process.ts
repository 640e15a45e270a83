/**
 * A process of a fault suite. Its program takes orders and sends reports with parent.mjs, by structured clone.
 * - Several orders may be in flight. An order fails at its deadline, or when the process ends.
 * - `ended` resolves after the last report of the process has arrived.
 * - The process stays in the test's session, so that the kernel shares the processors among both by their priorities.
 * - It is killed when the test exits, even if it is suspended.
 */
import { RunningProgram } from '../../support/running-program.ts'

/** The deadline of a wait for members. On a busy machine, starting a process alone takes seconds. */
export const WAIT_MS = 90_000

export type AnyOrders = Record<string, (...given: never[]) => unknown>

export interface ProcessOptions<Report> {
  readonly onReport?: (report: Report) => void
  /** @default prints the line */
  readonly onLine?: (line: string) => void
  /** The deadline of each order. It may be Infinity. @default WAIT_MS */
  readonly answerWithinMs?: number
  /** Without a channel there are no orders and reports. @default true */
  readonly ipc?: boolean
  readonly cwd?: string
  /** All environment variables. @default those of the test */
  readonly env?: NodeJS.ProcessEnv
}

const running = new Set<RunningProgram>()
// This comes before the removal of the temporary folders.
process.prependListener('exit', () => {
  for (const each of running) each.signal('SIGKILL')
})

export class MemberProcess<Orders extends AnyOrders, Report = never> extends RunningProgram {
  readonly name: string
  /** Whether the test has called `kill`. */
  isKilled = false
  readonly #answerWithinMs: number
  readonly #inFlight = new Map<number, { resolve(answer: unknown): void; fail(why: string): void }>()
  #orders = 0

  constructor(name: string, [command, ...args]: readonly string[], options: ProcessOptions<Report> = {}) {
    const { onReport, onLine = line => console.error(`${name}: ${line}`), ipc = true, cwd = '.', env } = options
    const stdio = ['ignore', 'pipe', 'pipe', ipc ? 'ipc' : 'ignore'] as const
    super(command!, args, {
      cwd,
      onLine,
      spawnOptions: { env, stdio: [...stdio], serialization: 'advanced', detached: false },
    })
    this.name = name
    this.#answerWithinMs = options.answerWithinMs ?? WAIT_MS
    this.child.on('message', (message: { answerTo?: number; answer?: unknown }) => {
      if (message.answerTo === undefined) onReport?.(message as Report)
      else this.#inFlight.get(message.answerTo)?.resolve(message.answer)
    })
    running.add(this)
    void this.ended.then(({ code, signal }) => {
      running.delete(this)
      for (const { fail } of this.#inFlight.values()) fail(`it has ended with ${signal ?? code}`)
    })
  }

  /** Resolves when the program takes orders. */
  async ready(): Promise<void> {
    await this.#send('ready', [])
  }

  order<Name extends keyof Orders & string>(name: Name, ...given: Parameters<Orders[Name]>) {
    return this.#send(name, given) as Promise<Awaited<ReturnType<Orders[Name]>>>
  }

  /** Rejects unless the process ends with code 0 within the grace period. */
  async stop(signal: NodeJS.Signals, graceMs = WAIT_MS): Promise<void> {
    const limit = setTimeout(() => this.signal('SIGKILL'), graceMs)
    this.signal(signal)
    const end = await this.ended
    clearTimeout(limit)
    if (end.code !== 0) throw new Error(`${this.name} ended with ${end.signal ?? end.code} after ${signal}`)
  }

  override async kill(): Promise<void> {
    this.isKilled = true
    this.signal('SIGKILL')
    await this.ended
  }

  #send(name: string, given: readonly unknown[]): Promise<unknown> {
    const [number, ms] = [this.#orders++, this.#answerWithinMs]
    let deadline: NodeJS.Timeout | undefined
    return new Promise((resolve, reject) => {
      const fail = (why: string) => reject(new Error(`no answer to '${name}' from ${this.name}: ${why}`))
      if (!running.has(this)) return fail('it has ended')
      this.#inFlight.set(number, { resolve, fail })
      if (ms !== Infinity) deadline = setTimeout(fail, ms, `${ms} ms have passed`)
      // If the channel is closed, the end of the process fails the order.
      this.child.send([number, name, ...given], () => {})
    }).finally(() => {
      clearTimeout(deadline)
      this.#inFlight.delete(number)
    })
  }
}
