/** An S3 server on loopback that behaves as the providers in docs/reference/systems.md are said to. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'

export interface Reply {
  readonly status: number
  readonly headers?: OutgoingHttpHeaders
  readonly body?: string | Buffer
}

export interface Behaviour {
  /** The answer to a second write of a key within a second. A write that fails its condition counts too. */
  readonly limit?: Reply
  /** Whether a write with this `If-Match` replaces the object. By default it must be the ETag in quotes. */
  readonly matches?: (ifMatch: string, tag: string) => boolean
  readonly hasWeakTags?: boolean
  /** The answer to the first request. */
  readonly first?: Reply
  /** How far its clock is ahead of this machine's. It refuses a request whose time is off by over 15 minutes. */
  readonly aheadMs?: () => number
  /** Each answer is late by this time. */
  readonly delayMs?: number
  /** It ignores `If-Match` on a missing object, as MinIO does. */
  readonly ignoresMissing?: boolean
  /** `pretended`: it names versions, keeps none, and takes the delete of one for that of the object. It may change. */
  versioning?: 'enabled' | 'suspended' | 'pretended' | undefined
  /** The answer to a request that it does not perform. It may change. */
  refuses?: ((request: IncomingMessage) => Reply | undefined) | undefined
  /** Answers each PUT. `write` performs it. */
  readonly onPut?: (write: () => Reply) => Reply
}

interface Version {
  readonly id: string
  readonly tag: string
  readonly body: Buffer | undefined
}

export function withoutVersionDeletes({ method, url }: IncomingMessage): Reply | undefined {
  return method === 'DELETE' && url!.includes('versionId=') ? refusal(403, 'AccessDenied') : undefined
}

export function refusal(status: number, code: string, headers: OutgoingHttpHeaders = {}): Reply {
  return { status, headers, body: `<Error><Code>${code}</Code><Message>refused</Message></Error>` }
}

const SKEW_MS_MAX = 900_000

function signedAt({ headers }: IncomingMessage): number {
  return Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
}

export interface Bucket extends Disposable {
  /** Of each key, oldest first. A delete marker has no body. */
  readonly objects: ReadonlyMap<string, readonly Version[]>
  /** The method of each request. */
  readonly methods: string[]
  connections(): number
}

/** Points the AWS variables of this process at the new server, until it is disposed. */
export async function startBucket(behaviour: Behaviour, now = () => performance.now()): Promise<Bucket> {
  const { limit, hasWeakTags, matches = (ifMatch, tag) => ifMatch === `"${tag}"`, onPut = write => write() } = behaviour
  const objects = new Map<string, readonly Version[]>()
  const writtenAt = new Map<string, number>()
  const methods: string[] = []
  let [tags, connections] = [0, 0]

  function add(key: string, body: Buffer | undefined): Version {
    const { versioning } = behaviour
    const tag = body ? `${++tags}` : `-${methods.length}`
    const added = { body, tag, id: versioning === 'enabled' || versioning === 'pretended' ? `v${tag}` : 'null' }
    const keeps = versioning === 'enabled' || versioning === 'suspended'
    const kept = keeps ? (objects.get(key) ?? []).filter(({ id }) => id !== added.id) : []
    set(key, keeps || body ? [...kept, added] : [])
    return added
  }

  const set = (key: string, all: readonly Version[]) => (all.length > 0 ? objects.set(key, all) : objects.delete(key))
  const named = ({ id }: Version) => (behaviour.versioning ? { 'x-amz-version-id': id } : {})

  function answer(request: IncomingMessage, body: Buffer): Reply {
    const { method, url, headers } = request
    if (methods.push(method!) === 1 && behaviour.first !== undefined) return behaviour.first
    const refused = behaviour.refuses?.(request)
    if (refused !== undefined) return refused
    const { pathname, searchParams } = new URL(url!, 'http://bucket')
    // The manual does not ask for that right.
    if (searchParams.has('versioning')) return refusal(403, 'AccessDenied')
    const key = pathname.slice(pathname.lastIndexOf('/') + 1)
    const versions = objects.get(key) ?? []
    const object = versions.at(-1)?.body && versions.at(-1)
    if (method === 'GET' || method === 'HEAD') {
      if (object === undefined) return refusal(404, 'NoSuchKey')
      const etag = `${hasWeakTags ? 'W/' : ''}"${object.tag}"`
      return {
        status: 200,
        headers: { etag, 'content-length': object.body!.length, ...named(object) },
        body: object.body!,
      }
    }
    if (limit !== undefined && writtenAt.has(key) && now() < writtenAt.get(key)! + 1000) return limit
    writtenAt.set(key, now())
    if (method === 'DELETE') {
      const versionId = searchParams.get('versionId')
      if (versionId === null || behaviour.versioning === 'pretended')
        return { status: 204, headers: named(add(key, undefined)) }
      const others = versions.filter(({ id }) => id !== versionId)
      set(key, others)
      return { status: 204 }
    }
    const ifMatch = headers['if-match']
    if (object === undefined && ifMatch !== undefined && !behaviour.ignoresMissing) return refusal(404, 'NoSuchKey')
    if (object !== undefined && (ifMatch === undefined || !matches(ifMatch, object.tag)))
      return refusal(412, 'PreconditionFailed')
    const added = add(key, body)
    return { status: 200, headers: { etag: `"${added.tag}"`, ...named(added) } }
  }

  const server = createServer(async (request, response) => {
    const sent = await buffer(request).catch(() => undefined)
    if (sent === undefined) return
    const time = Date.now() + (behaviour.aheadMs?.() ?? 0)
    const perform = () => (request.method === 'PUT' ? onPut(() => answer(request, sent)) : answer(request, sent))
    const reply = Math.abs(signedAt(request) - time) > SKEW_MS_MAX ? refusal(403, 'RequestTimeTooSkewed') : perform()
    if (behaviour.delayMs !== undefined) await pause(behaviour.delayMs)
    response.writeHead(reply.status, { date: new Date(time).toUTCString(), ...reply.headers }).end(reply.body)
  })
  server.on('connection', () => connections++)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const env = {
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  const before = { ...process.env }
  Object.assign(process.env, env)
  return {
    objects,
    methods,
    connections: () => connections,
    [Symbol.dispose]() {
      for (const name of Object.keys(env)) delete process.env[name]
      Object.assign(process.env, before)
      server.close().closeAllConnections()
    },
  }
}
