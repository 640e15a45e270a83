/**
 * The contestants of a run, and the order in which they are measured.
 * All ensembles stay up for the whole run. A measurement begins when they are idle.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { extname, join } from 'node:path'
import type { PeerOptions } from '../lib/index.ts'
import type { Contestant } from './contestants.ts'
import type { Elections } from './elections.ts'
import { type Ensemble, LOOPBACK, type Network, type Shape, THREE_VOTERS } from './ensembles/ensemble.ts'
import { startEtcd } from './ensembles/etcd.ts'
import { type Applications, startApplications, startVivarium, type VivariumEnsemble } from './ensembles/vivarium.ts'
import { startZooKeeper } from './ensembles/zookeeper.ts'
import type { Job } from './load/generator.ts'
import { cpuMs, threadClock } from './machine.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from './processes.ts'
import { untilQuiet } from './quiet.ts'
import { type Sample, type Settling, type SettlingRule, settle } from './settling.ts'

const extension = extname(import.meta.filename)
export const JVM_COMPILERS = /^C[12] Compiler/

export interface ContestOptions {
  /** Length of one measurement. */
  readonly ms: number
  readonly rounds: number
  /** Scales the warm-up, as "Warm-up" in benchmarks/README.md says. */
  readonly settleMs: number
  /** Calls in flight, instead of those that a question chooses. */
  readonly inFlight?: readonly number[] | undefined
  /** `everyday`, `round-trip` and `rss` take only the measurements that have one of these rows. */
  readonly rows?: readonly string[] | undefined
  /** Znodes of the largest tree. */
  readonly nodes: number
  /** The whole programme, which takes longer. */
  readonly full: boolean
  /** Folders of other versions. @default Debian's packages */
  readonly zookeeper?: string | undefined
  readonly etcd?: string | undefined
  /** A built checkout of vivarium, for the contestant `former`. */
  readonly former?: string | undefined
  /** The options of vivarium's peers. @default those of Peer.open */
  readonly peer?: Partial<PeerOptions>
  /** Only vivarium runs. */
  readonly alone?: boolean
  /** The contestant `start` takes part. */
  readonly withStart?: boolean
  /**
   * The contestant `embedded` takes part. V8's flag holds for a whole process, so `beside` the servers it has its own
   * ensemble. With `instead`, the one ensemble is `vivarium`, which has no flag.
   */
  readonly embedded?: 'beside' | 'instead' | undefined
  /** Called with the name of each measurement. */
  readonly progress: (text: string) => void
  readonly elections: Elections
  /** Gets the name and version of each program, the reason for each that is left out, and notes for the reader. */
  readonly lineUp?: Readonly<Record<'programs' | 'absent' | 'notes', Set<string>>>
}

/**
 * Measures each contestant once a round. Every second round goes backwards, so that none is always first.
 * @param turns each gets the name of its step
 * @returns the results of each, one a round
 */
export async function inTurns<T>(
  { rounds, progress }: Pick<ContestOptions, 'rounds' | 'progress'>,
  what: string,
  turns: ReadonlyMap<Contestant, (step: string) => Promise<T>>,
): Promise<Map<Contestant, T[]>> {
  const results = new Map<Contestant, T[]>([...turns.keys()].map(who => [who, []]))
  for (let round = 0; round < rounds; round++) {
    for (const [who, turn] of round % 2 === 0 ? [...turns] : [...turns].reverse()) {
      const step = `${what} · ${who} · round ${round + 1} of ${rounds}`
      progress(step)
      results.get(who)!.push(await turn(step))
    }
  }
  return results
}

export class Contest {
  readonly options: ContestOptions
  /** A folder that ends with the contest. */
  readonly directory: string
  readonly vivarium: VivariumEnsemble
  /** The ensembles of all programs. */
  readonly ensembles: ReadonlyMap<Contestant, Ensemble>
  /** The contestants that are loaded from inside: `embedded` and `start`, if they take part. */
  readonly applications: ReadonlyMap<Contestant, Applications>
  /** Each ensemble that runs, once. */
  readonly running: ReadonlyMap<Contestant, Ensemble | Applications>
  readonly #embedded: VivariumEnsemble | undefined
  #generator: ChildProcess | undefined

