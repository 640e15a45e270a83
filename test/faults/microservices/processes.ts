/** A supervisor and a load balancer for examples/microservices: processes on loopback, with a store in a directory. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { eventually } from '../../support/until.ts'
import type { Platform, Service } from './shop.ts'

export const EXAMPLE = join(root, 'examples/microservices')

interface Instance {
  readonly program: RunningProgram
  readonly url: string
  readonly disk: NodeJS.ProcessEnv
  readonly requests: Promise<unknown>[]
}

export class Processes implements Platform {
  readonly #folder: string
  readonly #hasDisks: boolean
  readonly #programs: RunningProgram[] = []
  readonly #lines: string[] = []
  /** The oldest comes first. */
  readonly #inService: Record<Service, Instance[]> = { gateway: [], orders: [], worker: [] }
  #requests = 0

  /** @param hasDisks each member gets a data directory, and the successor of a killed one takes that over */
  constructor(folder: string, hasDisks = false) {
    this.#hasDisks = hasDisks
    this.#folder = folder
    writeFileSync(join(folder, 'secret'), randomBytes(32).toString('base64'), { mode: 0o600 })
  }

  viaGateway<T>(send: (url: string) => Promise<T>): Promise<T> {
    const { gateway } = this.#inService
    const { url, requests } = gateway[this.#requests++ % gateway.length]!
    const sent = send(url)
    requests.push(sent)
    return sent
  }

  output(): string {
    return this.#lines.join('\n')
  }

  async rollOut(service: Service): Promise<void> {
    for (let left = this.#inService[service].length; left > 0; left--) await this.replaceOldest(service)
  }

  async replaceOldest(service: Service, variables: NodeJS.ProcessEnv = {}): Promise<void> {
    await this.#start(service, variables)
    await this.#stopOldest(service)
  }

  scale(service: Service, count: number): Promise<unknown> {
    const more = count - this.#inService[service].length
    const change = () => (more > 0 ? this.#start(service) : this.#stopOldest(service))
    return Promise.all(Array.from({ length: Math.abs(more) }, change))
  }

  async kill(service: Service): Promise<void> {
    const { program, disk } = this.#inService[service].shift()!
    await program.kill()
    await this.#start(service, {}, disk)
  }

  async vivarium(service: Service, ...words: string[]): Promise<string> {
    const command = [process.execPath, builtFile('lib', 'cli', 'main.js'), ...words]
    // A server at the default port of this machine would win over VIVARIUM_STORE.
    const own = this.#variablesOf(service)
    const { VIVARIUM_STORE: VIVARIUM_SERVER } = own
    const { ended, lines } = this.run('vivarium', command, { ...own, VIVARIUM_SERVER })
    if ((await ended).code !== 0) throw new Error(lines.join('\n'))
    return lines.join('\n')
  }

  run(name: string, [file, ...args]: readonly string[], env: NodeJS.ProcessEnv): RunningProgram {
    const label = `${name}-${this.#programs.length}`
    const onLine = (line: string) => this.#lines.push(`${label}: ${line}`)
    const program = new RunningProgram(file!, args, { cwd: this.#folder, env, onLine })
    this.#programs.push(program)
    return program
  }

  close(): Promise<unknown> {
    return Promise.all(this.#programs.map(program => program.kill()))
  }

  async #start(service: Service, variables: NodeJS.ProcessEnv = {}, disk = this.#newDisk(service)): Promise<void> {
    const command = [process.execPath, join(EXAMPLE, `${service}.mjs`)]
    const program = this.run(service, command, { ...this.#variablesOf(service), ...disk, ...variables })
    const url = (await program.line(/listens at (http\S+)/))[1]!
    await eventually(async () => expect(await (await fetch(`${url}/readyz`)).json()).to.include({ ok: true }))
    expect(await (await fetch(`${url}/metrics`)).text()).to.include('vivarium_')
    this.#inService[service].push({ program, url, disk, requests: [] })
  }

  #newDisk(service: Service): NodeJS.ProcessEnv {
    const VIVARIUM_DATA_DIR = join(this.#folder, `${service}-${this.#programs.length}`)
    return this.#hasDisks && service !== 'worker' ? { VIVARIUM_DATA_DIR } : {}
  }

  async #stopOldest(service: Service): Promise<void> {
    const { program, requests } = this.#inService[service].shift()!
    // In Kubernetes, the preStop hook gives the last requests the time to arrive.
    await Promise.allSettled(requests)
    program.signal('SIGTERM')
    expect(await program.ended, service).to.deep.equal({ code: 0, signal: null })
  }

  #variablesOf(service: Service): NodeJS.ProcessEnv {
    const store = pathToFileURL(join(this.#folder, 'store')).href
    return {
      ...(service === 'worker'
        ? { VIVARIUM_CONNECT: store }
        : { VIVARIUM_STORE: store, VIVARIUM_HISTORY_PATHS: '/config' }),
      VIVARIUM_SERVICE: service,
      VIVARIUM_SECRET_FILE: join(this.#folder, 'secret'),
      VIVARIUM_ADDRESS: '127.0.0.1',
      HOST: '127.0.0.1',
      PORT: '0',
    }
  }
}
