/** Prepares the volumes of a pod as the kubelet does: owned by root, and opened to the group `fsGroup`. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { hasUsers } from '../site.ts'
import type { ApiObject, PodObject, Secret } from './objects.ts'

/** Pods know it as `/var/run/…`. The test has its own `/run`. */
const ACCOUNT_FOLDER = '/run/secrets/kubernetes.io/serviceaccount'

/** The claims and secrets of a namespace, by name. */
export interface VolumeSources {
  readonly claims: ReadonlyMap<string, ApiObject>
  readonly secrets: ReadonlyMap<string, Secret>
}

export function canMount({ spec }: PodObject, { claims, secrets }: VolumeSources): boolean {
  return spec.volumes.every(({ secret, persistentVolumeClaim }) => {
    const source = secret ? secrets.get(secret.secretName) : claims.get(persistentVolumeClaim!.claimName)
    const hasKeys = secret?.items?.every(({ key }) => secrets.get(secret.secretName)?.data?.[key]) ?? true
    return source !== undefined && source.metadata.deletionTimestamp === undefined && hasKeys
  })
}

export class Volumes {
  /** Stands for the pod's `/`. */
  readonly root: string
  readonly #directory: string
  readonly #spec: PodObject['spec']
  readonly #sources: VolumeSources

  constructor(directory: string, { metadata, spec }: PodObject, sources: VolumeSources) {
    this.root = join(directory, 'pods', metadata.uid)
    this.#directory = directory
    this.#spec = spec
    this.#sources = sources
    for (const { path, persistentVolumeClaim } of this.#mounts())
      if (persistentVolumeClaim) this.#mountClaim(path, sources.claims.get(persistentVolumeClaim.claimName)!)
    this.updateSecrets()
  }

  /** The prefix of a command that finds these files where a pod has those of its service account. */
  mountAccount(files: Readonly<Record<'token' | 'namespace' | 'ca.crt', string>>): string[] {
    const folder = join(this.root, 'account')
    for (const each of [folder, ACCOUNT_FOLDER]) mkdirSync(each, { recursive: true })
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
    return ['sh', '-c', `mount --bind "$0" ${ACCOUNT_FOLDER} && exec "$@"`, folder]
  }

  /** The files of a secret are links by way of `..data`, and that link changes in one step. */
  updateSecrets(): void {
    for (const { path, secret } of this.#mounts()) {
      if (secret === undefined) continue
      const { metadata, data = {} } = this.#sources.secrets.get(secret.secretName)!
      const version = `..${metadata.resourceVersion}`
      if (existsSync(join(path, version))) continue
      mkdirSync(join(path, version), { recursive: true })
      for (const [key, value] of Object.entries(data))
        writeFileSync(join(path, version, key), value, { encoding: 'base64', mode: secret.defaultMode })
      this.#share(join(path, version), 0o440)
      symlinkSync(version, join(path, '..data_tmp'))
      renameSync(join(path, '..data_tmp'), join(path, '..data'))
      for (const key of Object.keys(data))
        if (!existsSync(join(path, key))) symlinkSync(join('..data', key), join(path, key))
    }
  }

  /** A claim that is made again has another uid, and so an empty volume. */
  #mountClaim(path: string, { metadata }: ApiObject): void {
    const { fsGroup, fsGroupChangePolicy } = this.#spec.securityContext
    const volume = join(this.#directory, 'volumes', `${metadata.name}-${metadata.uid}`)
    mkdirSync(join(volume, 'lost+found'), { recursive: true })
    if (fsGroupChangePolicy !== 'OnRootMismatch' || statSync(volume).gid !== fsGroup) this.#share(volume, 0o660)
    mkdirSync(dirname(path), { recursive: true })
    symlinkSync(volume, path)
  }

  #mounts() {
    const { containers, volumes } = this.#spec
    return containers[0].volumeMounts.map(({ name, mountPath }) => ({
      path: join(this.root, mountPath),
      ...volumes.find(each => each.name === name)!,
    }))
  }

  #share(directory: string, bits: number): void {
    const { fsGroup } = this.#spec.securityContext
    if (fsGroup === undefined || !hasUsers) return
    for (const name of ['', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })]) {
      const path = join(directory, name)
      const stat = statSync(path)
      chownSync(path, stat.uid, fsGroup)
      chmodSync(path, stat.mode | bits | (stat.isDirectory() ? 0o2110 : 0))
    }
  }
}
