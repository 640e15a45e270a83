/**
 * `vivarium serve` of the built package in a process of its own, with its data on disk.
 * Like test/support/zookeeper/apache-server.ts, it keeps its port and its data across `kill` and `start`.
 */
import { writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { builtFile } from '../../../support/built.ts'
import { RunningProgram } from '../../../support/running-program.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'

export class VivariumServer {
  readonly port: number
  readonly #dataDir = temporaryFolder()
  #program: RunningProgram | undefined
  #crash: Error | undefined

  constructor({ id, port, lines }: { id: number; port: number; lines: readonly string[] }) {
    this.port = port
    const own = [`dataDir=${this.#dataDir}`, `clientPort=${port}`, 'clientPortAddress=127.0.0.1']
    // A pause of a busy machine must not change the leader, which would disconnect the clients under test.
    own.push('vivarium.probeTimeoutMs=0')
    writeFileSync(join(this.#dataDir, 'myid'), String(id))
    writeFileSync(join(this.#dataDir, 'zoo.cfg'), [...own, ...lines].join('\n'))
  }

  /** Throws if the peer has ever ended by itself. Clients would go to the other two and hide that. */
  get running(): boolean {
    if (this.#crash !== undefined) throw this.#crash
    return this.#program !== undefined
  }

  /** Starts the process unless it runs. */
  start(): void {
    if (this.running) return
    const command = [builtFile('lib', 'cli', 'main.js'), 'serve', 'zoo.cfg']
    const program = new RunningProgram(process.execPath, command, { cwd: this.#dataDir })
    const kill = () => program.signal('SIGKILL')
    this.#program = program
    process.prependOnceListener('exit', kill)
    void program.ended.then(() => {
      process.off('exit', kill)
      if (this.#program === program) this.#crash = new Error(`A peer ended by itself:\n${program.lines.join('\n')}`)
    })
  }

  /** Sends SIGKILL and waits for the end of the process. */
  async kill(): Promise<void> {
    const program = this.#program
    this.#program = undefined
    await program?.kill()
  }

  /** Kills the peer and deletes its data. */
  async stop(): Promise<void> {
    await this.kill()
    await rm(this.#dataDir, { recursive: true, force: true })
  }
}
