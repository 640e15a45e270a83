/**
 * A store in the ConfigMaps `vivarium.STORE.OBJECT` of one namespace. The version is the `resourceVersion`.
 * The data are encrypted already. With Secrets, the pod's Role would let it read every Secret of the namespace.
 */
import { checkName } from '../object-name.ts'
import type { Store } from '../store.ts'
import { ACCOUNT_FOLDER, ApiServer, findAccess } from './api-server.ts'
import { ownContainer, PodProcesses } from './pod-processes.ts'

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly labels?: object }
  readonly binaryData?: { readonly data?: string }
}

const METADATA_ONLY = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json'

/** Throws BAD_OPTIONS if it finds no cluster. */
export function openKubernetesStore(storeName: string, env = process.env, accountFolder = ACCOUNT_FOLDER): Store {
  const access = findAccess(env, accountFolder)
  const api = new ApiServer(access)
  const fullName = (name: string) => `vivarium.${storeName}.${checkName(name)}`
  const pathOf = (name: string) => `configmaps/${fullName(name)}`
  const get = async (name: string, signal: AbortSignal) => {
    const answer = await api.send<ConfigMap>('GET', pathOf(name), { expected: ['NotFound'], signal })
    return answer.refusal === undefined ? answer.object : undefined
  }
  /** The answer to the last PUT, without our data. A version has one content, so the next PUT needs no GET. */
  let replaced: ConfigMap | undefined
  return {
    maxBytes: 1024 * 1024,
    processes: access.token === undefined ? undefined : new PodProcesses(api, ownContainer(access.token, env)),

    async read(name, signal) {
      const found = await get(name, signal)
      if (found === undefined) return undefined
      const { binaryData, metadata } = found
      return { data: Buffer.from(binaryData?.data ?? '', 'base64'), version: metadata.resourceVersion }
    },

    async write(name, data, resourceVersion, signal) {
      // PUT replaces the whole object, so it repeats what other tools have added. The Role does not allow PATCH.
      const isKnown =
        replaced?.metadata.name === fullName(name) && replaced.metadata.resourceVersion === resourceVersion
      const old = resourceVersion === undefined ? undefined : isKnown ? replaced : await get(name, signal)
      const labels = { ...old?.metadata.labels, 'vivarium-store': storeName }
      const body = {
        ...old,
        metadata: { ...old?.metadata, name: fullName(name), resourceVersion, labels },
        binaryData: { ...old?.binaryData, data: Buffer.from(data).toString('base64') },
      }
      const answer = await (resourceVersion === undefined
        ? api.send<ConfigMap>('POST', 'configmaps', { body, expected: ['AlreadyExists'], signal })
        : api.send<ConfigMap>('PUT', pathOf(name), { body, expected: ['Conflict', 'NotFound'], signal }))
      if (answer.refusal !== undefined) return undefined
      const { object } = answer
      if (resourceVersion !== undefined) replaced = { ...object, binaryData: { ...object.binaryData, data: '' } }
      return object.metadata.resourceVersion
    },

    async delete(name, signal) {
      await api.send('DELETE', pathOf(name), { expected: ['NotFound'], signal })
    },

    async hasObject(name, signal) {
      // With version 0 the API server answers from its cache. Otherwise it would fetch the data from etcd.
      const path = `${pathOf(name)}?resourceVersion=0`
      return (
        (await api.send('GET', path, { accept: METADATA_ONLY, expected: ['NotFound'], signal })).refusal === undefined
      )
    },

    traits: { wasUnavailable: () => api.wasUnavailable },
    close: async () => api.close(),
  }
}