  private constructor(
    options: ContestOptions,
    directory: string,
    vivarium: VivariumEnsemble,
    others: readonly (readonly [Contestant, Ensemble])[],
    embedded: VivariumEnsemble | undefined,
    start: Applications | undefined,
  ) {
    this.options = options
    this.directory = directory
    this.vivarium = vivarium
    this.ensembles = new Map([[options.embedded === 'instead' ? 'vivarium' : 'serve', vivarium], ...others])
    this.#embedded = embedded
    const applications = new Map<Contestant, Applications>()
    if (embedded !== undefined) applications.set('embedded', embedded)
    if (start !== undefined) applications.set('start', start)
    this.applications = applications
    const further = [...applications].filter(([, members]) => members !== vivarium)
    this.running = new Map<Contestant, Ensemble | Applications>([...this.ensembles, ...further])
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
    const { alone, withStart, embedded, peer = {}, lineUp } = options
    const isServer = embedded !== 'instead'
    const [vivarium, ZooKeeper, etcd, beside, start] = await Promise.all([
      startVivarium(await folder('vivarium'), shape, { options: peer, network: networkOf('serve'), isServer }),
      alone ? undefined : startZooKeeper(await folder('zookeeper'), shape, networkOf('ZooKeeper'), options.zookeeper),
      alone ? undefined : startEtcd(await folder('etcd'), shape, networkOf('etcd'), options.etcd),
      embedded === 'beside' ? startVivarium(await folder('embedded'), shape, { options: peer }) : undefined,
      withStart ? startApplications(await folder('start')) : undefined,
    ])
    const others: [Contestant, Ensemble][] = []
    for (const [who, started] of Object.entries({ ZooKeeper, etcd })) {
      if (typeof started === 'string') lineUp?.absent.add(`${who} is ${started}`)
      else if (started !== undefined) others.push([who as Contestant, started])
    }
    const contest = new Contest(options, directory, vivarium, others, isServer ? beside : vivarium, start)
    for (const { program } of contest.ensembles.values()) lineUp?.programs.add(program)
    return contest
  }

  /** Runs `work` on new ensembles, which end with it. For another shape, or for data that would burden the others. */
  async apart<T>(shape: Shape, work: (contest: Contest) => Promise<T>): Promise<T> {
    this.options.progress(`starting ensembles of ${shape.voters} voters and ${shape.observers} observers`)
    await using contest = await Contest.open({ ...this.options, withStart: false, embedded: undefined }, shape)
    return await this.options.elections.during(undefined, contest.ensembles, () => work(contest))
  }

  get embedded(): VivariumEnsemble {
    if (this.#embedded === undefined) throw new Error('this contest was opened without the option embedded')
    return this.#embedded
  }

  /** The ensembles that speak ZooKeeper's protocol. */
  get speakers(): ReadonlyMap<Contestant, Ensemble> {
    return new Map([...this.ensembles].filter(([who]) => who !== 'etcd'))
  }

  /** As `inTurns`. A turn begins when all servers are idle, and its elections are reported. */
  takeTurns<T>(what: string, turns: ReadonlyMap<Contestant, () => Promise<T>>): Promise<Map<Contestant, T[]>> {
    const steps = [...turns].map(([who, turn]) => [who, (step: string) => this.#step(step, turn)] as const)
    return inTurns(this.options, what, new Map(steps))
  }

  /**
   * Repeats the turn of one contestant after the other, until its CPU time per operation has settled.
   * @param rule by default that for warm servers which get another load
   */
  async settle(
    what: string,
    turns: ReadonlyMap<Contestant, () => Promise<Omit<Sample, 'compiling'>>>,
    rule: SettlingRule = { span: 2, msMax: this.options.settleMs / 4 },
  ): Promise<Map<Contestant, Settling>> {
    const settlings = new Map<Contestant, Settling>()
    for (const [who, turn] of turns) {
      const step = `${what} · ${who} · settling`
      const pids = (this.running.get(who) ?? this.vivarium).pids()
      const sample = async (): Promise<Sample> => {
        this.options.progress(step)
        const [all, compilers] = [threadClock(pids), threadClock(pids, JVM_COMPILERS)]
        const { perSecond, serverCpuMs } = await turn()
        return { perSecond, serverCpuMs, compiling: compilers() / all() }
      }
      settlings.set(who, await this.#step(step, () => settle(sample, rule)))
    }
    return settlings
  }

  #step<T>(step: string, work: () => Promise<T>): Promise<T> {
    return this.options.elections.during(step, this.running, () => this.quiet().then(work))
  }

  /** Resolves when all servers are idle, or after 2 s. */
  quiet(): Promise<void> {
    return untilQuiet(() => cpuMs([...this.running.values()].flatMap(ensemble => ensemble.pids())))
  }

  /** Runs a load in the generator's process. */
  generate<T>(job: Job): Promise<T> {
    this.#generator ??= owned(
      fork(join(import.meta.dirname, `load/generator${extension}`), [], {
        ...OWN_GROUP,
        execArgv: [],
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
    await Promise.all([...this.running.values()].map(ensemble => ensemble.stop()))
    await removeFolder(this.directory)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
