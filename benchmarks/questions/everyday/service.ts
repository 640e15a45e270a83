/** Three instances of a service that uses one product. With vivarium, the first one leads. */
import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { ended, eventually } from '../../ensembles/ensemble.js'
import { OWN_GROUP, owned } from '../../processes.js'
import type { ProductName, Steps } from './instance.js'

const INSTANCES = 3
const PROGRAM = fileURLToPath(new URL('./instance.js', import.meta.url))

interface Launch {
  /** instance.js of another build. */
  readonly program?: string | undefined
  /** The binary of another Node.js. */
  readonly node?: string
  /** For Node.js. */
  readonly flags?: readonly string[]
}

type Result<Step extends keyof Steps> = Awaited<ReturnType<Steps[Step]>>

export class Service implements AsyncDisposable {
  readonly #children: ChildProcess[] = []
  readonly #fork: (instance: number) => ChildProcess

  private constructor(product: ProductName, places: readonly string[], launch: Launch) {
    const { program = PROGRAM, node: execPath = process.execPath, flags = [] } = launch
    this.#fork = instance => {
      const args = [product, places[instance % places.length]!, `${instance}`]
      return owned(fork(program, args, { ...OWN_GROUP, execPath, execArgv: [...flags], serialization: 'advanced' }))
    }
  }

  /**
   * Resolves when all instances serve, and with vivarium also vote.
   * @param places one for each instance, or one for all
   */
  static async start(product: ProductName, places: readonly string[], launch: Launch = {}): Promise<Service> {
    const service = new Service(product, places, launch)
    for (let index = 0; index < INSTANCES; index++) await service.#start(index)
    const isComplete = ({ voters } = { voters: INSTANCES }) => voters === INSTANCES || undefined
    await eventually(() => service.ask(0, 'ensemble').then(isComplete))
    return service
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

  askAll<Step extends keyof Steps>(step: Step, ...given: Parameters<Steps[Step]>): Promise<Result<Step>[]> {
    return Promise.all(this.#children.map((_, instance) => this.ask(instance, step, ...given)))
  }

  /** 0 for another product than vivarium. */
  async epoch(): Promise<number> {
    return (await this.ask(0, 'ensemble'))?.epoch ?? 0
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
