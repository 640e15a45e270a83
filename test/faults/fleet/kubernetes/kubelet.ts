/**
 * Stands in for the scheduler, the kubelet and the volume provisioner of one namespace.
 * - It runs the pods that the controllers create, reports their status, and removes those that have stopped.
 * - It acts only on the API's objects and on probes, never on a peer's status.
 * - Each pod has a new address.
 */
import { setTimeout as pause } from 'node:timers/promises'
import type { Trial } from '../trial.js'
import { ApiError, type ControlPlane } from './control-plane.js'
import type { ApiObject, PodObject, Secret } from './objects.js'
import { Pod } from './pod.js'
import { canMount, Volumes } from './volumes.js'

/** Pods get a changed secret one after the other, this far apart. */
const SECRET_LAG_MS = 1000

export class Kubelet {
  /** The pods of the API, by name. */
  readonly objects = new Map<string, PodObject>()
  /** Pods of these names stay pending. */
  readonly unschedulable = new Set<string>()
  readonly #sources = { claims: new Map<string, ApiObject>(), secrets: new Map<string, Secret>() }
  /** With their uids. A StatefulSet uses a name again. */
  readonly #running = new Map<Pod, string>()
  /** The names of the pods that start or run. A pod waits until its namesake has stopped. */
  readonly #taken = new Set<string>()
  /** The uids that were scheduled. A pod that was deleted before its binding stays in `objects` for a moment. */
  readonly #scheduled = new Set<string>()
  readonly #trial: Trial
  readonly #api: ControlPlane
  readonly #namespace: string
  readonly #path: string

  /** Its node has the name of the namespace. */
  constructor(trial: Trial, api: ControlPlane, namespace: string) {
    this.#trial = trial
    this.#api = api
    this.#namespace = namespace
    this.#path = `/api/v1/namespaces/${namespace}`
  }

  get pods(): Pod[] {
    return [...this.#running.keys()]
  }

  async start(): Promise<void> {
    const [trial, api, { claims, secrets }] = [this.#trial, this.#api, this.#sources]
    await api.send('POST', '/api/v1/nodes', { metadata: { name: this.#namespace } })
    trial.background(api.mirror(`${this.#path}/pods`, this.objects, () => this.sync()))
    trial.background(api.mirror(`${this.#path}/persistentvolumeclaims`, claims, () => this.sync()))
    trial.background(api.mirror(`${this.#path}/secrets`, secrets, () => trial.background(this.#updateSecrets())))
  }

  /** Starts and stops what the API asks for. */
  sync(): void {
    for (const object of this.objects.values()) {
      const { name, uid } = object.metadata
      if (this.#scheduled.has(uid) || this.#taken.has(name) || this.unschedulable.has(name)) continue
      if (!canMount(object, this.#sources)) continue
      this.#taken.add(name)
      this.#scheduled.add(uid)
      this.#trial.background(this.#run(object, new Volumes(this.#trial.directory, object, this.#sources)))
    }
    for (const [pod, uid] of this.#running) {
      const metadata = this.objects.get(pod.name)?.metadata
      const isWanted = metadata?.uid === uid && metadata.deletionTimestamp === undefined
      if (!isWanted && !pod.terminating) this.#trial.background(pod.terminate().then(() => this.remove(pod)))
    }
  }

  /** Deletes the object of a pod that has stopped. */
  async remove(pod: Pod): Promise<void> {
    const uid = this.#running.get(pod)
    this.#running.delete(pod)
    await this.#send('DELETE', pod.name, { gracePeriodSeconds: 0, preconditions: { uid } })
    this.#release(pod.name)
  }

  #release(name: string): void {
    this.#taken.delete(name)
    this.sync()
  }

  async #run(object: PodObject, volumes: Volumes): Promise<void> {
    const { name, uid } = object.metadata
    const binding = { metadata: { name, uid }, target: { name: this.#namespace } }
    if (!(await this.#send('POST', `${name}/binding`, binding))) return this.#release(name)
    const machine = await this.#trial.site.machine()
    let reported: Promise<unknown> = Promise.resolve()
    const report = () => {
      const patch = { metadata: { uid }, status: statusOf(object, pod) }
      reported = reported.then(() => this.#send('PATCH', `${name}/status`, patch))
      this.#trial.background(reported)
    }
    volumes.updateSecrets()
    const pod = new Pod(this.#trial, object, machine, volumes, report)
    this.#running.set(pod, uid)
    report()
    this.sync()
  }

  async #updateSecrets(): Promise<void> {
    this.sync()
    for (const { volumes } of this.pods) {
      await pause(SECRET_LAG_MS)
      volumes.updateSecrets()
    }
  }

  /** Resolves with false if the pod is gone, or another one has its name. */
  async #send(method: string, path: string, body: object): Promise<boolean> {
    try {
      await this.#api.send(method, `${this.#path}/pods/${path}`, body)
      return true
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      if (error.status === 404 || error.status === 409 || error.message.includes('metadata.uid')) return false
      throw error
    }
  }
}

function statusOf({ spec }: PodObject, { machine, ready, restarts }: Pod): object {
  const [{ name, image }] = spec.containers
  return {
    phase: 'Running',
    podIP: machine.address,
    podIPs: [{ ip: machine.address }],
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: new Date().toISOString() }],
    containerStatuses: [{ name, image, ready, restartCount: restarts }],
  }
}
