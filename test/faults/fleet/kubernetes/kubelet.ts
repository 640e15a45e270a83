/**
 * Stands in for the scheduler, the kubelet and the volume provisioner of one namespace.
 * - It runs the pods that the controllers create, reports their status, and removes those that have stopped.
 * - It acts only on the API's objects and on probes, never on a peer's status.
 * - Each pod has a new address. One that names a service account gets a token, which ends with the pod's object.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { Trial } from '../trial.ts'
import { ApiError, CERTIFICATE, type ControlPlane } from './control-plane.ts'
import type { ApiObject, PodObject, Secret } from './objects.ts'
import { Pod, type Runtime } from './pod.ts'
import { canMount, Volumes } from './volumes.ts'

/** Pods get a changed secret one after the other, this far apart. */
const SECRET_LAG_MS = 1000

export class Kubelet {
  /** The pods of the API, by name. */
  readonly objects = new Map<string, PodObject>()
  /** Pods of these names stay pending. */
  readonly unschedulable = new Set<string>()
  runtime: Runtime = launch => launch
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
      if (!isWanted && !pod.terminating && !pod.isOutOfReach)
        this.#trial.background(pod.terminate().then(() => this.remove(pod)))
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
    const account = await this.#mountAccount(object, volumes)
    if (account === undefined) return this.#release(name)
    const { prefix, ...bare } = await this.#trial.site.machine()
    const machine = { ...bare, prefix: [...prefix, ...account] }
    let reported: Promise<unknown> = Promise.resolve()
    const report = () => {
      const patch = { metadata: { uid }, status: statusOf(object, pod) }
      reported = reported.then(() => this.#send('PATCH', `${name}/status`, patch))
      this.#trial.background(reported)
    }
    volumes.updateSecrets()
    const pod = new Pod(this.#trial, object, { machine, volumes, runtime: this.runtime, changed: report })
    this.#running.set(pod, uid)
    report()
    this.sync()
  }

  /** Resolves with a prefix for the pod's commands, or with undefined if the pod is gone. */
  async #mountAccount({ metadata: { name, uid }, spec }: PodObject, volumes: Volumes): Promise<string[] | undefined> {
    if (spec.serviceAccountName === undefined) return []
    const path = `${this.#path}/serviceaccounts/${spec.serviceAccountName}/token`
    const request = { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } } }
    const answer = await this.#api.send<{ status: { token: string } }>('POST', path, request).catch(unlessGone)
    const rest = { namespace: this.#namespace, 'ca.crt': readFileSync(CERTIFICATE, 'utf8') }
    return answer && volumes.mountAccount({ token: answer.status.token, ...rest })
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
    return (await this.#api.send(method, `${this.#path}/pods/${path}`, body).catch(unlessGone)) !== undefined
  }
}

function unlessGone(error: unknown): undefined {
  if (!(error instanceof ApiError)) throw error
  if (error.status !== 404 && error.status !== 409 && !error.message.includes('metadata.uid')) throw error
}

function statusOf({ spec }: PodObject, { machine, ready, restarts, states }: Pod): object {
  const [{ name, image }] = spec.containers
  return {
    phase: 'Running',
    podIP: machine.address,
    podIPs: [{ ip: machine.address }],
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: new Date().toISOString() }],
    containerStatuses: [{ name, image, ready, restartCount: restarts, ...states }],
  }
}
