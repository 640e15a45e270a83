/**
 * Routes the requests of the admin page. It matches only the end of a path, so the page works under any prefix.
 *
 * - `…/` is the page and `…/-/NAME` one of its files. They hold no data and need no token.
 * - `…/-/api/NAME` needs the token. GET reads a view, or with `live` a stream of it. POST changes a znode.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { ZooKeeperError } from '../../model/errors.js'
import type { Clock } from '../../platform/clock.js'
import { isRead } from '../http-adapter.js'
import { Guard, type GuardOptions } from './guard.js'
import { Refusal, send, sendFailure } from './http-answers.js'
import { LiveStreams } from './live-streams.js'
import { PageFiles } from './page-files.js'
import type { Source } from './source.js'
import { hexOf } from './views/tree-reads.js'
import { badParameter, pathIn, Views, wholeNumberIn } from './views/views.js'

export class AdminService {
  readonly #source: Source
  readonly #guard: Guard
  readonly #views: Views
  readonly #streams: LiveStreams
  readonly #files = new PageFiles()

  constructor(source: Source, options: GuardOptions, clock: Clock) {
    this.#source = source
    this.#guard = new Guard(options)
    this.#views = new Views(source, options.readOnly === true, clock)
    this.#streams = new LiveStreams(clock)
  }

  /** @param body the request's body, if a framework has read it. */
  async handle(request: IncomingMessage, response: ServerResponse, body?: unknown): Promise<void> {
    try {
      this.#guard.checkAddress(request)
      // express strips the mount prefix from `url`.
      const { originalUrl: url = request.url ?? '/' } = request as { readonly originalUrl?: string }
      const [path = ''] = url.split('?', 1)
      const [, api, name] = /\/-\/(api\/)?([\w.-]+)$/.exec(path) ?? []
      if (api === undefined) return await this.#sendFile(request, response, path, name)
      this.#guard.checkToken(request)
      const query = new URLSearchParams(url.slice(path.length))
      if (request.method === 'POST') {
        this.#guard.checkChange(request)
        const changed = await changeZnode(this.#source, name!, query, request, body)
        this.#streams.refresh()
        return send(response, 200, 'application/json', JSON.stringify(changed))
      }
      if (request.method !== 'GET') throw new Refusal(405, 'BAD_METHOD', 'Only GET and POST are answered here.')
      if (name === 'live') return this.#streams.open(response, this.#views.live(query))
      send(response, 200, 'application/json', JSON.stringify(await this.#views.reader(name!, query)()))
    } catch (error) {
      sendFailure(response, error)
    }
  }

  /** Updates the streams at once, because the ensemble has changed. */
  refresh(): void {
    this.#views.forget()
    this.#streams.refresh()
  }

  /** Later requests still get the views that need no session. A later stream ends after its first events. */
  async close(): Promise<void> {
    this.#streams.close()
    await this.#source.close()
  }

  async #sendFile(request: IncomingMessage, response: ServerResponse, path: string, name?: string): Promise<void> {
    if (!isRead(request)) throw new Refusal(405, 'BAD_METHOD', 'Only GET is answered here.')
    if (name !== undefined) return send(response, 200, ...(await this.#files.get(name)))
    if (path.endsWith('/')) return send(response, 200, ...(await this.#files.page()))
    // The page refers to its files by relative URLs, which need the trailing slash.
    const last = path.slice(path.lastIndexOf('/') + 1)
    send(response, 307, 'text/plain', '', { location: `./${last.replace(/[^\w.~%@+-]/g, '_')}/` })
  }
}

/** A value of 4 MiB in base64. The peer's own limit is usually lower. */
const BODY_BYTES_MAX = Math.ceil((4 * 1024 * 1024) / 3) * 4

/**
 * The changes that the admin page makes: `set`, `create` and `delete` of one znode.
 *
 * - `set` and `delete` name the `version` and `mzxid` that the operator has seen, and fail with BAD_VERSION otherwise.
 *   The zxid distinguishes a znode from a recreated one with the same path and version.
 * - The body is the value in base64 as `text/plain`, which every framework passes on.
 */
async function changeZnode(
  source: Source,
  change: string,
  query: URLSearchParams,
  request: IncomingMessage,
  body: unknown,
): Promise<{ readonly path: string }> {
  if (!['set', 'create', 'delete'].includes(change)) throw new Refusal(404, 'NOT_FOUND', 'There is no such change.')
  const path = pathIn(query)
  const value = bytesOf(typeof body === 'string' ? body : await bodyOf(request))
  if (change === 'create') return { path: await (await source.client()).create(path, value) }

  const [version, mzxid] = [wholeNumberIn(query, 'version'), query.get('mzxid')]
  if (version === undefined || version === -1 || mzxid === null)
    throw badParameter('A change must give the version and the mzxid that it replaces.')
  const zk = await source.client()
  const stat = await zk.exists(path, { fresh: true })
  if (stat !== undefined && hexOf(stat.mzxid) !== mzxid)
    throw new ZooKeeperError('BAD_VERSION', `another client has changed ${path}`, { path })
  if (change === 'set') await zk.set(path, value, { version })
  else await zk.delete(path, { version })
  return { path }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const tooLarge = new Refusal(413, 'TOO_LARGE', 'The admin page writes values of at most 4 MiB.')
  if (Number(request.headers['content-length']) > BODY_BYTES_MAX) throw tooLarge
  // Treating a consumed body as an empty value would erase the znode's data.
  if (request.readableDidRead) throw badParameter('A middleware has consumed the body. Send it as text/plain.')
  let text = ''
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    text += chunk
    if (text.length > BODY_BYTES_MAX) throw tooLarge
  }
  return text
}

function bytesOf(base64: string): Uint8Array {
  const bytes = Buffer.from(base64, 'base64')
  if (bytes.toString('base64') !== base64) throw badParameter('The body must be the value in base64.')
  return bytes
}
