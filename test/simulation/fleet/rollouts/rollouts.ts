/**
 * What a team does to a service. Each method is one rollout, with timings from the seed.
 * - A rollout may begin before the last one has settled, unless it gives up the data of permanent members.
 * - When it ends, at least three pods are wanted.
 */
import { votersOf } from '../../../../lib/model/members/ensemble-config.ts'
import type { Cluster } from './cluster.ts'
import type { Generation } from './generations.ts'
import type { Pod } from './pod.ts'
import type { StepName } from './rollout-scenario.ts'
import { PERMANENT, type Service } from './service.ts'

/** How far the signals of one step lie apart: from one instant to more than `closeTimeoutMs`. */
const SKEWS_MS = [0, 5, 50, 500, 3000, 15_000]
/** Two ticks, and the time for the news. */
const NOTICED_MS = 4500
const AT_ONCE_MS = 200
const ELECTIONS_MAX = 2
/** Less than any `replaceAfterMs` of a scenario. */
const SUCCESSOR_MS = 10_000
/** The time until an operator reads the probes. */
const OPERATOR_MS = 15_000
/** No message takes longer. */
const DELAY_MAX_MS = 150

export class Rollouts implements Record<StepName, () => Promise<void>> {
  readonly #cluster: Cluster
  readonly #service: Service

  constructor(cluster: Cluster, service: Service) {
    this.#cluster = cluster
    this.#service = service
  }

  async begin(): Promise<void> {
    this.#service.add(this.#cluster.scenario.size, this.#skew())
    await this.#service.settle()
  }

  rollingRestart(): Promise<void> {
    return this.#oneByOne('same disks')
  }

  async newDisks(): Promise<void> {
    await this.#service.settle()
    await this.#oneByOne('new disks')
  }

