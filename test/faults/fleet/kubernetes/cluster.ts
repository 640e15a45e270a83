/**
 * Stands in for the controllers of a StatefulSet or a Deployment, the eviction API and the cluster's DNS.
 * - It acts only on probe results, never on a peer's status.
 * - Each pod has a new address. DNS learns of a pod, and forgets it, DNS_LAG_MS late.
 */
import { equal, ok } from 'node:assert/strict'
import type { Trial } from '../trial.js'
import { readManifests, type Workload } from './manifests.js'
import { Pod } from './pod.js'

const DNS_LAG_MS = 1000

export class Cluster {
  /** The oldest first. */
  readonly pods = new Set<Pod>()
  readonly #published = new Set<Pod>()
  readonly #trial: Trial
  readonly #workload: Workload
  readonly #unavailableMax: number
  #outdated = new Set<Pod>()
  #created = 0

  constructor(trial: Trial, file: string) {
    const { workload, services, budget } = readManifests(file)
    this.#trial = trial
    this.#workload = workload
    this.#unavailableMax = budget?.spec.maxUnavailable ?? Infinity
    equal((workload.spec.strategy ?? workload.spec.updateStrategy)?.type, 'RollingUpdate')
    trial.site.zone = name => {
      const spec = services.find(({ metadata }) => metadata.name === name)?.spec
      if (spec?.clusterIP !== 'None') return []
      return [...this.#published]
        .filter(pod => performance.now() - pod.createdAt > DNS_LAG_MS && (spec.publishNotReadyAddresses || pod.ready))
        .map(pod => pod.launch.machine.address)
    }
  }

  /** Runs the controller until all replicas are current and available, and no other pod is left. */
  converge(): Promise<void> {
    return this.#trial.eventually(async () => {
      await (this.#workload.kind === 'StatefulSet' ? this.#syncStatefulSet() : this.#syncDeployment())
      const pending = [...this.pods].filter(pod => !this.#isAvailable(pod) || this.#outdated.has(pod))
      ok(pending.length === 0, `the rollout waits for ${pending.map(pod => pod.launch.name)}`)
      equal(this.pods.size, this.#workload.spec.replicas)
    })
  }

  scale(replicas: number): Promise<void> {
    this.#workload.spec.replicas = replicas
    return this.converge()
  }

  rollOut(): Promise<void> {
    this.#outdated = new Set(this.pods)
    return this.converge()
  }

  /** False if the disruption budget refuses. */
  evict(pod: Pod): boolean {
    const staying = [...this.pods].filter(each => each.ready && each !== pod)
    const allowed = staying.length >= this.#workload.spec.replicas - this.#unavailableMax
    if (allowed) this.delete(pod)
    return allowed
  }

  delete(pod: Pod): void {
    if (!pod.terminating) this.#trial.background(pod.terminate().then(() => this.#forget(pod)))
  }

  /** The pod's node loses its power, and the pod is deleted by force. */
  async lose(pod: Pod): Promise<void> {
    await pod.launch.machine.unplug()
    await pod.instance.kill()
    this.#forget(pod)
  }

  /** A pod is recreated only when its predecessor has ended. Updates go from the highest index down, one at a time. */
  async #syncStatefulSet(): Promise<void> {
    const { replicas, podManagementPolicy } = this.#workload.spec
    const isCalm = () => [...this.pods].every(pod => this.#isAvailable(pod))
    const mayScale = () => podManagementPolicy === 'Parallel' || isCalm()
    const descending = [...this.pods].sort((a, b) => b.index - a.index)
    for (let index = 0; index < replicas; index++)
      if (!descending.some(pod => pod.index === index) && mayScale()) await this.#create(index)
    for (const pod of descending) if (pod.index >= replicas && mayScale()) this.delete(pod)
    const next = descending.find(pod => this.#outdated.has(pod))
    if (next !== undefined && isCalm()) this.delete(next)
  }

  /** Terminating pods do not count. Scaling down takes the oldest pods, the worst choice: they are the voters. */
  async #syncDeployment(): Promise<void> {
    const { replicas, strategy } = this.#workload.spec
    const { maxSurge, maxUnavailable } = strategy!.rollingUpdate
    const active = [...this.pods].filter(pod => !pod.terminating)
    const old = active.filter(pod => this.#outdated.has(pod))
    const current = active.filter(pod => !this.#outdated.has(pod))
    const spare = active.filter(pod => this.#isAvailable(pod)).length - (replicas - maxUnavailable)
    for (const pod of old.slice(0, Math.max(0, spare))) this.delete(pod)
    for (const pod of current.slice(0, Math.max(0, current.length - replicas))) this.delete(pod)
    const missing = Math.min(replicas - current.length, replicas + maxSurge - active.length)
    for (let count = 0; count < missing; count++) await this.#create(this.#created++)
  }

  #isAvailable({ ready, readySince }: Pod): boolean {
    return ready && performance.now() - readySince! >= (this.#workload.spec.minReadySeconds ?? 0) * 1000
  }

  async #create(index: number): Promise<void> {
    const pod = new Pod(this.#trial, this.#workload, index, await this.#trial.site.machine())
    this.pods.add(pod)
    this.#published.add(pod)
  }

  #forget(pod: Pod): void {
    this.pods.delete(pod)
    setTimeout(() => this.#published.delete(pod), DNS_LAG_MS)
  }
}
