/**
 * Routes the requests of the admin page. It matches only the end of a path, so the page works under any prefix.
 *
 * - `…/` is the page and `…/-/NAME` one of its files. They hold no data and need no token.
 * - `…/-/api/NAME` needs the token. GET reads a view, or with `live` a stream of it. POST makes a change.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { cleanAuthor } from '../../model/author.ts'
import type { Clock } from '../../platform/clock.ts'
import { isRead } from '../http-adapter.ts'
import { Changes } from './changes.ts'
import { Guard, type GuardOptions } from './guard.ts'
import { Refusal, send, sendFailure } from './http-answers.ts'
import { LiveStreams } from './live-streams.ts'
import { PageFiles } from './page-files.ts'
import type { AdminOptions, Source } from './source.ts'
import { Views } from './views/views.ts'

export class AdminService {
  readonly #source: Source
  readonly #user: AdminOptions['user']
  readonly #guard: Guard
  readonly #views: Views
  readonly #streams: LiveStreams
  readonly #changes = new Changes()
  readonly #files = new PageFiles()

  constructor(source: Source, options: GuardOptions & Pick<AdminOptions, 'user'>, clock: Clock) {
    this.#source = source
    this.#user = options.user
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
        const user = this.#user?.(request) || request.socket.remoteAddress || 'a local user'
        const open = () => this.#source.clientOf(cleanAuthor(`${user} (admin page)`))
        const changed = await this.#changes.apply(open, name!, query, request, body)
        this.refresh()
        return send(response, 'code' in changed ? 409 : 200, 'application/json', JSON.stringify(changed))
      }
      if (request.method !== 'GET') throw new Refusal(405, 'BAD_METHOD', 'Only GET and POST are answered here.')
      if (name === 'live') return this.#streams.open(response, this.#views.live(query))
      send(response, 200, 'application/json', JSON.stringify(await this.#views.reader(name!, query)()))
    } catch (error) {
      sendFailure(response, error)
    }
  }

  /** Updates the streams at once, because the ensemble or the tree has changed. */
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
