/**
 * Names a process by its pod and the run of its container. container-runs.ts judges the kubelet's status.
 * An id is `POD/UID/CONTAINERS/SECOND/HEX`. HEX has 8 random digits. With one container, 8 more follow for each of the
 * termination log's name, `began` and `seen`.
 */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { type Clock, systemClock } from '../../platform/clock.ts'
import { pause } from '../../platform/waits.ts'
import type { ProcessRegistry, ProcessState } from '../store.ts'
import type { ApiServer } from './api-server.ts'
import { type ContainerStatus, finishedIn, runningSince, stateIn } from './container-runs.ts'

const ID = /^([a-z\d][a-z\d.-]*)\/([\w-]+)\/([a-z\d,-]+)\/(\d+)\/([\da-f]+)$/
const LONG_HEX = /^.{8}(.{8})(.{8})(.{8})$/
const UNKNOWN_RUN = '00000000'
/** The kubelet looks at its containers each second. It reports nothing during a postStart hook. */
const STATUS_WAIT_MS = 2000
const STATUS_POLL_MS = 400

type StatusList = `${'container' | 'initContainer' | 'ephemeralContainer'}Statuses`
type Containers = readonly { readonly name: string; readonly restartPolicy?: string }[]

interface Pod {
  readonly metadata: { readonly uid: string }
  readonly spec: Partial<Record<'containers' | 'initContainers' | 'ephemeralContainers', Containers>> & {
    readonly nodeName?: string
  }
  readonly status?: { readonly phase?: string } & Partial<Record<StatusList, (ContainerStatus & { name: string })[]>>
}

export interface OwnContainer {
  readonly pod: string
  readonly uid?: string | undefined
  /** The name of the container, if its mounts show it. */
  readonly name?: string | undefined
  /** The name of its termination log, which the kubelet draws anew for each run. */
  readonly run?: string | undefined
}

/** The token names the pod, whatever the host name is. The path of the termination log names the container. */
export function ownContainer(token: string, { HOSTNAME }: NodeJS.ProcessEnv, mounts = readMounts()): OwnContainer {
  const { name: pod = HOSTNAME || hostname(), uid } = podIn(token) ?? {}
  const [, name, file = ''] = /\/containers\/([a-z\d-]+)\/(\w+) \/dev\/termination-log /.exec(mounts) ?? []
  return { pod, uid, name, run: /^[\da-f]{8}$/.test(file) ? file : undefined }
}

export class PodProcesses implements ProcessRegistry {
  readonly #api: ApiServer
  readonly #own: OwnContainer
  readonly #clock: Clock
  readonly #uptimeSeconds: () => number
  /** A pod never moves to another node. */
  #ownPod: { readonly uid: string; readonly node: string | undefined } | undefined

  constructor(api: ApiServer, own: OwnContainer, clock = systemClock(), uptimeSeconds = () => process.uptime()) {
    this.#api = api
    this.#own = own
    this.#clock = clock
    this.#uptimeSeconds = uptimeSeconds
  }

  async register(signal: AbortSignal): Promise<string> {
    const clock = this.#clock
    const pod = await this.#readOwn(signal)
    this.#ownPod = { uid: pod.metadata.uid, node: pod.spec.nodeName }
    const containers = candidatesIn(pod, this.#own.name)
    const statuses = containers.map(container => statusOf(pod, container))
    const began = Math.floor(clock.wall() / 1000 - this.#uptimeSeconds())
    // Times of a status are whole seconds. The run before may have finished in the second in which this process began.
    const earlyMs = (began + 1) * 1000 - clock.wall()
    if (earlyMs > 0) await pause(clock, earlyMs, signal)
    const second = Math.max(began + 1, Math.floor(clock.wall() / 1000), ...statuses.map(each => finishedIn(each) + 1))
    const hex = [randomBytes(4).toString('hex')]
    if (statuses.length === 1) hex.push(this.#own.run ?? UNKNOWN_RUN, hexOf(began), hexOf(runningSince(statuses[0]!)))
    return [this.#own.pod, pod.metadata.uid, containers.join(), second, hex.join('')].join('/')
  }

  async stateOf(id: string, signal: AbortSignal): Promise<ProcessState> {
    const [, name, uid, containers = '', second, hex = ''] = ID.exec(id) ?? []
    const pod = name === undefined ? undefined : await this.#read(name, uid, signal)
    if (pod === undefined) return 'missing'
    const [, run = UNKNOWN_RUN, began, seen] = LONG_HEX.exec(hex) ?? []
    // This process is in another run of that container. That proof needs no clock, and does not lag.
    const own = this.#own
    if (uid === own.uid && containers === own.name && run !== UNKNOWN_RUN && run !== (own.run ?? run)) return 'ended'
    const times = { second: Number(second), ...(seen && { began: Number(`0x${began}`), seen: Number(`0x${seen}`) }) }
    const states = containers.split(',').map(each => stateIn(statusOf(pod, each), pod.status?.phase, times))
    return (['running', 'missing'] as const).find(state => states.includes(state)) ?? 'ended'
  }

  async nodeOf(id: string, signal: AbortSignal): Promise<string | undefined> {
    const [, name, uid] = ID.exec(id) ?? []
    if (name === undefined) return undefined
    return uid === this.#ownPod?.uid ? this.#ownPod?.node : (await this.#read(name, uid, signal))?.spec.nodeName
  }

  /** Waits briefly for a status that shows this container as running. */
  async #readOwn(signal: AbortSignal): Promise<Pod> {
    const { pod: name, uid } = this.#own
    const deadline = this.#clock.now() + STATUS_WAIT_MS
    for (;;) {
      const pod = await this.#read(name, uid, signal)
      if (pod === undefined) throw new Error(`the API server does not know the pod ${name}, in which this process runs`)
      const lags = candidatesIn(pod, this.#own.name).every(each => runningSince(statusOf(pod, each)) === 0)
      if (!lags || this.#clock.now() + STATUS_POLL_MS > deadline) return pod
      await pause(this.#clock, STATUS_POLL_MS, signal)
    }
  }

  /** Undefined also if another pod has taken the name. */
  async #read(name: string, uid: string | undefined, signal: AbortSignal): Promise<Pod | undefined> {
    const answer = await this.#api.send<Pod>('GET', `pods/${name}`, { expected: ['NotFound'], signal })
    if (answer.refusal !== undefined) return undefined
    return uid === undefined || uid === answer.object.metadata.uid ? answer.object : undefined
  }
}

/** The containers in which this process may run. All of them must end. */
function candidatesIn({ spec }: Pod, own: string | undefined): string[] {
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec
  if ([...containers, ...initContainers, ...ephemeralContainers].some(({ name }) => name === own)) return [own!]
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')
  return [...containers, ...sidecars].map(({ name }) => name)
}

function statusOf({ status = {} }: Pod, container: string): ContainerStatus {
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = status
  const all = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses]
  return all.find(({ name }) => name === container) ?? {}
}

function hexOf(second: number): string {
  return (second >>> 0).toString(16).padStart(8, '0')
}

function podIn(token: string): { readonly name?: string; readonly uid?: string } | undefined {
  try {
    return JSON.parse(Buffer.from(token.split('.')[1]!, 'base64url').toString())['kubernetes.io'].pod
  } catch {
    return undefined // the token is not bound to a pod
  }
}

function readMounts(): string {
  try {
    return readFileSync('/proc/self/mountinfo', 'utf8')
  } catch {
    return '' // Windows
  }
}
