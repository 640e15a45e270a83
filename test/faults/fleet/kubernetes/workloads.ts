/** What operators and failures do to the two example workloads. Each step begins and ends with three replicas. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { checkBackup, checkMetrics, checkStatus } from '../commands.ts'
import type { Expectation } from '../verdict.ts'
import { type Cluster, type Kind, randomSecret } from './cluster.ts'
import { crashTwo, deleteTwoVolumes, recoverByCommand, recoverByVariable } from './lost-majority.ts'
import { BROKEN_IMAGE } from './pod.ts'

export type Step = readonly [name: string, expected: Expectation, act: (cluster: Cluster) => Promise<unknown>]

const routine: Step[] = [
  ['metrics, status and backup in a pod', {}, useCommands],
  ['rollout restart', {}, restart],
  ['an update crash-loops and is undone', {}, undoBrokenUpdate],
  ['scale to 10 and to 3', {}, scaleUpAndDown],
  ['evictions against the budget', {}, evictAll],
  ["the leader's container crashes", {}, crashLeader],
  ['the secret is changed', {}, changeSecret],
]

export const steps: Readonly<Record<Kind, readonly Step[]>> = {
  statefulset: [
    ...routine,
    ['an update while one pod is down', { outage: true }, updateWithoutFirstPod],
    ['a drain without a quorum', { outage: true }, drainWithoutQuorum],
    ['scale to 0 and to 3', { outage: true }, cluster => keepingIds(cluster, () => scaleToZeroAndBack(cluster, 3))],
    ['scale to 5, to 0 and to 3', { outage: true }, cluster => scaleToZeroAndBack(cluster, 5)],
    ["the leader's volume is deleted", {}, deleteVolume],
    ['two volumes are lost; recovery by command', { outage: true }, recoverByCommand(deleteTwoVolumes)],
    ['two volumes are lost; recovery by variable', { outage: true }, recoverByVariable(deleteTwoVolumes)],
  ],
  deployment: [
    ...routine,
    ['an update while one pod is down', { outage: true }, updateAfterPowerCut],
    ['two containers crash; recovery by command', { outage: true }, recoverByCommand(crashTwo)],
    ['two containers crash; recovery by variable', { outage: true }, recoverByVariable(crashTwo)],
    ['scale to 0 and to 3', { outage: true, startsEmpty: true }, cluster => scaleToZeroAndBack(cluster, 3)],
    ['all pods are deleted at once', { outage: true, startsEmpty: true }, deleteAll],
    ['all containers crash at once', { outage: true, startsEmpty: true }, crashAll],
  ],
}

async function useCommands({ trial, kubelet }: Cluster): Promise<void> {
  const pod = kubelet.pods[0]!
  const everyPod = kubelet.pods.map(({ machine }) => machine.address).sort()
  const command = (words: readonly string[]) => pod.vivarium(words)
  for (const flags of [[], ['--server', 'shop-peers']]) {
    const servers = await checkStatus(command, flags)
    deepEqual(servers.map(server => /\d+(\.\d+){3}/.exec(server)?.[0]).sort(), everyPod)
  }
  await checkMetrics(trial)
  await checkBackup(trial, command)
  await rejects(pod.vivarium(['backup', '-'], { VIVARIUM_SASL_FILE: '' }), /SESSION_CLOSED_REQUIRE_SASL_AUTH/)
}

async function restart(cluster: Cluster): Promise<void> {
  const { pods } = cluster.kubelet
  await cluster.kubectl(`rollout restart ${cluster.workload}`)
  await cluster.replaced(pods)
}

async function undoBrokenUpdate(cluster: Cluster): Promise<void> {
  const { trial, kubelet, workload } = cluster
  await cluster.kubectl(`set image ${workload} shop=${BROKEN_IMAGE}`)
  await trial.eventually(() =>
    ok(
      kubelet.pods.some(({ restarts }) => restarts >= 2),
      'no pod crash-loops',
    ),
  )
  await cluster.kubectl(`rollout undo ${workload}`)
  await cluster.rolledOut()
}

async function scaleUpAndDown(cluster: Cluster): Promise<void> {
  await cluster.scale(10)
  await cluster.trial.settle()
  await cluster.scale(3)
  const { instance } = cluster.kubelet.pods[0]!
  await instance.ask('GET', '/orders') // a fresh read brings its list up to date
  equal((await instance.status()).members.length, 3, 'pods have stopped without a graceful leave')
}

/** Evicts each pod as soon as the budget allows it, the leader first. */
async function evictAll(cluster: Cluster): Promise<void> {
  const { trial, kubelet, leader } = cluster
  const pods = [leader, ...kubelet.pods.filter(pod => pod !== leader)]
  for (const [index, pod] of pods.entries()) {
    await trial.eventually(async () => ok(await cluster.evict(pod), `the budget allows no eviction of ${pod.name}`))
    const evicted = pods.slice(0, index + 1)
    const staying = kubelet.pods.filter(each => each.hasBeenReady && !evicted.includes(each))
    ok(staying.length >= 2, 'the budget allows two evictions at once')
  }
  await cluster.replaced(pods)
}

