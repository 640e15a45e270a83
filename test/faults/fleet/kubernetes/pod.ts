/**
 * The container of one pod, as a process in a network namespace: started, probed, restarted and stopped.
 * The trial fails at a failed startup or liveness probe, an exceeded grace period, or an exit that no test has caused.
 */
import { ok } from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { vivarium } from '../commands.ts'
import { installed } from '../example.ts'
import type { Instance, Launch } from '../instance.ts'
import type { Machine } from '../site.ts'
import type { Trial } from '../trial.ts'
import type { Container, PodObject, Probe, Variable } from './objects.ts'
import type { Volumes } from './volumes.ts'

/** Its application fails at the worst moment: the peer has joined, and the pod is not ready yet. */
export const BROKEN_IMAGE = 'registry.example/shop:broken'
const BREAK = ['--import', 'data:text/javascript,process.send = () => process.exit(1)']
/** The first wait before a restart, which then doubles. A kubelet begins with 10 s by default. */
const BACK_OFF_MS = 1000

/** What a test changes in the way that each container is run. */
export type Runtime = (launch: Launch, image: string) => Launch

interface Placement {
  readonly machine: Machine
  readonly volumes: Volumes
  readonly runtime: Runtime
  /** Called when the status has changed. */
  changed(): void
}

/** One run of the container, with the fields of Kubernetes' `ContainerStateTerminated`. */
interface Run {
  readonly startedAt: string
  finishedAt?: string
  exitCode?: number
}

export class Pod {
  readonly name: string
  readonly machine: Machine
  readonly volumes: Volumes
  instance: Instance
  ready = false
  hasBeenReady = false
  restarts = 0
  terminating = false
  /** Its node is down or cut off from the API server, so the kubelet neither stops it nor reports its end. */
  isOutOfReach = false
  #backOffEnds: Promise<unknown> | undefined
  readonly #runs: Run[] = []
  readonly #runtime: Runtime
  readonly #trial: Trial
  readonly #object: PodObject
  readonly #container: Container
  readonly #changed: () => void

  constructor(trial: Trial, object: PodObject, { machine, volumes, runtime, changed }: Placement) {
    this.#runtime = runtime
    this.name = object.metadata.name
    this.machine = machine
    this.volumes = volumes
    this.#trial = trial
    this.#object = object
    this.#container = object.spec.containers[0]
    this.#changed = changed
    this.instance = this.#start()
  }

