/** The members of one ensemble: processes of one program on one network, each with its data in a folder of its own. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { TcpOptions } from '../../../transports/tcp/index.ts'
import { keepFolder, removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { type AnyOrders, MemberProcess, type ProcessOptions } from './member-process.ts'
import type { Network } from './network.ts'
import { nodeCommand } from './node-command.ts'

/** What the plan of every member has. */
export interface BasePlan {
  readonly id: number
  readonly dataDir: string
  readonly members: Readonly<Record<number, string>>
  readonly listen: TcpOptions
}

export interface LaunchOptions<Report> extends ProcessOptions<Report> {
  /** The command that runs Node.js. It must not change the process id. */
  readonly under?: readonly string[]
}

export class ProcessEnsemble<Orders extends AnyOrders, Report = never> {
  readonly directory = temporaryFolder('vivarium-members-')
  readonly network: Network
  readonly ids: readonly number[]
  readonly #program: URL
  readonly #processes = new Map<number, MemberProcess<Orders, Report>>()

  constructor(program: URL, network: Network) {
    this.#program = program
    this.network = network
    this.ids = network.addresses.map((_, index) => index + 1)
    for (const id of this.ids) mkdirSync(this.volumeOf(id))
  }

  /** The members that were launched, and not killed since. */
  get running(): number[] {
    return [...this.#processes.keys()]
  }

  get list(): BasePlan['members'] {
    return Object.fromEntries(this.network.addresses.map((address, index) => [index + 1, address]))
  }

  /** The folder around the data directory, where a test may mount a small disk. */
  volumeOf(id: number): string {
    return join(this.directory, String(id))
  }

  dataDirOf(id: number): string {
    return join(this.volumeOf(id), 'data')
  }

  process(id: number): MemberProcess<Orders, Report> {
    return this.#processes.get(id)!
  }

  /** @param plan adds to the base plan, or replaces parts of it */
  launch(id: number, plan: object, { under = [], ...options }: LaunchOptions<Report> = {}) {
    const base: BasePlan = { id, dataDir: this.dataDirOf(id), members: this.list, listen: this.network.listen(id) }
    const command = [...this.network.prefix(id), ...under, ...nodeCommand(this.#program, { ...base, ...plan })]
    const member = new MemberProcess<Orders, Report>(`member ${id}`, command, options)
    this.#processes.set(id, member)
    return member
  }

  /** Sends SIGKILL to all of them at once. Resolves when they are gone and all their reports have arrived. */
  async kill(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map(id => this.#processes.get(id)?.kill()))
    for (const id of ids) this.#processes.delete(id)
  }

  signal(signal: NodeJS.Signals, ...ids: readonly number[]): void {
    for (const id of ids) this.process(id).signal(signal)
  }

  async close({ keepData = false } = {}): Promise<void> {
    await this.kill(...this.running)
    await this.network.close()
    if (keepData) keepFolder(this.directory)
    else removeFolder(this.directory)
  }
}
