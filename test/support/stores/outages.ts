/** Each kind of store behind its real adapter, with an outage that a test begins and ends. Each fails in another way. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { openKubernetesStore } from '../../../lib/store/kubernetes/kubernetes-store.ts'
import type { Store } from '../../../lib/store/store.ts'
import { makeAuthority } from '../certificates.ts'
import { later } from '../peers/admin-site.ts'
import { testFolder } from '../temporary-folders.ts'
import { refusal, startBucket } from './bucket.ts'

export interface FailingStore {
  /** A URL, unless only a pod could open that. */
  readonly store: string | Store
  setDown(isDown: boolean): void | Promise<void>
}

/** `cleanUp` of admin-site.ts closes them. */
export const failingStores: Readonly<Record<string, () => Promise<FailingStore>>> = {
  'a folder that cannot be read': unreadableFolder,
  'a bucket that refuses writes': refusingBucket,
  'an API server of Kubernetes that hangs': hangingApiServer,
}

/** The superuser ignores the modes of a folder. So the store's path leads to a file during the outage. */
async function unreadableFolder(): Promise<FailingStore> {
  const folder = testFolder()
  const [path, up, down] = [join(folder, 'store'), join(folder, 'up'), join(folder, 'down')]
  mkdirSync(up)
  writeFileSync(down, '')
  const setDown = (isDown: boolean): void => {
    const link = join(folder, randomUUID())
    symlinkSync(isDown ? down : up, link)
    renameSync(link, path)
  }
  setDown(false)
  return { store: pathToFileURL(path).href, setDown }
}

async function refusingBucket(): Promise<FailingStore> {
  let isDown = false
  const bucket = await startBucket({ onPut: write => (isDown ? refusal(403, 'AccessDenied') : write()) })
  later(() => bucket[Symbol.dispose]())
  const setDown = (down: boolean): void => {
    isDown = down
  }
  return { store: 's3://bucket/shop', setDown }
}

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string }
}

async function hangingApiServer(): Promise<FailingStore> {
  const objects = new Map<string, ConfigMap>()
  let versions = 0
  let held: (() => void)[] | undefined

  function answer({ method, url }: IncomingMessage, body: string): readonly [number, object] {
    const refuse = (status: number, reason: string) => [status, { reason, details: { kind: 'configmaps' } }] as const
    const sent: ConfigMap | undefined = body === '' ? undefined : JSON.parse(body)
    const name = sent?.metadata.name ?? url!.split('?')[0]!.split('/').at(-1)!
    const present = objects.get(name)
    if (method === 'POST' && present !== undefined) return refuse(409, 'AlreadyExists')
    if (method !== 'POST' && present === undefined) return refuse(404, 'NotFound')
    if (method === 'DELETE') objects.delete(name)
    if (sent === undefined) return [200, present!]
    if (sent.metadata.resourceVersion !== present?.metadata.resourceVersion) return refuse(409, 'Conflict')
    objects.set(name, { ...sent, metadata: { ...sent.metadata, resourceVersion: `${++versions}` } })
    return [200, objects.get(name)!]
  }

  const authority = makeAuthority()
  const server = createServer(authority.issue({ names: ['ip:127.0.0.1'] }), async (request, response) => {
    const body = await text(request).catch(() => undefined)
    if (body === undefined) return
    if (held !== undefined) await new Promise<void>(resolve => held!.push(resolve))
    const [status, object] = answer(request, body)
    response.writeHead(status).end(JSON.stringify(object))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  later(() => server.close().closeAllConnections())
  const account = testFolder()
  for (const [name, content] of Object.entries({ 'ca.crt': authority.cert, namespace: 'shop', token: 'test' }))
    writeFileSync(join(account, name), content)
  const { address, port } = server.address() as AddressInfo
  const env = { KUBERNETES_SERVICE_HOST: address, KUBERNETES_SERVICE_PORT: `${port}` }
  // The server has no pods.
  const store = { ...openKubernetesStore('shop', env, account), processes: undefined }
  later(() => store.close?.())
  const setDown = (isDown: boolean): void => {
    for (const release of held ?? []) release()
    held = isDown ? [] : undefined
  }
  return { store, setDown }
}
