/** A cluster with real kubelets (cluster.sh), the Deployment `shop` in it, and what a trial can do to both. */
import { equal, ok } from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, openSync, readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { eventually } from '../../../support/until.ts'
import { insideNamespaces } from '../../network/namespaces.ts'
import { cache, folders, kubernetesMissing } from '../kubernetes/control-plane.ts'
import { run } from '../site.ts'

export const NODES = ['node1', 'node2']
/** Longer than the kubelet's back-off after a few crashes, on a busy machine. */
export const LIMIT_MS = 240_000
/** Where `.ci/install kubelets` puts containerd, crun and the network plugins. */
const RUNTIME = join(cache, 'containers')
const SCRIPT = join(import.meta.dirname, 'cluster.sh')

export interface Pod {
  readonly name: string
  readonly node: string | undefined
  readonly address: string | undefined
  readonly isReady: boolean
}

interface PodObject {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string }
  readonly spec: { readonly nodeName?: string }
  readonly status: { readonly podIP?: string; readonly containerStatuses?: readonly { readonly ready: boolean }[] }
}

/** Undefined if the cluster can run here. */
export function kubeletsMissing(): string | undefined {
  if (process.getuid?.() !== 0) return 'a kubelet needs root'
  const hasRuntime = existsSync(join(RUNTIME, 'usr/bin/containerd'))
  return kubernetesMissing() ?? (hasRuntime ? undefined : 'containerd is not installed; run .ci/install kubelets')
}

export class Cluster {
  /** As of the last `look`. */
  pods: readonly Pod[] = []
  readonly #options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }
  readonly #log: number
  readonly #nodes = new Map<string, ChildProcess>()

  /** @param home has the images, and gets all files of the cluster */
  constructor(home: string) {
    ok(insideNamespaces(), 'a cluster runs only in namespaces of its own')
    const PATH = [join(RUNTIME, 'usr/bin'), ...folders].join(delimiter)
    // No variable of the caller can name another cluster or a proxy.
    const env = { PATH, RUNTIME, HOME: home, KUBECONFIG: join(home, 'kubeconfig'), VIVARIUM_TEST_NAMESPACES: '1' }
    this.#options = { cwd: home, env }
    this.#log = openSync(join(home, 'cluster.log'), 'a')
  }

  /** Ends with the commands of docs/operating/production.md. */
  async start(): Promise<void> {
    await run(SCRIPT, ['control'], this.#options)
    await this.boot()
    await this.kubectl(`create secret generic shop --from-literal=secret=${randomBytes(32).toString('base64')}`)
    await this.kubectl('apply -f app/node_modules/vivarium/examples/deploy/kubernetes.yaml')
  }

  /** No word may have a space. */
  async kubectl(words: string): Promise<string> {
    return (await run('kubectl', words.split(' '), this.#options)).stdout
  }

  /** Runs commands in the operator's shell. Resolves with both outputs, and rejects if a command fails. */
  async shell(commands: string): Promise<string> {
    const { stdout, stderr } = await run('/bin/sh', ['-ec', commands], { ...this.#options, timeout: LIMIT_MS })
    return stdout + stderr
  }

  async look(): Promise<readonly Pod[]> {
    const { items }: { items: PodObject[] } = JSON.parse(
      await this.kubectl('get --raw /api/v1/namespaces/default/pods'),
    )
    this.pods = items.map(({ metadata, spec, status }) => ({
      name: metadata.name,
      node: spec.nodeName,
      address: status.podIP,
      isReady: metadata.deletionTimestamp === undefined && status.containerStatuses?.[0]?.ready === true,
    }))
    return this.pods
  }

  /** Resolves when there are so many pods, and all are ready. */
  async scale(replicas: number): Promise<void> {
    await this.kubectl(`scale deploy/shop --replicas=${replicas}`)
    const check = async () => {
      const pods = await this.look()
      ok(pods.length === replicas && pods.every(({ isReady }) => isReady), `the pods are ${JSON.stringify(pods)}`)
    }
    await eventually(check, LIMIT_MS, 2000)
  }

  /** Resolves when the former pods are gone. @param variable as for `kubectl set env` */
  async rollOut(variable?: string): Promise<void> {
    const replicas = this.pods.length
    await this.kubectl(variable === undefined ? 'rollout restart deploy/shop' : `set env deploy/shop ${variable}`)
    await this.kubectl(`rollout status deploy/shop --timeout=${LIMIT_MS}ms`)
    await this.scale(replicas)
  }

  /** This /proc shows only the processes of the cluster. */
  async signal(pods: readonly Pod[], signal: NodeJS.Signals): Promise<void> {
    const found: number[] = []
    for (const id of readdirSync('/proc').map(Number).filter(Boolean)) {
      const variables = (await readFile(`/proc/${id}/environ`, 'utf8').catch(() => '')).split('\0')
      if (pods.some(({ name }) => variables.includes(`HOSTNAME=${name}`))) found.push(id)
    }
    equal(found.length, pods.length, 'each pod must have one process')
    for (const id of found) process.kill(id, signal)
  }

  /** The links go first, so no connection is closed. */
  async powerOff(nodes: readonly string[]): Promise<void> {
    await Promise.all(nodes.map(node => run('ip', ['link', 'set', `link${node.at(-1)}`, 'down'])))
    const running = nodes.map(node => this.#nodes.get(node)!)
    for (const node of nodes) this.#nodes.delete(node)
    await Promise.all(running.map(child => child.kill('SIGKILL') && once(child, 'exit')))
  }

  /** Starts the nodes that are off. Resolves when the scheduler may use all. */
  async boot(): Promise<void> {
    for (const node of NODES.filter(each => !this.#nodes.has(each))) {
      const child = spawn(SCRIPT, ['boot', node.at(-1)!], { ...this.#options, stdio: ['ignore', this.#log, this.#log] })
      this.#nodes.set(node, child)
    }
    const check = async () => {
      const namesAndTaints = await this.kubectl('get nodes -o jsonpath={..metadata.name}{..taints[*].key}')
      equal(namesAndTaints, NODES.join(' '), `the nodes are not ready: ${namesAndTaints}`)
    }
    await eventually(check, LIMIT_MS, 2000)
  }
}