  /** New pods get ready before as many old ones stop. Those never come back, and do not know it. */
  async surge(): Promise<void> {
    const [service, { random }] = [this.#service, this.#cluster]
    if (service.hasVolumes) await service.settle()
    const old = this.#shuffled(service.wanted)
    const [batch, skew, waitsForExit] = [random.pick([1, 1, 2, old.length]), this.#skew(), random.withProbability(0.5)]
    while (old.length > 0) {
      const replaced = old.splice(0, batch)
      await service.ready(service.add(replaced.length, skew))
      const exits = Promise.all(replaced.map(pod => pod.stop(skew())))
      if (waitsForExit) await exits
    }
    if (service.hasVolumes) await service.exited()
  }

  async scale(): Promise<void> {
    const [service, { random, scenario }] = [this.#service, this.#cluster]
    this.#scaleUp()
    const settles = random.withProbability(0.7) || scenario.kind === 'hosts'
    await (settles ? service.settle() : this.#dwell())
    const size = random.pick([1, 2, 3, 3, 3, 4])
    await this.#scaleDown(size, this.#skew())
    // Permanent members that are away may pause the ensemble.
    if (settles && (size >= PERMANENT || !service.hasOrdinals)) await service.takesWrites('P7')
    service.add(Math.max(0, PERMANENT - size), this.#skew())
  }

  async scaleDownAtOnce(): Promise<void> {
    this.#scaleUp()
    await this.#service.settle()
    const epoch = this.#epoch()
    await this.#scaleDown(PERMANENT, () => this.#cluster.random.between(0, AT_ONCE_MS))
    await this.#service.takesWrites('P7')
    const elections = this.#epoch() - epoch
    if (elections > ELECTIONS_MAX)
      this.#cluster.verdict.report('P9', `members leave at once, in ${elections} elections`)
  }

  async toZero(): Promise<void> {
    const [service, { random }, skew] = [this.#service, this.#cluster, this.#skew()]
    await Promise.all(service.wanted.map(pod => pod.stop(skew())))
    await this.#dwell()
    service.add(random.pick([3, 3, 3, 5]), this.#skew())
  }

  /** Pods with a volume start again. The others are replaced, and the new ones may meet the old ones. */
  async allAtOnce(): Promise<void> {
    const [service, stopSkew, startSkew] = [this.#service, this.#skew(), this.#skew()]
    const old = service.wanted
    const exits = old.map(pod => pod.stop(stopSkew()))
    if (service.hasVolumes) for (const pod of old) pod.start(startSkew())
    else service.add(old.length, startSkew)
    await Promise.all(exits)
  }

  /** All pods are replaced while the new ones cannot reach the old ones, which may live on for long. */
  async cutOff(): Promise<void> {
    const [service, cluster] = [this.#service, this.#cluster]
    const { random, scenario } = cluster
    await service.settle()
    await cluster.pass(scenario.discoveryLagMs)
    const old = service.wanted
    const exits = old.map(pod => pod.stop(random.between(0, random.pick([1000, 70_000]))))
    const heal = cluster.partition()
    service.add(old.length, this.#skew())
    await cluster.pass(random.between(0, 80_000))
    heal()
    await Promise.all(exits)
  }

  /** Stops pods for as long as one says that it is safe to stop. The rest must take writes without them (P11). */
  async drain(): Promise<void> {
    const [service, cluster] = [this.#service, this.#cluster]
    const { random } = cluster
    await service.settle()
    const before = service.wanted
    const isSafe = (pod: Pod) => pod.isSafeToStop
    await cluster.until('P11', () => !before.some(isSafe) && !service.isBareMajority && 'no pod is ever safe to stop')
    if (service.hasVolumes && service.hasAllVoters && random.withProbability(0.5)) {
      await random.pick(before).stop(0, 'loss of power')
      await cluster.pass(NOTICED_MS)
    }
    while (service.wanted.length > 1 && (await cluster.ends(() => !service.wanted.some(isSafe) && 'none', 3000))) {
      await random.pick(service.wanted.filter(isSafe)).stop()
      await cluster.pass(random.pick([DELAY_MAX_MS, 1500]))
    }
    await service.takesWrites('P11')
    for (const pod of before) pod.start(random.waiting(500))
  }

  /**
   * Most voters crash and lose their data, and the operator follows the advice of the survivors (P12).
   * One survivor may have an older copy. One lost voter may come back with its data after the recovery.
   */
  async lostMajority(): Promise<void> {
    const [service, cluster] = [this.#service, this.#cluster]
    const { random } = cluster
    service.add(Math.max(0, 4 - service.wanted.length), () => 0)
    await service.settle()
    const pods = this.#shuffled(service.wanted)
    const generation = service.generations.of(pods[0]!.machine.id)
    const voters = () => votersOf(generation.history.committed!)
    const votes = ({ machine }: Pod) => machine.opened !== undefined && voters().has(machine.opened.id)
    const outdated = service.hasVolumes ? pods.find(pod => !votes(pod)) : undefined
    await outdated?.stop(0, 'crash')
    await service.takesWrites('P7')
    const lost = pods.filter(votes).slice(0, Math.floor(voters().size / 2) + 1)
    const survivors = pods.filter(pod => !lost.includes(pod))
    service.mayLackMajority = true
    await Promise.all(lost.map(pod => pod.stop(0, 'crash')))
    const emptied = lost.slice(service.hasVolumes && lost.length > 1 && random.withProbability(0.5) ? 1 : 0)
    for (const pod of emptied) pod.wipe()
    for (const pod of [...emptied, ...survivors]) pod.start()
    const stayed = survivors.filter(pod => pod !== outdated)
    await cluster.pass(OPERATOR_MS + cluster.scenario.discoveryLagMs)
    if (cluster.scenario.stayReadyWithoutQuorum) this.#checkReadiness(stayed, emptied)
    await this.#recover(generation, survivors, random.pick(emptied), emptied.length === lost.length)
    await service.settle('P12')
    for (const pod of lost) pod.start()
    await service.settle('P12')
    service.mayLackMajority = false
  }

  /** Without a quorum, the pods that have served stay ready, and new ones hold a rollout back (O7). */
  #checkReadiness(served: readonly Pod[], fresh: readonly Pod[]): void {
    const { verdict } = this.#cluster
    if (served.some(({ machine }) => machine.host?.isServing())) return
    for (const { whyNotReady } of served) if (whyNotReady !== undefined) verdict.report('O7', whyNotReady)
    for (const pod of fresh) if (pod.whyNotReady === undefined) verdict.report('O7', `${pod} is ready without a quorum`)
  }

  /** Starts one pod with the consent. Only the writes that no survivor has may be lost. */
  async #recover(generation: Generation, survivors: readonly Pod[], told: Pod, areAllBack: boolean): Promise<void> {
    const cluster = this.#cluster
    const tokens = () => [...new Set(survivors.map(tokenAt))]
    // A change of the voters that was in flight may have saved the quorum.
    const serves = () => survivors.some(({ machine }) => machine.host?.isServing())
    const isNamed = () => tokens().length === 1 && tokens()[0] !== undefined
    await cluster.until('P12', () => !serves() && !isNamed() && `the survivors name the tokens ${tokens()}`)
    if (serves()) return
    // While a voter with its data may be starting, the probes cannot tell.
    if (areAllBack) {
      const isSilent = ({ causes }: Pod) => !causes.some(({ next }) => next.includes(tokens()[0]!))
      await cluster.until('O6', () => {
        const silent = this.#service.wanted.find(isSilent)
        return silent && `${silent} names no recovery: ${JSON.stringify(silent.causes)}`
      })
    }
    const survives = (path: string) => survivors.some(({ machine }) => machine.opened!.view.exists(path))
    generation.acknowledged = generation.acknowledged.filter(survives)
    generation.history.recoveries += 1
    cluster.count('recoveries')
    told.options = { recover: tokens()[0]! }
    await told.stop()
    told.start()
  }

  async #oneByOne(disks: 'same disks' | 'new disks'): Promise<void> {
    const [service, { random, scenario }] = [this.#service, this.#cluster]
    // The check waits, so some runs go without it.
    const checksSuccessors = disks === 'new disks' && scenario.addresses === 'own' && random.withProbability(0.7)
    const downMs = random.pick([100, 2000, 8000])
    for (const pod of (service.hasOrdinals ? service.wanted.reverse() : this.#shuffled(service.wanted)).slice(-5)) {
      await pod.stop()
      if (disks === 'new disks') pod.wipe()
      pod.start(random.between(0, downMs))
      await service.ready([pod])
      if (checksSuccessors) await this.#checkSuccessor(pod)
    }
  }

  #scaleUp(): void {
    const { random, scenario } = this.#cluster
    this.#service.add(Math.max(0, scenario.sizeMax - random.below(2) - this.#service.wanted.length), this.#skew())
  }

  async #scaleDown(size: number, delayMs: () => number): Promise<void> {
    const { wanted, hasOrdinals } = this.#service
    const how = this.#cluster.scenario.kind === 'hosts' ? 'leave' : 'close'
    await Promise.all((hasOrdinals ? wanted : this.#shuffled(wanted)).slice(size).map(pod => pod.stop(delayMs(), how)))
  }

  /** The directory that a pod had before keeps no vote at its address (P10). */
  async #checkSuccessor({ machine, address }: Pod): Promise<void> {
    const { history } = this.#service.generations.of(machine.id)
    const problem = () => {
      const list = history.committed!
      const dead = list.members.find(
        each => each.address === address && each.id !== machine.opened?.id && votersOf(list).has(each.id),
      )
      return dead && `voter ${dead.id} keeps its vote, while machine ${machine.id} serves at its address`
    }
    if (!(await this.#cluster.ends(problem, SUCCESSOR_MS))) this.#cluster.verdict.report('P10', `${problem()}`)
  }

  #epoch(): number {
    return Math.max(...this.#service.wanted.map(({ machine }) => machine.host?.core.status.epoch ?? 0))
  }

  #dwell(): Promise<void> {
    return this.#cluster.pass(this.#skew()())
  }

  /** Draws the delays of one step. */
  #skew(): () => number {
    const { random } = this.#cluster
    const mostMs = random.pick(SKEWS_MS)
    return () => random.between(0, mostMs)
  }

  #shuffled(pods: readonly Pod[]): Pod[] {
    const left = [...pods]
    return pods.flatMap(() => left.splice(this.#cluster.random.below(left.length), 1))
  }
}

/** The consent to a recovery, as the log of a pod and `vivarium recover` name it. */
function tokenAt({ machine }: Pod): string | undefined {
  return machine.host?.loss?.token
}
