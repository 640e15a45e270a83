/** Prepares the volumes of a pod as the kubelet does: owned by root, and opened to the group `fsGroup`. */
import { ok } from 'node:assert/strict'
import { chmodSync, chownSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { hasUsers } from '../site.js'
import type { Trial } from '../trial.js'
import type { Workload } from './manifests.js'

/** Returns the directory that stands for the pod's `/`. A pod of the same name finds its claims again. */
export function mountVolumes(trial: Trial, { spec }: Workload, pod: string): string {
  const { containers, volumes, securityContext } = spec.template.spec
  const { fsGroup, fsGroupChangePolicy } = securityContext
  const root = join(trial.directory, pod)
  for (const { name, mountPath } of containers[0].volumeMounts) {
    const directory = join(root, mountPath)
    const secret = volumes.find(each => each.name === name)?.secret
    if (secret === undefined) {
      ok(
        spec.volumeClaimTemplates?.some(({ metadata }) => metadata.name === name),
        `there is no volume ${name}`,
      )
      mkdirSync(join(directory, 'lost+found'), { recursive: true })
      const isDone = fsGroupChangePolicy === 'OnRootMismatch' && statSync(directory).gid === fsGroup
      if (!isDone) share(directory, fsGroup, 0o660)
    } else {
      const file = join(directory, 'secret')
      rmSync(file, { force: true })
      trial.writeSecret(file)
      chmodSync(file, secret.defaultMode ?? 0o644)
      share(directory, fsGroup, 0o440)
    }
  }
  return root
}

function share(directory: string, group: number | undefined, bits: number): void {
  if (group === undefined || !hasUsers) return
  for (const name of ['', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })]) {
    const path = join(directory, name)
    const stat = statSync(path)
    chownSync(path, stat.uid, group)
    chmodSync(path, stat.mode | bits | (stat.isDirectory() ? 0o2110 : 0))
  }
}
