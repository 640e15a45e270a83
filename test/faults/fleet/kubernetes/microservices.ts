/** The manifest of examples/microservices. Its pods have only the rights of its Roles. */
import { deepEqual } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Platform, type Service, Shop, services, steps } from '../../microservices/shop.ts'
import { HTTP_PORT } from '../instance.ts'
import { checkout } from '../site.ts'
import { GATEWAY, Gateway } from '../store/gateway.ts'
import type { Trial } from '../trial.ts'
import { Cluster } from './cluster.ts'
import { API_PORT, type ControlPlane } from './control-plane.ts'
import type { Pod } from './pod.ts'

const EXAMPLE = join(checkout, 'examples/microservices')
/** Pods share no temporary files. Otherwise a gateway would take itself for a script beside another service. */
const OWN_SHM = ['sh', '-c', 'mount -t tmpfs tmpfs /dev/shm && exec "$@"', 'sh']

/** The commands of docs/guide/microservices.md. The shop has a load and checks of its own, in place of the trial's. */
export async function operateMicroservices(trial: Trial, api: ControlPlane): Promise<void> {
  const [cluster, toApi] = [new Cluster(trial, api, 'deployment', 'microservices'), new Gateway(API_PORT)]
  await toApi.open()
  const apiServer = { KUBERNETES_SERVICE_HOST: GATEWAY, KUBERNETES_SERVICE_PORT: String(toApi.port) }
  cluster.kubelet.runtime = launch => ({
    ...launch,
    machine: { ...launch.machine, prefix: [...launch.machine.prefix, ...OWN_SHM] },
    command: launch.command.map(word => word.replace(/^\/app/, EXAMPLE)),
    env: { ...launch.env, ...apiServer, TMPDIR: '/dev/shm' },
  })
  await cluster.open()
  await cluster.kubectl('create secret generic shop', `--from-literal=secret=${trial.secret}`)
  await cluster.kubectl('apply -f', join(EXAMPLE, 'kubernetes.yaml'))
  const deployments = new Deployments(cluster, apiServer)
  for (const service of services) await deployments.available(service)
  const shop = new Shop(deployments)
  for (const [name, act] of steps) {
    console.log(`microservices: ${name}`)
    await act(shop, deployments)
  }
  console.log(`microservices: all ${shop.acknowledged.length} acknowledged orders are shipped`)
}

class Deployments implements Platform {
  readonly #cluster: Cluster
  readonly #apiServer: Readonly<Record<string, string>>
  #requests = 0

  constructor(cluster: Cluster, apiServer: Readonly<Record<string, string>>) {
    this.#cluster = cluster
    this.#apiServer = apiServer
  }

  async viaGateway<T>(send: (url: string) => Promise<T>): Promise<T> {
    const pods = this.#cluster.kubelet.pods.filter(pod => pod.instance.inService)
    return send(`http://${pods[this.#requests++ % pods.length]!.machine.address}:${HTTP_PORT}`)
  }

  output(): string {
    return readFileSync(this.#cluster.trial.logFile, 'utf8')
  }

  async rollOut(service: Service): Promise<void> {
    const former = this.#podsOf(service)
    await this.#cluster.kubectl(`rollout restart deployment/${service}`)
    await this.#cluster.gone(former)
    await this.available(service)
  }

  async scale(service: Service, count: number): Promise<void> {
    await this.#cluster.kubectl(`scale deployment/${service} --replicas=${count}`)
    await this.available(service)
  }

  async kill(service: Service): Promise<void> {
    await this.#podsOf(service)[0]!.instance.kill()
    await this.available(service)
  }

  vivarium(service: Service, ...words: string[]): Promise<string> {
    const failed = ({ stdout, stderr }: { stdout: Buffer; stderr: Buffer }) =>
      Promise.reject(new Error(`${stdout}${stderr}`))
    return this.#podsOf(service)[0]!.vivarium(words, this.#apiServer).then(String, failed)
  }

  async available(service: Service): Promise<void> {
    const count = Number(await this.#cluster.kubectl(`get deployment/${service} -o jsonpath={.spec.replicas}`))
    const serves = ({ ready, instance }: Pod) => ready && (service !== 'gateway' || instance.inService)
    await this.#cluster.trial.eventually(() => deepEqual(this.#podsOf(service).map(serves), Array(count).fill(true)))
  }

  #podsOf(service: Service): Pod[] {
    return this.#cluster.kubelet.pods.filter(pod => pod.name.startsWith(`${service}-`))
  }
}
