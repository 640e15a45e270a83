/** The pods of one service, and what must hold once those that are wanted have started. */
import { votersOf } from '../../../../lib/model/members/ensemble-config.ts'
import type { Cluster } from './cluster.ts'
import { Generations } from './generations.ts'
import { Pod } from './pod.ts'
import { Writers } from './writers.ts'

const WRITE_EVERY_MS = 1500
/** A joining peer remembers an address for 30 s. */
const UNDECIDED_MS = 55_000
/** The pods of a StatefulSet that are always to come back. */
export const PERMANENT = 3

export class Service {
  /** In a StatefulSet by ordinal. */
  readonly pods: Pod[] = []
  readonly generations: Generations
  readonly writers: Writers
  readonly hasVolumes: boolean
  readonly hasOrdinals: boolean
  /** Discovery also has the pods of the other service. */
  sharesName = false
  mayLackMajority = false
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    const { kind } = cluster.scenario
    this.#cluster = cluster
    this.hasOrdinals = kind === 'statefulset' || kind === 'twoEnsembles'
    this.hasVolumes = this.hasOrdinals || kind === 'hosts'
    this.generations = new Generations(cluster)
    this.writers = new Writers(cluster, this.generations)
    this.#keepWriting()
  }

  get wanted(): Pod[] {
    return this.pods.filter(({ isWanted }) => isWanted)
  }

  /** At least three vote, and all of them run. */
  get hasAllVoters(): boolean {
    const voters = [...votersOf(this.generations.all.at(-1)!.history.committed!)]
    return voters.length >= 3 && voters.every(id => this.wanted.some(({ machine }) => machine.opened?.id === id))
  }

  /** Voters are gone for good, and the pods are just enough for a majority. None of them can stop safely. */
  get isBareMajority(): boolean {
    const { size } = votersOf(this.generations.all.at(-1)!.history.committed!)
    return this.wanted.length < size && this.wanted.length - 1 <= size / 2
  }

  discover(): string[] {
    return this.#cluster.discover(this.sharesName ? undefined : this)
  }

  /** Starts more pods. */
  add(count: number, delayMs: () => number): Pod[] {
    return Array.from({ length: count }, () => {
      const pod = (this.hasOrdinals && this.pods.find(({ isWanted }) => !isWanted)) || this.#newPod()
      pod.start(delayMs())
      return pod
    })
  }

  async ready(pods: readonly Pod[], row = 'P7'): Promise<void> {
    const cluster = this.#cluster
    const problem = () => {
      const waiting = pods.find(pod => pod.whyNotReady !== undefined)
      if (waiting !== undefined) this.#checkCauses(waiting)
      return waiting && `${waiting.whyNotReady}; ${this.#describeList()}`
    }
    const { freeAddressesAreSilent, kind, discoveryLagMs } = cluster.scenario
    // A silent address may be a member behind a partition. A member with a directory may come back.
    const mayBeUndecidable = kind === 'scratch' || (kind === 'memory' && freeAddressesAreSilent)
    if (mayBeUndecidable && !(await cluster.ends(problem, UNDECIDED_MS + discoveryLagMs)) && !this.generations.hasCopy)
      await this.#beginEmpty()
    // The limit is for pods that run. The scheduler may start one late.
    await cluster.ends(() => pods.some(({ isUp }) => !isUp) && 'a pod is not scheduled', cluster.scenario.stuckMs)
    await cluster.until(row, problem)
  }

  exited(): Promise<void> {
    return this.#cluster.until('P7', () => this.pods.some(({ isStopping }) => isStopping) && 'a pod does not exit')
  }

  /** The wanted pods get ready, take a write, and have all acknowledged writes (P2). */
  async settle(row = 'P7'): Promise<void> {
    await this.exited()
    await this.ready(this.wanted, row)
    await this.takesWrites(row)
  }

  /** Like `settle`, but without the readiness probe, which may wait for more pods. */
  async takesWrites(row: string): Promise<void> {
    const cluster = this.#cluster
    const { machine } = cluster.random.pick(this.wanted)
    let last: string | undefined
    let isWriting = false
    const write = async () => {
      isWriting = true
      last = await this.writers.write(machine)
      isWriting = false
    }
    await cluster.until(row, () => {
      if (!isWriting && last === undefined) void write()
      return last === undefined && `machine ${machine.id} takes no write; ${this.#describeList()}`
    })
    if (last === undefined) return
    const { acknowledged } = this.generations.of(machine.id)
    const required = acknowledged.slice(0, acknowledged.indexOf(last))
    for (const pod of this.wanted) {
      const has = (path: string) => pod.machine.opened?.view.exists(path)
      await cluster.until(row, () => !has(last!) && `${pod} stays behind`)
      // A write of another pod may have a later zxid than the last one, although its answer came first.
      await cluster.until('P2', () => {
        const lost = required.find(path => !has(path))
        return lost !== undefined && `${pod} lacks ${lost}, which was acknowledged`
      })
    }
  }

  /** No copy is left, and the pods cannot tell. They must name the one step that ends their wait. */
  async #beginEmpty(): Promise<void> {
    const [cluster, pods] = [this.#cluster, this.wanted]
    const vague = pods.find(pod => !pod.causes.some(({ next }) => /empty ensemble/.test(next)))
    if (vague !== undefined) cluster.verdict.report('P7', `${vague} names no way out: ${JSON.stringify(vague.causes)}`)
    cluster.count('undecidable')
    await Promise.all(pods.map(pod => pod.stop()))
    for (const pod of pods) pod.start()
  }

  #checkCauses(pod: Pod): void {
    const lost = this.hasVolumes && !this.mayLackMajority && pod.causes.find(({ code }) => code === 'majority-lost')
    if (lost) this.#cluster.verdict.report('O6', `${pod} says: ${lost.message}; ${this.#describeList()}`)
  }

  #describeList(): string {
    const list = this.generations.all.at(-1)?.history.committed
    if (list === undefined) return 'no list is committed'
    const entries = list.members.map(
      ({ id, address, leaving }) =>
        `${id} at ${address}${votersOf(list).has(id) ? ' votes' : ''}${leaving ? ' leaving' : ''}`,
    )
    return `the last list: ${entries.join(', ')}${list.former ? `, formerly ${[...votersOf({ members: list.former })]}` : ''}`
  }

  #newPod(): Pod {
    const isTemporary = this.hasOrdinals ? this.pods.length >= PERMANENT : this.#cluster.scenario.kind === 'scratch'
    this.pods.push(new Pod(this.#cluster, this, isTemporary))
    return this.pods.at(-1)!
  }

  #keepWriting(): void {
    const { time, random } = this.#cluster
    time.after(random.waiting(WRITE_EVERY_MS), () => {
      const running = this.pods.filter(({ isUp }) => isUp)
      if (running.length > 0) void this.writers.write(random.pick(running).machine)
      this.#keepWriting()
    })
  }
}
