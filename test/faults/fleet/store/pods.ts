/** The manifest of the manual, driven by Kubernetes' own controllers. Its pods have only the rights of its Role. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openKubernetesStore } from '../../../../lib/store/kubernetes/kubernetes-store.ts'
import type { Store } from '../../../../lib/store/store.ts'
import { exampleFile } from '../example.ts'
import type { Instance } from '../instance.ts'
import { Cluster } from '../kubernetes/cluster.ts'
import { API_PORT, CERTIFICATE, type ControlPlane } from '../kubernetes/control-plane.ts'
import type { Pod } from '../kubernetes/pod.ts'
import type { Trial } from '../trial.ts'
import { GATEWAY, Gateway } from './gateway.ts'
import { MEMBER, type Platform, type Undo, type Variables } from './platform.ts'

/** The commands of docs/operating/production.md. No pod starts before its secret is there. */
export async function onKubernetes(trial: Trial, api: ControlPlane, namespace: string): Promise<Platform> {
  const cluster = new Cluster(trial, api, 'deployment', namespace)
  const gateway = new Gateway(API_PORT)
  await gateway.open()
  const service = { KUBERNETES_SERVICE_HOST: GATEWAY, KUBERNETES_SERVICE_PORT: String(gateway.port) }
  cluster.kubelet.runtime = launch => ({ ...launch, command: MEMBER, env: { ...launch.env, ...service }, ipc: true })
  await cluster.open()
  await cluster.kubectl('apply -f', exampleFile('kubernetes.yaml'))
  await cluster.scale(0)
  await cluster.kubectl('create secret generic shop', `--from-literal=secret=${trial.secret}`)
  return new Pods(cluster, gateway, ownAccess(join(trial.directory, 'account'), api, namespace))
}

function ownAccess(folder: string, { token }: ControlPlane, namespace: string): Store {
  mkdirSync(folder, { mode: 0o700 })
  copyFileSync(CERTIFICATE, join(folder, 'ca.crt'))
  for (const [name, content] of Object.entries({ token, namespace })) writeFileSync(join(folder, name), content)
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(API_PORT) }
  return openKubernetesStore('shop', env, folder)
}

class Pods implements Platform {
  readonly store: Store
  readonly faults: Platform['faults']
  readonly #cluster: Cluster
  #variables: Variables = {}

  constructor(cluster: Cluster, gateway: Gateway, store: Store) {
    const bindTo = (name: string) => {
      const subjects = [{ kind: 'ServiceAccount', name }]
      return cluster.kubectl('patch rolebinding shop -p', JSON.stringify({ subjects }))
    }
    this.store = store
    this.faults = {
      slow: async () => gateway.fail('slow'),
      down: async () => gateway.fail('down'),
      refuses: () => bindTo('other').then(() => () => bindTo('shop')),
    }
    this.#cluster = cluster
  }

  async configure(variables: Variables): Promise<void> {
    const unset = Object.keys(this.#variables).map(name => [name, name === 'VIVARIUM_STORE' ? 'kubernetes://shop' : ''])
    const words = Object.entries({ ...Object.fromEntries(unset), ...variables }).map(([name, value]) =>
      value === '' ? `${name}-` : `${name}=${value}`,
    )
    this.#variables = variables
    if ('VIVARIUM_JOIN' in variables) await this.#cluster.kubectl('apply -f', exampleFile('services.yaml'))
    if (words.length > 0) await this.#cluster.kubectl('set env deployment/shop', ...words)
  }

  scale(count: number): Promise<void> {
    return this.#cluster.scale(count)
  }

  async rollOut(variables?: Variables): Promise<void> {
    const { pods } = this.#cluster.kubelet
    await (variables ? this.configure(variables) : this.#cluster.kubectl('rollout restart deployment/shop'))
    await this.#cluster.replaced(pods)
  }

  async crash(instances: readonly Instance[]): Promise<Undo> {
    let restart: () => void
    const restarted = new Promise<void>(resolve => {
      restart = resolve
    })
    await Promise.all(instances.map(each => this.#podOf(each).crashLoop(restarted)))
    return () => {
      restart()
      return this.#cluster.rolledOut()
    }
  }

  async deleteByForce(instance: Instance): Promise<Undo> {
    const pod = this.#podOf(instance)
    pod.isOutOfReach = true
    await this.#cluster.kubectl(`delete pod ${pod.name} --force --grace-period=0`)
    return async () => {
      await pod.powerOff()
      await this.#cluster.kubelet.remove(pod)
      await this.#cluster.rolledOut()
    }
  }

  #podOf(instance: Instance): Pod {
    return this.#cluster.kubelet.pods.find(pod => pod.instance === instance)!
  }
}
