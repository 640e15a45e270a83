/**
 * Loses the data of both followers, and recovers as docs/operating/backup.md says.
 * The leader has every acknowledged write.
 */
import { ok } from 'node:assert/strict'
import { join } from 'node:path'
import type { Cluster } from './cluster.ts'
import type { Pod } from './pod.ts'

type Loss = (cluster: Cluster, lost: readonly Pod[]) => Promise<void>

const TOKEN = /VIVARIUM_RECOVER=(0x[\w-]+)/

export const deleteTwoVolumes: Loss = async (cluster, lost) => {
  await cluster.kubectl(`delete --wait=false ${lost.map(({ name }) => `pvc/data-${name} pod/${name}`).join(' ')}`)
  await cluster.gone(lost)
}

export const crashTwo: Loss = async (_, lost) => {
  await Promise.all(lost.map(pod => pod.instance.kill()))
}

export const recoverByCommand = (loss: Loss) => async (cluster: Cluster) => {
  const { survivor, token } = await loseMajority(cluster, loss)
  const secretFile = join(survivor.volumes.root, '/etc/shop/secret')
  const words = ['recover', '--peer', `tcp://${survivor.name}:2888`, '--ensemble', 'shop', '--secret-file', secretFile]
  ok(String(await survivor.vivarium(words)).includes(token), 'the command shows another token than the log')
  await survivor.vivarium([...words, '--consent', token])
  await cluster.rolledOut()
}

/** The variable stays, and so reaches every pod. */
export const recoverByVariable = (loss: Loss) => async (cluster: Cluster) => {
  const { token } = await loseMajority(cluster, loss)
  const { pods } = cluster.kubelet
  await cluster.kubectl(`set env ${cluster.workload} VIVARIUM_RECOVER=${token}`)
  await cluster.replaced(pods)
}

/** Resolves when the survivor has logged the way out, and is the only pod that is ready. */
async function loseMajority(cluster: Cluster, loss: Loss): Promise<{ survivor: Pod; token: string }> {
  const { trial, kubelet, leader: survivor } = cluster
  const { lines } = survivor.instance
  const earlier = lines.length
  await loss(
    cluster,
    kubelet.pods.filter(pod => pod !== survivor),
  )
  return trial.eventually(async () => {
    await survivor.instance.ask('GET', '/readyz')
    const token = TOKEN.exec(lines.slice(earlier).findLast(line => TOKEN.test(line)) ?? '')?.[1]
    ok(token !== undefined, `${survivor.name} does not say how to recover`)
    ok(kubelet.pods.length === 3, 'a pod is missing')
    ok(
      kubelet.pods.every(pod => pod.ready === (pod === survivor)),
      'the survivor is not the one ready pod',
    )
    return { survivor, token }
  })
}
