/** What Kubernetes does to the two example workloads. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import type { Trial } from '../trial.js'
import { Cluster } from './cluster.js'
import type { Pod } from './pod.js'

export async function statefulset(trial: Trial): Promise<void> {
  const cluster = new Cluster(trial, 'statefulset.yaml')
  const ids = () => new Map([...trial.statuses].map(([{ launch }, { id }]) => [launch.name, id]))
  await trial.step('first start', {}, () => cluster.converge())
  const first = ids()
  await routine(trial, cluster)
  await trial.step('all pods return with other addresses', { outage: true }, () => {
    for (const pod of cluster.pods) cluster.delete(pod)
    return cluster.converge()
  })
  deepEqual(ids(), first, 'a volume has changed its id')
  await trial.step('scale to 5, on the old volumes', {}, () => cluster.scale(5))
}

export async function deployment(trial: Trial): Promise<void> {
  const cluster = new Cluster(trial, 'deployment.yaml')
  await trial.step('first start', {}, () => cluster.converge())
  await routine(trial, cluster)
  await trial.step("the leader's node loses its power", { outage: true }, async () => {
    await cluster.lose(leaderOf(trial, cluster))
    await cluster.converge()
  })
}

async function routine(trial: Trial, cluster: Cluster): Promise<void> {
  await trial.step('rolling update', {}, () => cluster.rollOut())
  await trial.step('scale to 6', {}, () => cluster.scale(6))
  await trial.step('scale to 3', {}, async () => {
    await cluster.scale(3)
    const [{ instance }] = [...cluster.pods] as [Pod]
    await instance.ask('GET', '/orders') // a fresh read brings its list up to date
    equal((await instance.status()).members.length, 3, 'pods have stopped without a graceful leave')
  })
  await trial.step('eviction of the leader; a second is refused', {}, () => {
    ok(cluster.evict(leaderOf(trial, cluster)), 'the budget allows no eviction')
    ok(!cluster.evict([...cluster.pods].find(pod => pod.ready)!), 'the budget allows two evictions at once')
    return cluster.converge()
  })
  await trial.step("the leader's container crashes", {}, async () => {
    await leaderOf(trial, cluster).crash()
    await cluster.converge()
  })
}

function leaderOf(trial: Trial, cluster: Cluster): Pod {
  return [...cluster.pods].find(pod => pod.instance === trial.leader)!
}
