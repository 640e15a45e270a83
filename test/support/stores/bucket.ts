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
  /** Answers each PUT. `write` performs it. */
  readonly onPut?: (write: () => Reply) => Reply
}

export function refusal(status: number, code: string, headers: OutgoingHttpHeaders = {}): Reply {
  return { status, headers, body: `<Error><Code>${code}</Code><Message>refused</Message></Error>` }
}

const SKEW_MS_MAX = 900_000

function signedAt({ headers }: IncomingMessage): number {
  return Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
}

/** Points the AWS variables of this process at the new server, until it is disposed. */
export async function startBucket(behaviour: Behaviour, now = () => performance.now()): Promise<Disposable> {
  const { limit, hasWeakTags, matches = (ifMatch, tag) => ifMatch === `"${tag}"`, onPut = write => write() } = behaviour
  const objects = new Map<string, { readonly body: Buffer; readonly tag: string }>()
  const writtenAt = new Map<string, number>()
  let tags = 0
  let requests = 0

  function answer({ method, url, headers }: IncomingMessage, body: Buffer): Reply {
    if (requests++ === 0 && behaviour.first !== undefined) return behaviour.first
    const key = url!.split('?')[0]!
    const object = objects.get(key)
    if (method === 'GET' || method === 'HEAD') {
      if (object === undefined) return refusal(404, 'NoSuchKey')
      return { status: 200, headers: { etag: `${hasWeakTags ? 'W/' : ''}"${object.tag}"` }, body: object.body }
    }
    if (limit !== undefined && writtenAt.has(key) && now() < writtenAt.get(key)! + 1000) return limit
    writtenAt.set(key, now())
    if (method === 'DELETE') {
      objects.delete(key)
      return { status: 204 }
    }
    const ifMatch = headers['if-match']
    if (object === undefined && ifMatch !== undefined) return refusal(404, 'NoSuchKey')
    if (object !== undefined && (ifMatch === undefined || !matches(ifMatch, object.tag)))
      return refusal(412, 'PreconditionFailed')
    objects.set(key, { body, tag: `${++tags}` })
    return { status: 200, headers: { etag: `"${tags}"` } }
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
    [Symbol.dispose]() {
      for (const name of Object.keys(env)) delete process.env[name]
      Object.assign(process.env, before)
      server.close().closeAllConnections()
    },
  }
}
