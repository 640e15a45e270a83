/**
 * The contestants of a run, and the order in which they are measured.
 * All ensembles stay up for the whole run. A measurement begins when they are idle.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Elections } from './elections.js'
import { type Ensemble, LOOPBACK, type Network, type Shape, THREE_VOTERS } from './ensembles/ensemble.js'
import { startEtcd } from './ensembles/etcd.js'
import { startVivarium, type VivariumEnsemble } from './ensembles/vivarium.js'
import { startZooKeeper } from './ensembles/zookeeper.js'
import type { Job } from './load/generator.js'
import { cpuMs } from './machine.js'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from './processes.js'
import type { Contestant } from './question.js'
import { untilQuiet } from './quiet.js'

const extension = extname(import.meta.url)

export interface ContestOptions {
  /** Length of one measurement. */
  readonly ms: number
  readonly rounds: number
  /** Calls in flight, instead of those that a question chooses. */
  readonly inFlight?: readonly number[] | undefined
  /** Znodes of the largest tree. */
  readonly nodes: number
  /** Length of the soak. */
  readonly minutes: number
  /** The whole programme, which takes longer. */
  readonly full: boolean
  /** Folders of other versions. @default Debian's packages */
  readonly zookeeper?: string | undefined
  readonly etcd?: string | undefined
  /** Without the peers, only vivarium runs. */
  readonly alone?: boolean
  /** Called with the name of each measurement. */
  readonly progress: (text: string) => void
  readonly elections: Elections
}

export class Contest {
  readonly options: ContestOptions
  readonly #directory: string
  readonly vivarium: VivariumEnsemble
  readonly zookeeper: Ensemble | undefined
  readonly etcd: Ensemble | undefined
  /** Why a peer does not take part. */
  readonly absent: readonly string[]
  #generator: ChildProcess | undefined

  private constructor(
    options: ContestOptions,
    directory: string,
    vivarium: VivariumEnsemble,
    zookeeper: Ensemble | string,
    etcd: Ensemble | string,
  ) {
    this.options = options
    this.#directory = directory
    this.vivarium = vivarium
    this.zookeeper = typeof zookeeper === 'string' ? undefined : zookeeper
    this.etcd = typeof etcd === 'string' ? undefined : etcd
    const reasons = { 'Apache ZooKeeper': zookeeper, etcd }
    this.absent = Object.entries(reasons).flatMap(([name, reason]) =>
      typeof reason === 'string' ? `${name} is ${reason}` : [],
    )
  }

  static async open(
    options: ContestOptions,
    shape = THREE_VOTERS,
    networkOf: (who: Contestant) => Network = () => LOOPBACK,
  ): Promise<Contest> {
    const directory = await temporaryFolder()
    const folder = async (name: string) => {
      await mkdir(join(directory, name))
      return join(directory, name)
    }
    const none = 'not asked for'
    const [vivarium, zookeeper, etcd] = await Promise.all([
      startVivarium(await folder('vivarium'), shape, { network: networkOf('vivarium') }),
      options.alone
        ? none
        : startZooKeeper(await folder('zookeeper'), shape, networkOf('ZooKeeper'), options.zookeeper),
      options.alone ? none : startEtcd(await folder('etcd'), shape, networkOf('etcd'), options.etcd),
    ])
    return new Contest(options, directory, vivarium, zookeeper, etcd)
  }

  /** Runs `work` on new ensembles, which end with it. For another shape, or for data that would burden the others. */
  async apart<T>(shape: Shape, work: (contest: Contest) => Promise<T>): Promise<T> {
    this.options.progress(`starting ensembles of ${shape.voters} voters and ${shape.observers} observers`)
    const contest = await Contest.open(this.options, shape)
    try {
      return await this.options.elections.during(undefined, contest.ensembles, () => work(contest))
    } finally {
      await contest.close()
    }
  }

  /** The ensembles that speak ZooKeeper's protocol. */
  get speakers(): ReadonlyMap<Contestant, Ensemble> {
    const all: [Contestant, Ensemble | undefined][] = [
      ['vivarium', this.vivarium],
      ['ZooKeeper', this.zookeeper],
    ]
    return new Map(all.filter((each): each is [Contestant, Ensemble] => each[1] !== undefined))
  }

  /** The ensembles of all programs. */
  get ensembles(): ReadonlyMap<Contestant, Ensemble> {
    return this.etcd === undefined ? this.speakers : new Map([...this.speakers, ['etcd', this.etcd]])
  }

  /**
   * Measures each contestant once a round. Every second round goes backwards, so that none is always first.
   * @returns the results of each, one a round
   */
  async takeTurns<T>(what: string, turns: ReadonlyMap<Contestant, () => Promise<T>>): Promise<Map<Contestant, T[]>> {
    const results = new Map<Contestant, T[]>([...turns.keys()].map(who => [who, []]))
    for (let round = 0; round < this.options.rounds; round++) {
      const order = round % 2 === 0 ? [...turns] : [...turns].reverse()
      for (const [who, turn] of order) {
        const step = `${what} · ${who} · round ${round + 1} of ${this.options.rounds}`
        this.options.progress(step)
        const result = await this.options.elections.during(step, this.ensembles, () => this.quiet().then(turn))
        results.get(who)!.push(result)
      }
    }
    return results
  }

  /** Resolves when all servers are idle, or after 2 s. */
  quiet(): Promise<void> {
    return untilQuiet(() => cpuMs([...this.ensembles.values()].flatMap(ensemble => ensemble.pids())))
  }

  /** Runs a load in the generator's process. */
  generate<T>(job: Job): Promise<T> {
    this.#generator ??= owned(
      fork(fileURLToPath(new URL(`./load/generator${extension}`, import.meta.url)), [], {
        ...OWN_GROUP,
        execArgv: extension === '.ts' ? ['--import', 'tsx'] : [],
        serialization: 'advanced',
      }),
    )
    const generator = this.#generator
    return new Promise((resolve, reject) => {
      const gone = () => reject(new Error('the load generator ended'))
      generator.once('exit', gone)
      generator.once('message', (message: { readonly result: T } | { readonly error: string }) => {
        generator.off('exit', gone)
        if ('error' in message) reject(new Error(message.error))
        else resolve(message.result)
      })
      generator.send(job)
    })
  }

  async close(): Promise<void> {
    this.#generator?.kill()
    await Promise.all([this.vivarium.stop(), this.zookeeper?.stop(), this.etcd?.stop()])
    await removeFolder(this.#directory)
  }
}
