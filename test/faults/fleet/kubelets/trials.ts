/** What happens to the manifest of the manual. The fleet must go on after each fault, also without a node (P17). */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { textOf } from '../../../docs/page-list.ts'
import { eventually } from '../../../support/until.ts'
import { type Cluster, LIMIT_MS, NODES, type Pod } from './cluster.ts'
import { ask, type Load } from './load.ts'
import { runTasks } from './tasks.ts'

export interface Trial {
  readonly replicas: number
  /** A rollout sets these variables, separated by spaces, before the trial. Another removes them afterwards. */
  readonly variable?: string
  /** The limit of a time without a write or a holder. */
  readonly pauseMsMax?: number
  fault(cluster: Cluster, load: Load): Promise<unknown>
}

/** Below the longest session timeout, for which a fleet without a proof would wait. */
const PROVEN_MS = 30_000

const rollOut = (cluster: Cluster) => cluster.rollOut()
const killAll = (cluster: Cluster) => cluster.signal(cluster.pods, 'SIGKILL')
const deleteAll = (cluster: Cluster) => cluster.kubectl('delete pod -l app=shop')
const nodeWithTwo = ({ pods }: Cluster) => pods.map(({ node }) => node!).sort()[1]!

/** New pods follow most crashes, because the kubelet delays each further restart of a container. */
export const trials: Readonly<Record<string, Trial>> = {
  rollout: { replicas: 2, fault: rollOut },
  tasks: { replicas: 2, fault: runTasks },
  'kill-holder': {
    replicas: 2,
    variable: 'VIVARIUM_SESSION_TIMEOUT=40000',
    pauseMsMax: 15_000,
    fault: freezeAndKillHolder,
  },
  'kill-all-after-rollout': {
    replicas: 2,
    pauseMsMax: PROVEN_MS,
    fault: cluster => rollOut(cluster).then(() => killAll(cluster)),
  },
  'force-delete': {
    replicas: 2,
    fault: (cluster, { holder }) => cluster.kubectl(`delete pod ${holder.name} --force --grace-period=0`),
  },
  'delete-all': { replicas: 2, fault: deleteAll },
  reinstall: { replicas: 2, fault: reinstall },
  'lose-node': { replicas: 2, fault: (cluster, { holder }) => cluster.powerOff([holder.node!]) },
  'reboot-all': { replicas: 2, fault: cluster => cluster.powerOff(NODES).then(() => cluster.boot()) },
  'rollout-of-three': { replicas: 3, fault: rollOut },
  'store-refuses': { replicas: 3, fault: refuseStore },
  'lose-node-with-two': { replicas: 3, fault: cluster => cluster.powerOff([nodeWithTwo(cluster)]) },
  recreate: { replicas: 3, fault: recreate },
  'kill-voters': {
    replicas: 3,
    fault: async cluster => cluster.signal(await votersOf(cluster), 'SIGKILL'),
  },
  'wait-for-node': {
    replicas: 3,
    variable: 'VIVARIUM_VOTERS=3',
    fault: cluster => loseMostVotes(cluster).then(() => cluster.boot()),
  },
  'delete-node': {
    replicas: 3,
    variable: 'VIVARIUM_VOTERS=3',
    fault: async cluster => cluster.kubectl(`delete node ${await loseMostVotes(cluster)}`),
  },
  'lose-node-with-lease': {
    replicas: 3,
    variable: 'VIVARIUM_VOTERS=3 VIVARIUM_STORE_LEASE_MS=20000',
    fault: cluster => cluster.powerOff([nodeWithTwo(cluster)]),
  },
  'throw-in-one': { replicas: 1, fault: cluster => cluster.signal(cluster.pods, 'SIGUSR2') },
  'rollout-of-one': { replicas: 1, fault: rollOut },
  'kill-one': { replicas: 1, pauseMsMax: PROVEN_MS, fault: killAll },
  'delete-one': { replicas: 1, fault: deleteAll },
  'delete-hung-one': { replicas: 1, fault: deleteHung },
}

async function votersOf({ pods }: Cluster): Promise<Pod[]> {
  const statuses = await Promise.all(pods.map(pod => ask<{ role: string }>(pod, 'GET', '/status')))
  return pods.filter((_, index) => ['leading', 'following'].includes(statuses[index]!.role))
}

/** Resolves when so many pods vote, and each node with a pod has one of them. */
export function haveVotes(cluster: Cluster, count: number): Promise<void> {
  const nodesOf = (pods: readonly Pod[]) => new Set(pods.map(({ node }) => node))
  const check = async () => {
    const voters = await votersOf(cluster)
    equal(voters.length, count, `${voters.length} pods vote, not ${count}`)
    deepEqual(nodesOf(voters), nodesOf(cluster.pods), 'P17: a node has no voter')
  }
  return eventually(check, LIMIT_MS, 500)
}

async function freezeAndKillHolder(cluster: Cluster, load: Load): Promise<void> {
  const { holder } = load
  await cluster.signal([holder], 'SIGSTOP')
  await pause(3000)
  equal(load.holder.name, holder.name, 'a frozen holder has lost its lock')
  await cluster.signal([holder], 'SIGKILL')
}

/** All pods stop before the first new one starts. */
async function recreate(cluster: Cluster): Promise<void> {
  const use = (type: string) =>
    cluster.kubectl(`patch deploy/shop -p ${JSON.stringify({ spec: { strategy: { type, rollingUpdate: null } } })}`)
  await use('Recreate')
  await cluster.rollOut()
  await use('RollingUpdate')
}

/** By the commands of the manual. `kubectl delete -f` alone takes the Role from pods that still take writes. */
function reinstall(cluster: Cluster): Promise<string> {
  const [, uninstall] = /```sh\n(kubectl delete [^`]+)```/.exec(textOf('docs/operating/production.md'))!
  return cluster.shell(`cd app/node_modules/vivarium/examples/deploy\n${uninstall}kubectl apply -f kubernetes.yaml`)
}

async function refuseStore(cluster: Cluster): Promise<void> {
  const bindTo = (name: string) =>
    cluster.kubectl(`patch rolebinding shop -p ${JSON.stringify({ subjects: [{ kind: 'ServiceAccount', name }] })}`)
  await bindTo('other')
  await haveVotes(cluster, 3)
  await bindTo('shop')
  await haveVotes(cluster, 2)
}

/** Resolves with the lost node, once the remaining pod has named it. */
async function loseMostVotes(cluster: Cluster): Promise<string> {
  const node = nodeWithTwo(cluster)
  const survivor = cluster.pods.find(pod => pod.node !== node)!
  await cluster.powerOff([node])
  const check = async () => {
    const health = JSON.stringify(await ask(survivor, 'GET', '/readyz'))
    match(health, new RegExp(`node ${node} has not reported`))
    match(health, /kubectl delete node/)
    doesNotMatch(health, /\bruns\b/)
  }
  await eventually(check, LIMIT_MS, 1000)
  return node
}

async function deleteHung(cluster: Cluster): Promise<void> {
  await cluster.signal(cluster.pods, 'SIGHUP')
  await cluster.kubectl('delete pod -l app=shop --grace-period=5')
}
