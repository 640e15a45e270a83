/**
 * Stands in for the kubelet: runs the container of one pod, probes it and stops it. The defaults are Kubernetes'.
 * A failed liveness probe or an exceeded grace period fails the trial.
 */
import { ok } from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { installed } from '../example.js'
import type { Instance, Launch } from '../instance.js'
import type { Machine } from '../site.js'
import type { Trial } from '../trial.js'
import type { PodSpec, Probe, Workload } from './manifests.js'
import { mountVolumes } from './volumes.js'

export class Pod {
  readonly index: number
  readonly createdAt = performance.now()
  readonly launch: Launch
  instance: Instance
  readySince: number | undefined
  terminating = false
  readonly #trial: Trial
  readonly #spec: PodSpec

  constructor(trial: Trial, workload: Workload, index: number, machine: Machine) {
    this.#trial = trial
    this.#spec = workload.spec.template.spec
    this.index = index
    const name = `${workload.metadata.name}-${index}`
    const root = mountVolumes(trial, workload, name)
    const fields = new Map([['status.podIP', machine.address]])
    if (workload.kind === 'StatefulSet') fields.set("metadata.labels['apps.kubernetes.io/pod-index']", String(index))
    const [container] = this.#spec.containers
    const env = container.env.map(({ name, valueFrom, value = fields.get(valueFrom!.fieldRef.fieldPath) }) => {
      ok(typeof value === 'string', `${name} has no text`)
      return [name, value.startsWith('/') ? join(root, value) : value]
    })
    const { runAsUser: uid, runAsGroup: gid, fsGroup = gid } = this.#spec.securityContext
    const user = { uid, gid, groups: [fsGroup] }
    this.launch = { name, machine, command: installed(container.command), env: Object.fromEntries(env), user }
    this.instance = this.#start()
  }

  get ready(): boolean {
    return this.readySince !== undefined && !this.terminating
  }

  /** The container is killed and starts again in the same pod, at the same address. */
  async crash(): Promise<void> {
    this.readySince = undefined
    await this.instance.kill()
    this.instance = this.#start()
  }

  /** Requests keep arriving during the preStop hook, which counts against the grace period. */
  async terminate(): Promise<void> {
    const { terminationGracePeriodSeconds = 30, containers } = this.#spec
    const { preStop, stopSignal = 'SIGTERM' } = containers[0].lifecycle ?? {}
    const hookSeconds = preStop?.sleep.seconds ?? 0
    this.terminating = true
    // Few pods of a trial live long enough for the probe's threshold, so a wrong path would go unnoticed.
    await this.#ask(this.instance, containers[0].livenessProbe)
    await pause(hookSeconds * 1000)
    await this.instance.stop(stopSignal, (terminationGracePeriodSeconds - hookSeconds) * 1000)
    await this.launch.machine.unplug()
  }

  #start(): Instance {
    const instance = this.#trial.start(this.launch)
    const [{ readinessProbe, livenessProbe }] = this.#spec.containers
    const setReady = (ready: boolean) => {
      this.readySince = ready ? (this.readySince ?? performance.now()) : undefined
      instance.inService = ready
    }
    const demandAlive = (alive: boolean) => ok(alive, `the liveness probe of ${this.launch.name} failed`)
    this.#trial.background(this.#probe(instance, readinessProbe, setReady))
    this.#trial.background(this.#probe(instance, livenessProbe, demandAlive))
    return instance
  }

  async #probe(instance: Instance, probe: Probe, report: (passed: boolean) => void): Promise<void> {
    const { periodSeconds = 10, failureThreshold = 3 } = probe
    for (let failures = 0; this.#trial.running.has(instance); await pause(periodSeconds * 1000)) {
      const [{ status }] = await Promise.allSettled([this.#ask(instance, probe)])
      if (instance.ending) return
      failures = status === 'fulfilled' ? 0 : failures + 1
      if (failures === 0 || failures >= failureThreshold) report(failures === 0)
    }
  }

  #ask(instance: Instance, { httpGet: { path, port }, timeoutSeconds = 1 }: Probe): Promise<unknown> {
    const named = this.#spec.containers[0].ports.find(({ name }) => name === port)
    return instance.ask('GET', path, timeoutSeconds * 1000, named?.containerPort ?? Number(port))
  }
}