  /** `state` and `lastState` of the container's status. */
  get states(): object {
    const [last, before] = this.#runs.toReversed() as [Run, Run?]
    const lastState = before === undefined ? {} : { terminated: before }
    if (last.finishedAt === undefined) return { state: { running: last }, lastState }
    // The kubelet reports a back-off only from the second crash on.
    if (this.terminating || before === undefined) return { state: { terminated: last }, lastState }
    return { state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated: last } }
  }

  /** Runs the command in the container, as `kubectl exec POD -- npx vivarium` does. Resolves with its output. */
  vivarium(words: readonly string[], variables: Readonly<Record<string, string>> = {}): Promise<Buffer> {
    const launch = this.#launch([])
    return vivarium({ ...launch, env: { ...launch.env, ...variables } }, words)
  }

  /** The preStop hook counts against the grace period. */
  async terminate(): Promise<void> {
    const hookSeconds = this.#container.lifecycle?.preStop.sleep.seconds ?? 0
    this.terminating = true
    if (!this.instance.ending) {
      await pause(hookSeconds * 1000)
      // Few pods of a trial live long enough for the probe's threshold, so a wrong path would go unnoticed.
      await this.#trial.eventually(() => this.#ask(this.instance, this.#container.livenessProbe))
      await this.instance.stop('SIGTERM', (this.#object.spec.terminationGracePeriodSeconds - hookSeconds) * 1000)
    }
    await this.powerOff()
  }

  /** The container ends, and waits in its back-off until `ends` resolves or the pod is deleted. */
  async crashLoop(ends: Promise<unknown> = new Promise(() => undefined)): Promise<void> {
    this.#backOffEnds = ends
    await this.instance.kill()
  }

  /** No connection closes. */
  async powerOff(): Promise<void> {
    this.terminating = true
    this.isOutOfReach = true
    await this.machine.unplug()
    await this.instance.kill()
  }

  #start(): Instance {
    const { image, command } = this.#container
    const isBroken = image === BROKEN_IMAGE
    const launch = this.#launch(installed(command).toSpliced(1, 0, ...(isBroken ? BREAK : [])))
    const run: Run = { startedAt: new Date().toISOString() }
    const instance = this.#trial.start(this.#runtime(launch, image))
    this.#runs.push(run)
    instance.ending = isBroken
    this.#trial.background(this.#runProbes(instance))
    this.#trial.background(instance.ended.then(({ code }) => this.#restart(run, code ?? 137)))
    return instance
  }

  async #restart(ended: Run, exitCode: number): Promise<void> {
    if (!this.isOutOfReach) Object.assign(ended, { finishedAt: new Date().toISOString(), exitCode })
    this.ready = false
    this.#changed()
    await Promise.all([pause(BACK_OFF_MS * 2 ** this.restarts), this.#backOffEnds])
    if (this.terminating) return
    this.instance = this.#start()
    this.restarts++
    this.#changed()
  }

  #setReady(ready: boolean): void {
    if (ready === this.ready) return
    this.ready = ready
    this.hasBeenReady ||= ready
    this.#changed()
  }

  #launch(command: readonly string[]): Launch {
    const { runAsUser: uid, runAsGroup: gid, fsGroup = gid } = this.#object.spec.securityContext
    const env = Object.fromEntries(this.#container.env.map(variable => [variable.name, this.#valueOf(variable)]))
    return { name: this.name, machine: this.machine, command, env, user: { uid, gid, groups: [fsGroup] } }
  }

  #valueOf({ name: variable, value = '', valueFrom }: Variable): string {
    const isFile = value.startsWith('/') && variable !== 'VIVARIUM_HISTORY_PATHS'
    if (valueFrom === undefined) return isFile ? join(this.volumes.root, value) : value
    const { name, namespace, labels = {} } = this.#object.metadata
    const fields = new Map([
      ['metadata.name', name],
      ['spec.nodeName', namespace], // the name of the kubelet's one node
      ['status.podIP', this.machine.address],
      ...Object.entries(labels).map(([key, label]) => [`metadata.labels['${key}']`, label] as const),
    ])
    const found = fields.get(valueFrom.fieldRef.fieldPath)
    ok(found !== undefined, `${name} has no ${valueFrom.fieldRef.fieldPath}`)
    return found
  }

  /** As in a kubelet, the other probes begin only when the startup probe has passed. */
  async #runProbes(instance: Instance): Promise<void> {
    const { startupProbe, readinessProbe, livenessProbe } = this.#container
    const demand = (kind: string) => (passed: boolean) => ok(passed, `the ${kind} probe of ${this.name} failed`)
    if (startupProbe !== undefined) await this.#probe(instance, startupProbe, demand('startup'), true)
    await Promise.all([
      this.#probe(instance, readinessProbe, ready => this.#setReady(ready)),
      this.#probe(instance, livenessProbe, demand('liveness')),
    ])
  }

  async #probe(instance: Instance, probe: Probe, report: (passed: boolean) => void, once = false): Promise<void> {
    for (let failures = 0; ; await pause(probe.periodSeconds * 1000)) {
      const [{ status }] = await Promise.allSettled([this.#ask(instance, probe)])
      if (instance.ending || (once && status === 'fulfilled')) return
      failures = status === 'fulfilled' ? 0 : failures + 1
      if (failures === 0 || failures >= probe.failureThreshold) report(failures === 0)
    }
  }

  #ask(instance: Instance, { httpGet: { path, port }, timeoutSeconds }: Probe): Promise<unknown> {
    const named = this.#container.ports.find(({ name }) => name === port)
    return instance.ask('GET', path, timeoutSeconds * 1000, named?.containerPort ?? Number(port))
  }
}
