/** Three instances of a service that uses one product. */
import { type ChildProcess, fork } from 'node:child_process'
import { join } from 'node:path'
import { type Ensemble, ended, eventually } from '../../ensembles/ensemble.ts'
import { OWN_GROUP, owned } from '../../processes.ts'
import type { ProductName, Steps } from './instance.ts'

const INSTANCES = 3
const PROGRAM = join(import.meta.dirname, 'instance.js')

interface Launch {
  /** instance.js of another build. */
  readonly program?: string | undefined
  /** For Node.js. */
  readonly flags?: readonly string[]
  /** Those of ZooKeeper or etcd. Each is the place of one instance. */
  readonly servers?: Ensemble | undefined
}

type Result<Step extends keyof Steps> = Awaited<ReturnType<Steps[Step]>>

export class Service implements AsyncDisposable {
  readonly servers: Ensemble | undefined
  readonly #places: readonly string[]
  readonly #children: ChildProcess[] = []
  readonly #fork: (instance: number) => ChildProcess

  private constructor(product: ProductName, places: readonly string[], launch: Launch) {
    const { program = PROGRAM, flags = [] } = launch
    this.servers = launch.servers
    this.#places = places
    this.#fork = instance => {
      const args = [product, places[instance % places.length]!, `${instance}`]
      return owned(fork(program, args, { ...OWN_GROUP, execArgv: [...flags], serialization: 'advanced' }))
    }
  }

  /**
   * Resolves when all instances serve, and with vivarium also vote.
   * @param places one for each instance, or one for all
   */
  static async start(product: ProductName, places: readonly string[], launch: Launch = {}): Promise<Service> {
    const service = new Service(product, places, launch)
    const all = Array.from({ length: INSTANCES }, (_, instance) => instance)
    // Without a store, the first start waits for all voters.
    if (product === 'disks') await Promise.all(all.map(instance => service.#start(instance)))
    else for (const instance of all) await service.#start(instance)
    await service.untilComplete()
    return service
  }

  /** With vivarium, resolves when the instances are the only voters, and are linked. */
  async untilComplete(): Promise<void> {
    const isComplete = ({ voters, linked } = { voters: INSTANCES, linked: INSTANCES }) =>
      voters === INSTANCES && linked === INSTANCES
    await eventually(async () => (await this.askAll('ensemble')).every(isComplete) || undefined)
  }

  /** The instance whose member or server leads, and the others. Beside a single server, the first one counts as such. */
  async roles(): Promise<{ leader: number; followers: [number, number] }> {
    const leader = await eventually(async () => {
      if (this.servers !== undefined) return this.#places.indexOf(this.servers.hosts[await this.servers.leader()]!)
      const found = (await this.askAll('ensemble')).findIndex(each => each?.leads ?? true)
      return found < 0 ? undefined : found
    })
    return { leader, followers: [(leader + 1) % INSTANCES, (leader + 2) % INSTANCES] }
  }

  /** Kills an instance together with its server, if it has one. Resolves as `kill` does. */
  async killMember(instance: number): Promise<number> {
    const [server, own] = await Promise.all([this.servers?.kill(this.#serverOf(instance)), this.kill(instance)])
    return server ?? own
  }

  /** Undoes `killMember`. */
  async restartMember(instance: number): Promise<void> {
    await this.servers?.restart(this.#serverOf(instance))
    await this.#start(instance)
    await this.untilComplete()
  }

  #serverOf(instance: number): number {
    return this.servers!.hosts.indexOf(this.#places[instance]!)
  }

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid!)
  }

  /** Kills an instance, and resolves when a new one serves in its place. */
  async replace(instance: number): Promise<void> {
    await this.kill(instance)
    await this.#start(instance)
  }

  #start(instance: number): Promise<void> {
    this.#children[instance] = this.#fork(instance)
    return nextResult(this.#children[instance])
  }

  /** An instance runs one step at a time. */
  ask<Step extends keyof Steps>(
    instance: number,
    step: Step,
    ...given: Parameters<Steps[Step]>
  ): Promise<Result<Step>> {
    const child = this.#children[instance]!
    child.send([step, ...given])
    return nextResult(child)
  }

  async askFollower<Step extends keyof Steps>(step: Step, ...given: Parameters<Steps[Step]>): Promise<Result<Step>> {
    return await this.ask((await this.roles()).followers[0], step, ...given)
  }

  askAll<Step extends keyof Steps>(step: Step, ...given: Parameters<Steps[Step]>): Promise<Result<Step>[]> {
    return Promise.all(this.#children.map((_, instance) => this.ask(instance, step, ...given)))
  }

  /** 0 for a single server. */
  async epoch(): Promise<number> {
    return this.servers?.epoch() ?? (await this.ask(0, 'ensemble'))?.epoch ?? 0
  }

  /** Sends SIGKILL. Resolves with the time of the signal, in ms of the monotonic clock. */
  kill(instance: number): Promise<number> {
    const child = this.#children[instance]!
    return ended(child, () => child.kill('SIGKILL'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((_, instance) => this.kill(instance)))
  }
}

function nextResult<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const gone = () => reject(new Error('an instance has ended'))
    child.once('exit', gone).once('message', ({ result }: { result: T }) => {
      child.off('exit', gone)
      resolve(result)
    })
  })
}
