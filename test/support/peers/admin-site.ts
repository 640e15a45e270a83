/** Peers in this process with an admin page on loopback, and requests to it. */
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type RequestListener, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Peer, type PeerOptions } from '../../../lib/index.ts'
import type { Answers } from '../../../lib/monitoring/admin/page/answers.ts'
import { type AdminOptions, adminHandler } from '../../../lib/monitoring/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { eventually } from '../until.ts'
import { loggerWith } from './loggers.ts'

export const TOKEN = 'the-token-of-these-tests'
const WAIT_MS = 20_000

/** What the page gets from the route with this name. */
export type View<Name extends keyof Answers> = Answers[Name]

type Cleanup = () => unknown
const cleanups: Cleanup[] = []

export function later(cleanup: Cleanup): void {
  cleanups.push(cleanup)
}

/** For `after` or `afterEach`. Closes everything that was opened, newest first. */
export async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
}

/** @param listed client ports, which the member list names too. */
export async function openPeers(
  size: number,
  options: Partial<PeerOptions> = {},
  listed: readonly number[] = [],
): Promise<Peer[]> {
  const ids = Array.from({ length: size }, (_, index) => index + 1)
  const entryOf = (id: number) => ({
    address: `memory://${id}`,
    ...(listed.length > 0 && { clientAddress: `127.0.0.1:${listed[id - 1]}` }),
  })
  const portOf = (id: number) => listed.length > 0 && { clientPort: { port: listed[id - 1]! } }
  const members = Object.fromEntries(ids.map(id => [id, entryOf(id)]))
  const network = memoryNetwork()
  const linked = (id: number) => (size === 1 ? {} : { members, transport: memory({ network, name: `${id}` }) })
  const peers = await Promise.all(
    ids.map(id =>
      Peer.open({ id, dataDir: ':memory:', logger: loggerWith(), ...linked(id), ...portOf(id), ...options }),
    ),
  )
  later(() => Promise.all(peers.map(peer => peer.close())))
  await Promise.all(peers.map(peer => peer.serving()))
  return peers
}

export const serversOf = (peers: readonly Peer[]) => peers.map(peer => `127.0.0.1:${peer.clientPort!.port}`).join()

/** Resolves with the origin. */
export async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  later(() => new Promise(resolve => server.close(resolve).closeAllConnections()))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export async function serve(peer: Peer, options: AdminOptions = {}): Promise<Site> {
  const admin = adminHandler(peer, { token: TOKEN, ...options })
  later(() => admin.close())
  return new Site(`${await listen(admin)}/`)
}

export interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

type Parameters = Record<string, string>
type Headers = Record<string, string | undefined>

export class Site {
  readonly url: string
  readonly #token: string

  constructor(url: string, token = TOKEN) {
    this.url = url
    this.#token = token
  }

  /** Has the token and the page's origin, unless `given` says otherwise. */
  async ask(path: string, given: Headers = {}, body?: string): Promise<Answer> {
    const all = { authorization: `Bearer ${this.#token}`, origin: new URL(this.url).origin, ...given }
    const headers = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined))
    const method = body === undefined ? 'GET' : 'POST'
    const { pathname, port } = new URL(this.url)
    const asking = request({ host: '127.0.0.1', port, path: pathname + path, method, headers, agent: false })
    if (body !== undefined) asking.setHeader('content-type', 'text/plain')
    const [response] = await once(asking.end(body), 'response')
    return {
      status: response.statusCode,
      headers: response.headers,
      text: `${Buffer.concat(await response.toArray())}`,
    }
  }

  /** Rejects with the text of a failure. */
  async view<Name extends keyof Answers>(name: Name, parameters: Parameters = {}): Promise<Answers[Name]> {
    const { status, text } = await this.ask(`-/api/${name}?${new URLSearchParams(parameters)}`)
    if (status !== 200) throw new Error(`${status} ${text}`)
    return JSON.parse(text)
  }

  /** Resolves with the first view that matches. */
  viewWhere<Name extends keyof Answers>(name: Name, fits: (view: Answers[Name]) => boolean, parameters = {}) {
    return eventually(async () => {
      const view = await this.view(name, parameters)
      if (!fits(view)) throw new Error(JSON.stringify(view))
      return view
    }, WAIT_MS)
  }

  change(
    name: string,
    parameters: Parameters,
    value: string | Uint8Array = '',
    headers: Headers = {},
  ): Promise<Answer> {
    return this.ask(`-/api/${name}?${new URLSearchParams(parameters)}`, headers, Buffer.from(value).toString('base64'))
  }
}

/** Such as `409 BAD_VERSION`. */
export function outcomeOf({ status, text }: Answer): string {
  return status === 200 ? '200' : `${status} ${JSON.parse(text).code}`
}
