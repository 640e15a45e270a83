/**
 * One namespace with one of the example workloads, as its operator sees it.
 * The EndpointSlices of the real controller decide which pods get requests, and what DNS answers DNS_LAG_MS later.
 */
import { deepEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { exampleFile } from '../example.ts'
import { logLine } from '../instance.ts'
import type { Trial } from '../trial.ts'
import { ApiError, type ControlPlane } from './control-plane.ts'
import { Kubelet } from './kubelet.ts'
import type { EndpointSlice, Workload } from './objects.ts'
import type { Pod } from './pod.ts'

const DNS_LAG_MS = 1000

export type Kind = 'statefulset' | 'deployment'

export const randomSecret = (): string => randomBytes(32).toString('base64')

export class Cluster {
  readonly trial: Trial
  readonly kubelet: Kubelet
  /** The workload, as kubectl names it. */
  readonly workload: string
  readonly secret = randomSecret()
  readonly #api: ControlPlane
  readonly #kind: Kind
  readonly #namespace: string
  readonly #slices = new Map<string, EndpointSlice>()
  #published: readonly string[] = []

  constructor(trial: Trial, api: ControlPlane, kind: Kind, namespace: string = kind) {
    this.trial = trial
    this.kubelet = new Kubelet(trial, api, namespace)
    this.workload = `${kind}/shop`
    this.#api = api
    this.#kind = kind
    this.#namespace = namespace
    // A pod finds its own name in /etc/hosts.
    const hosts = (name: string) => this.kubelet.pods.filter(pod => pod.name === name).map(pod => pod.machine.address)
    trial.site.zone = name => (name === 'shop-peers' ? this.#published : hosts(name))
  }

  get leader(): Pod {
    return this.kubelet.pods.find(pod => pod.instance === this.trial.leader)!
  }

  /** Creates the namespace, and starts its kubelet. */
  async open(): Promise<void> {
    const slices = `/apis/discovery.k8s.io/v1/namespaces/${this.#namespace}/endpointslices`
    await this.#api.send('POST', '/api/v1/namespaces', { metadata: { name: this.#namespace } })
    await this.kubelet.start()
    this.trial.background(this.#api.mirror(slices, this.#slices, () => this.#route()))
  }

  /** The commands of docs/operating/production.md. */
  async install(): Promise<void> {
    await this.open()
    const keys = [`--from-literal=secret=${this.secret}`, `--from-literal=operator=operator:${randomSecret()}`]
    await this.kubectl('create secret generic shop-peers', ...keys)
    await this.kubectl('apply -f', exampleFile('services.yaml'), '-f', exampleFile(`${this.#kind}.yaml`))
    await this.rolledOut()
  }

  /** `command` is split at its spaces. */
  kubectl(command: string, ...more: readonly string[]): Promise<string> {
    logLine(this.trial.logFile, `kubectl ${command}`)
    return this.#api.kubectl([`--namespace=${this.#namespace}`, ...command.split(' '), ...more])
  }

  async scale(replicas: number): Promise<void> {
    await this.kubectl(`scale ${this.workload} --replicas=${replicas}`)
    await this.rolledOut()
  }

  /** Resolves when all replicas are updated and available, and no other pod is left. */
  rolledOut(): Promise<void> {
    const path = `/apis/apps/v1/namespaces/${this.#namespace}/${this.#kind}s/shop`
    return this.trial.eventually(async () => {
      const { pods, objects } = this.kubelet
      const waiting = pods.filter(pod => !pod.ready || pod.terminating)
      if (waiting.length > 0) throw new Error(`the rollout waits for ${waiting.map(pod => pod.name)}`)
      const { metadata, spec, status } = await this.#api.send<Workload>('GET', path)
      const { observedGeneration, replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status
      const counts = [replicas, updatedReplicas, availableReplicas, pods.length, objects.size]
      deepEqual([observedGeneration, ...counts], [metadata.generation, ...counts.map(() => spec.replicas)])
    })
  }

  /** Resolves when these pods have stopped, and their successors are available. */
  async replaced(pods: readonly Pod[]): Promise<void> {
    await this.gone(pods)
    await this.rolledOut()
  }

  /** Each pod that stops renews the deadline. */
  async gone(pods: readonly Pod[]): Promise<void> {
    for (let count = pods.length; count > 0; count--) {
      await this.trial.eventually(() => {
        const left = pods.filter(pod => this.kubelet.pods.includes(pod))
        if (left.length >= count) throw new Error(`${left.map(pod => pod.name)} still run`)
      })
    }
  }

  /** Asks as `kubectl drain` does. False if the disruption budget refuses. */
  async evict({ name }: Pod): Promise<boolean> {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
    try {
      await this.#api.send('POST', `/api/v1/namespaces/${this.#namespace}/pods/${name}/eviction`, eviction)
      return true
    } catch (error) {
      if (error instanceof ApiError && error.status === 429) return false
      throw error
    }
  }

  #route(): void {
    const [serving, peers] = [this.#addressesOf('shop'), this.#addressesOf('shop-peers')]
    for (const { instance, machine } of this.kubelet.pods)
      instance.inService = !instance.ending && serving.includes(machine.address)
    setTimeout(() => {
      this.#published = peers
    }, DNS_LAG_MS)
  }

  #addressesOf(service: string): string[] {
    return [...this.#slices.values()]
      .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === service)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ addresses, conditions }) => (conditions.ready ? addresses : []))
  }
}
