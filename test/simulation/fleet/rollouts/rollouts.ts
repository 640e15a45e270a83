/**
 * What a team does to a service. Each method is one rollout, with timings from the seed.
 * - A rollout may begin before the last one has settled, unless it gives up the data of permanent members.
 * - When it ends, at least three pods are wanted.
 */
import type { Cluster } from './cluster.js'
import type { Pod } from './pod.js'
import type { StepName } from './rollout-scenario.js'
import { PERMANENT, type Service } from './service.js'

/** How far the signals of one step lie apart: from one instant to more than `closeTimeoutMs`. */
const SKEWS_MS = [0, 5, 50, 500, 3000, 15_000]
const ELECTIONS_MAX = 2
/** After this time, every member has noticed that a link has closed. */
const NOTICED_MS = 1500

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
    return this.#oneByOne(() => undefined)
  }

  async newDisks(): Promise<void> {
    await this.#service.settle()
    await this.#oneByOne(pod => pod.wipe())
  }

  /** New pods get ready before as many old ones stop. Those never come back, and do not know it. */
  async surge(): Promise<void> {
    const [service, { random }] = [this.#service, this.#cluster]
    if (service.hasVolumes) await service.settle()
    const old = this.#shuffled(service.wanted)
    const [batch, skew, waitsForExit] = [random.pick([1, 1, 2, old.length]), this.#skew(), random.chance(0.5)]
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
    service.add(Math.max(0, scenario.sizeMax - random.below(2) - service.wanted.length), this.#skew())
    if (random.chance(0.3) && scenario.kind !== 'hosts') await this.#dwell()
    else await service.settle()
    const isSettled = service.wanted.every(pod => pod.whyNotReady === undefined)
    const size = random.pick([1, 2, 3, 3, 3, 4])
    const leaving = (service.hasOrdinals ? service.wanted : this.#shuffled(service.wanted)).slice(size)
    const [skewMs, epoch] = [random.pick([0, ...SKEWS_MS]), this.#epoch()]
    const how = scenario.kind === 'hosts' ? 'leave' : 'close'
    await Promise.all(leaving.map(pod => pod.stop(random.between(0, skewMs), how)))
    // Permanent members that are away may pause the ensemble.
    if (isSettled && (size >= PERMANENT || !service.hasOrdinals)) {
      await service.takesWrites('P7')
      const elections = this.#epoch() - epoch
      if (skewMs === 0 && elections > ELECTIONS_MAX)
        this.#cluster.verdict.report('P9', `${leaving.length} members leave at once, in ${elections} elections`)
    }
    service.add(Math.max(0, PERMANENT - size), this.#skew())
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

  /** Stops pods for as long as one says that it is safe to stop. The rest must take writes without them (P10). */
  async drain(): Promise<void> {
    const [service, cluster] = [this.#service, this.#cluster]
    const { random } = cluster
    await service.settle()
    const before = service.wanted
    const isSafe = (pod: Pod) => pod.isSafeToStop
    await cluster.until('P10', () => !before.some(isSafe) && 'no pod is ever safe to stop')
    if (random.chance(0.5)) {
      await random.pick(before.filter(isSafe)).stop()
      await cluster.pass(NOTICED_MS)
    }
    while (service.wanted.length > 1 && (await cluster.ends(() => !service.wanted.some(isSafe) && 'none', 3000))) {
      await random.pick(service.wanted.filter(isSafe)).stop()
      await cluster.pass(random.pick([0, 100, NOTICED_MS]))
    }
    await service.takesWrites('P10')
    for (const pod of before) pod.start(random.waiting(500))
  }

  async #oneByOne(between: (pod: Pod) => void): Promise<void> {
    const [service, { random }] = [this.#service, this.#cluster]
    const downMs = random.pick([100, 2000, 8000])
    for (const pod of (service.hasOrdinals ? service.wanted.reverse() : this.#shuffled(service.wanted)).slice(-5)) {
      await pod.stop()
      between(pod)
      pod.start(random.between(0, downMs))
      await service.ready([pod])
    }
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