/** Two pods crash-loop. The third stays in the Service, and the budget protects only that one. */
async function drainWithoutQuorum(cluster: Cluster): Promise<void> {
  const { trial, kubelet, leader: survivor, workload } = cluster
  const others = kubelet.pods.filter(pod => pod !== survivor)
  await Promise.all(others.map(pod => pod.crashLoop()))
  await trial.eventually(async () => {
    const budget = await cluster.kubectl('get pdb shop -o jsonpath={.status.currentHealthy}')
    equal(budget, '1', `${workload} has other than one ready pod`)
    match(JSON.stringify(await survivor.instance.ask('GET', '/readyz')), /no-quorum/)
  })
  ok(survivor.instance.inService, 'the Service has lost its last pod')
  ok(!(await cluster.evict(survivor)), 'the budget allows the eviction of the last ready pod')
  for (const pod of others) ok(await cluster.evict(pod), `${pod.name} blocks a drain, although it is not ready`)
  await cluster.replaced(others)
}

async function crashLeader(cluster: Cluster): Promise<void> {
  await cluster.leader.instance.kill()
  await cluster.rolledOut()
}

async function changeSecret(cluster: Cluster): Promise<void> {
  const { trial, kubelet } = cluster
  const next = randomSecret()
  for (const secrets of [[next, cluster.secret], [next]]) {
    await cluster.kubectl('patch secret shop-peers -p', JSON.stringify({ stringData: { secret: secrets.join('\n') } }))
    await trial.eventually(() => {
      for (const { instance } of kubelet.pods) {
        const latest = instance.lines.findLast(line => line.includes('read the secret file'))
        match(latest ?? '', new RegExp(`secrets=${secrets.length}`))
      }
    })
  }
  // The successor has never had the old secret.
  const [pod] = kubelet.pods
  await cluster.kubectl(`delete pod ${pod!.name} --wait=false`)
  await cluster.replaced([pod!])
}

/** The controller does not wait for the pod that is down: it takes a second voter away. */
async function updateWithoutFirstPod(cluster: Cluster): Promise<void> {
  const { trial, kubelet, workload } = cluster
  const { pods } = kubelet
  kubelet.unschedulable.add('shop-0')
  await cluster.kubectl('delete pod shop-0')
  await cluster.kubectl(`rollout restart ${workload}`)
  await cluster.gone(pods)
  await trial.eventually(() => equal(kubelet.pods.filter(pod => pod.ready).length, 2))
  kubelet.unschedulable.clear()
  kubelet.sync()
  await cluster.rolledOut()
}

/** The leader's node loses its power. Its pod still counts as available when the update begins. */
async function updateAfterPowerCut(cluster: Cluster): Promise<void> {
  const { kubelet, leader, workload } = cluster
  const { pods } = kubelet
  await leader.powerOff()
  await cluster.kubectl(`rollout restart ${workload}`)
  await cluster.gone(pods.filter(pod => pod !== leader))
  await kubelet.remove(leader)
  await cluster.rolledOut()
}

async function scaleToZeroAndBack(cluster: Cluster, from: number): Promise<void> {
  await cluster.scale(from)
  if (from > 3) await restart(cluster)
  await cluster.scale(0)
  await cluster.scale(3)
}

async function keepingIds({ trial }: Cluster, act: () => Promise<void>): Promise<void> {
  const ids = () => new Map([...trial.statuses].map(([{ launch }, { id }]) => [launch.name, id]))
  const before = ids()
  await act()
  await trial.settle()
  deepEqual(ids(), before, 'a volume has changed its id')
}

async function deleteVolume(cluster: Cluster): Promise<void> {
  const { leader } = cluster
  await cluster.kubectl(`delete --wait=false pvc/data-${leader.name} pod/${leader.name}`)
  await cluster.replaced([leader])
}

/** New pods that have met the old ones may not know whether those have ended. Then they ask for the same step again. */
async function deleteAll(cluster: Cluster): Promise<void> {
  const { trial, kubelet } = cluster
  const { pods } = kubelet
  await cluster.kubectl('delete pod -l app=shop --wait=false')
  await cluster.gone(pods)
  const asksForRestart = await trial.eventually(() => {
    if (kubelet.pods.some(pod => pod.ready)) return false
    const latest = kubelet.pods.map(({ instance }) => instance.lines.at(-1))
    match(latest.join('\n'), /vivarium warn: waiting to join .*they may have ended, or be cut off/)
    return true
  })
  await (asksForRestart ? deleteAll(cluster) : cluster.rolledOut())
}

async function crashAll(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.kubelet.pods.map(pod => pod.instance.kill()))
  await cluster.rolledOut()
}
