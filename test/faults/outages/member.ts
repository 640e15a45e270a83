/** A process that runs member-program.ts. Several orders may be in flight, and each has a deadline. */
import { type ChildProcess, fork } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { within } from '../crash/cluster.js'
import { compiledProgram } from '../crash/member-program.js'
import type { FromMember, Order, Orders, Plan, Status } from './member-program.js'

/** The deadline of every wait. It is long enough for a busy machine. */
export const WAIT_MS = 90_000

export class Member {
  readonly id: number
  readonly plan: Plan
  readonly ready: Promise<unknown>
  status: Status | undefined
  readonly #process: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #answers = new EventEmitter()
  #orders = 0

  /** @param prefix the command that starts a process in the member's network */
  constructor(plan: Plan, prefix: readonly string[], onStatus: (status: Status) => void) {
    const [execPath, ...execArgv] = [...prefix, process.execPath]
    this.id = plan.options.id!
    this.plan = plan
    this.#process = fork(compiledProgram('../outages/member-program'), [JSON.stringify(plan)], {
      execPath: execPath!,
      execArgv,
    })
    this.#ended = once(this.#process, 'exit')
    this.#process.on('message', (message: FromMember) => {
      if ('number' in message) return void this.#answers.emit(`${message.number}`, message.answer)
      this.status = message.status
      onStatus(message.status)
    })
    this.ready = this.#answer('start')
  }

  order<Name extends keyof Orders>(name: Name, ...given: Parameters<Orders[Name]>) {
    // An order to a process that has ended fails in `#answer`.
    this.#process.send([++this.#orders, name, ...given] satisfies Order, () => {})
    return this.#answer(name) as Promise<Awaited<ReturnType<Orders[Name]>>>
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process.kill(signal)
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.#ended
  }

  async #answer(name: string): Promise<unknown> {
    const died = this.#ended.then(() => Promise.reject(new Error(`member ${this.id} has ended`)))
    const answered = Promise.race([once(this.#answers, `${this.#orders}`), died])
    const [answer] = await within(WAIT_MS, answered, `answer to '${name}' from member ${this.id}`)
    return answer
  }
}
