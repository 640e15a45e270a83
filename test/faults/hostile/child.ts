/**
 * Runs a program of this folder in a process of its own and talks to it over IPC. Messages are kept until they are
 * read. Reading from a process that has exited throws an error.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'

export class Child {
  readonly #process: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #said: unknown[] = []
  #wake = (): void => {}

  constructor(file: string, args: readonly string[] = []) {
    const path = fileURLToPath(new URL(file, import.meta.url))
    this.#process = fork(path, args, { execArgv: ['--import', 'tsx', '--expose-gc'] })
    this.#ended = once(this.#process, 'exit')
    this.#ended.then(() => this.#wake()).catch(() => {})
    this.#process.on('message', message => {
      this.#said.push(message)
      this.#wake()
    })
  }

  send(message: unknown): void {
    this.#process.send(message as object)
  }

  async next(): Promise<unknown> {
    while (this.#said.length === 0) {
      if (this.#process.exitCode !== null || this.#process.signalCode !== null)
        throw new Error('a child process has exited unexpectedly')
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
    }
    return this.#said.shift()
  }

  ask(question: unknown): Promise<unknown> {
    this.send(question)
    return this.next()
  }

  async end(): Promise<void> {
    if (this.#process.exitCode === null) this.#process.kill('SIGKILL')
    await this.#ended
  }
}
