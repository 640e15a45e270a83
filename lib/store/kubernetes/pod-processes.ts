/**
 * Proves the end of a process by the kubelet's report that its container has terminated.
 * - A status lags, so a new process may see the id of the container before its own. Its id therefore names a second in
 *   which it ran. The runs of one container never overlap, so a run that finished then or later proves its end.
 * - The kubelet and the process read the clock of the same node.
 * - The phase of a pod proves nothing: controllers also set it for a node that is only cut off.
 * An id is `POD/UID/CONTAINERS/SECOND/RANDOM`.
 */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { systemClock } from '../../platform/clock.js'
import { pause } from '../../platform/waits.js'
import type { ProcessRegistry, ProcessState } from '../store.js'
import type { ApiServer } from './api-server.js'

const ID = /^([a-z\d][a-z\d.-]*)\/([\w-]+)\/([a-z\d,-]+)\/(\d+)\/[\da-f]+$/

interface ContainerState {
  readonly terminated?: { readonly finishedAt?: string | null }
}

interface ContainerStatus {
  readonly name: string
  readonly state?: ContainerState
  readonly lastState?: ContainerState
}

type Containers = readonly { readonly name: string; readonly restartPolicy?: string }[]

interface Pod {
  readonly metadata: { readonly uid: string }
  readonly spec: Partial<Record<'containers' | 'initContainers' | 'ephemeralContainers', Containers>>
  readonly status?: Partial<
    Record<`${'container' | 'initContainer' | 'ephemeralContainer'}Statuses`, ContainerStatus[]>
  >
}

export interface OwnContainer {
  readonly pod: string
  readonly uid?: string | undefined
  /** The name of the container, if its mounts show it. */
  readonly name?: string | undefined
}

/** The token names the pod, whatever the host name is. The path of the termination log names the container. */
export function ownContainer(token: string, { HOSTNAME }: NodeJS.ProcessEnv, mounts = readMounts()): OwnContainer {
  const { name: pod = HOSTNAME || hostname(), uid } = podIn(token) ?? {}
  const [, name] = /\/containers\/([a-z\d-]+)\/\w+ \/dev\/termination-log /.exec(mounts) ?? []
  return { pod, uid, name }
}

export class PodProcesses implements ProcessRegistry {
  readonly #api: ApiServer
  readonly #own: OwnContainer

  constructor(api: ApiServer, own: OwnContainer) {
    this.#api = api
    this.#own = own
  }

  async register(signal: AbortSignal): Promise<string> {
    const clock = systemClock()
    const { pod: name, uid } = this.#own
    const pod = await this.#read(name, uid, signal)
    if (pod === undefined) throw new Error(`the API server does not know the pod ${name}, in which this process runs`)
    const containers = candidatesIn(pod, this.#own.name)
    // Times of a status are whole seconds. The run before may have finished in the second in which this process began.
    const afterStart = Math.floor(clock.wall() / 1000 - process.uptime()) + 1
    const second = Math.max(afterStart, ...containers.map(container => finishedAt(pod, container) + 1))
    const earlyMs = afterStart * 1000 - clock.wall()
    if (earlyMs > 0) await pause(clock, earlyMs, signal)
    return [name, pod.metadata.uid, containers.join(), second, randomBytes(4).toString('hex')].join('/')
  }

  async stateOf(id: string, signal: AbortSignal): Promise<ProcessState> {
    const [, name, uid, containers = '', second] = ID.exec(id) ?? []
    const pod = name === undefined ? undefined : await this.#read(name, uid, signal)
    if (pod === undefined) return 'missing'
    const unproven = containers.split(',').filter(container => finishedAt(pod, container) < Number(second))
    if (unproven.length === 0) return 'ended'
    return unproven.every(container => isLost(pod, container)) ? 'missing' : 'running'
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

function statusOf({ status = {} }: Pod, container: string): ContainerStatus | undefined {
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = status
  return [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses].find(
    ({ name }) => name === container,
  )
}

/** The second in which the last reported run finished, or 0. */
function finishedAt(pod: Pod, container: string): number {
  const { state, lastState } = statusOf(pod, container) ?? {}
  return Math.max(...[state, lastState].map(each => Date.parse(each?.terminated?.finishedAt ?? '') / 1000 || 0))
}

/** The kubelet reports a container that it cannot find as terminated, without a time. */
function isLost(pod: Pod, container: string): boolean {
  const terminated = statusOf(pod, container)?.state?.terminated
  return terminated !== undefined && !terminated.finishedAt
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
