/** A process that runs member-program.ts. It handles one command at a time. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import type { PeerOptions } from '../../../lib/index.js'
import type { Orders } from './member-program.js'

export class Member {
  readonly id: number
  readonly ready: Promise<unknown>
  readonly #process: ChildProcess
  readonly #ended: Promise<unknown>

  constructor(options: PeerOptions & { readonly port: number }) {
    const program = new URL('./member-program.ts', import.meta.url)
    this.id = options.id!
    this.#process = fork(program, [JSON.stringify(options)], { execArgv: ['--import', 'tsx/esm'] })
    this.#ended = once(this.#process, 'exit')
    this.ready = this.#answer()
  }

  order<Name extends keyof Orders>(name: Name, ...given: Parameters<Orders[Name]>) {
    this.#process.send([name, ...given])
    return this.#answer() as Promise<Awaited<ReturnType<Orders[Name]>>>
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.#ended
  }

  async #answer(): Promise<unknown> {
    const died = this.#ended.then(() => Promise.reject(new Error(`member ${this.id} has ended`)))
    const [[answer]] = await Promise.race([once(this.#process, 'message'), died])
    return answer
  }
}
