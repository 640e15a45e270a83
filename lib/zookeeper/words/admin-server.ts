/**
 * ZooKeeper's AdminServer, for monitoring tools: `GET /commands/NAME` is answered by JSON.
 *
 * - Any client that can connect may send commands.
 * - An unknown command gets an error and has no effect.
 * - An idle connection is closed after `idleTimeoutMs`.
 * - After `close()` there is no listener, no connection and no timer.
 * ZooKeeper: JettyAdminServer.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { Listener } from '../../platform/transport/listener.ts'
import { addressOf, type ListeningAddress, listen, type Warn } from '../server/listening.ts'
import { type Command, commands } from './commands.ts'
import { answer, answerJson, type JsonObject } from './json-text.ts'
import { isTooLong, NOT_SERVING, type ServerView, TOO_LONG } from './server-view.ts'
import { SnapshotCommand, type SnapshotDependencies } from './snapshot-command.ts'

export interface AdminServerOptions extends ListeningAddress {
  /** The path of the commands: `/commands`. */
  readonly path: string
  readonly idleTimeoutMs: number
}

export interface AdminServerDependencies {
  readonly options: AdminServerOptions
  view(): ServerView
  /** Undefined if snapshots are not enabled. */
  readonly snapshots: SnapshotDependencies | undefined
  readonly warn: Warn
}

const CONNECTIONS_MAX = 100
/** ZooKeeper's names for the command that streams a snapshot, and for one that vivarium does not have. */
const SNAPSHOT = ['snapshot', 'snap']
const RESTORE = ['restore', 'rest']
const NO_RESTORE = 'A peer takes no state but that of its ensemble'
const byName: ReadonlyMap<string, Command> = new Map(commands.flatMap(each => each.names.map(name => [name, each])))

export class AdminServer {
  readonly #dependencies: AdminServerDependencies
  readonly #server: Server
  readonly #listener: Listener
  readonly #snapshots: SnapshotCommand | undefined

  constructor(dependencies: AdminServerDependencies) {
    this.#dependencies = dependencies
    this.#snapshots = dependencies.snapshots && new SnapshotCommand(dependencies.snapshots)
    const { idleTimeoutMs } = dependencies.options
    const timeouts = { headersTimeout: idleTimeoutMs, requestTimeout: idleTimeoutMs }
    // An import of node:http also loads its WebSocket client, which takes megabytes.
    const { createServer } = process.getBuiltinModule('node:http')
    this.#server = createServer(timeouts, (request, response) => void this.#handle(request, response))
    this.#server.setTimeout(idleTimeoutMs)
    this.#server.maxConnections = CONNECTIONS_MAX
    // Answers a client that has closed its half (`nc -N`). Node.js has this property, its types do not.
    Object.assign(this.#server, { httpAllowHalfOpen: true })
    this.#listener = new Listener(this.#server, { allowHalfOpen: true, noDelay: true })
  }

  /**
   * If the port cannot be opened, the peer serves without it, as in ZooKeeper (QuorumPeer). The log says why, and
   * `address` is undefined.
   */
  async open(): Promise<void> {
    const { options, warn } = this.#dependencies
    const { host, port } = options
    try {
      await listen(this.#listener, { name: 'adminServer', at: { host, port }, warn })
    } catch (error) {
      warn('the AdminServer cannot listen; the peer serves without it', { error: String(error) })
    }
  }

  /** The address with the actual port, also if the option was 0. */
  get address(): ListeningAddress | undefined {
    return addressOf(this.#listener)
  }

  /** Idempotent. Resolves when everything is closed. */
  async close(): Promise<void> {
    const closed = this.#listener.close()
    this.#server.closeAllConnections()
    await closed
    await this.#snapshots?.settled()
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { path } = this.#dependencies.options
    const [target = '', text] = (request.url ?? '').split('?')
    if (target !== path && !target.startsWith(`${path}/`)) return answer(response, 404)
    const name = target.slice(path.length + 1)
    if (RESTORE.includes(name)) return answerJson(response, 503, { command: 'restore', error: NO_RESTORE })
    if (request.method !== 'GET' && request.method !== 'HEAD') return answer(response, 405)
    if (name === '') return answer(response, 200, 'text/html', links(path))
    const query = new URLSearchParams(text)
    try {
      if (SNAPSHOT.includes(name)) await this.#snapshot(request, response, query)
      else answerJson(response, 200, await this.#answer(name, query))
    } catch (error) {
      // The client has disconnected, so there is nothing to answer or log.
      if (response.destroyed) return
      this.#dependencies.warn('a command of the AdminServer has failed', { command: name, error })
      if (response.headersSent) response.destroy()
      else answerJson(response, 500, { command: name, error: String(error) })
    }
  }

  async #snapshot(request: IncomingMessage, response: ServerResponse, query: URLSearchParams): Promise<void> {
    if (this.#snapshots === undefined)
      return answerJson(response, 503, { command: 'snapshot', error: 'Snapshots are not enabled' })
    if (this.#dependencies.view().report().mode === undefined)
      return answerJson(response, 200, { command: 'snapshot', error: NOT_SERVING })
    await this.#snapshots.answer(request, response, query)
  }

  async #answer(name: string, query: URLSearchParams): Promise<JsonObject> {
    const command = byName.get(name)
    if (command === undefined) return { command: name, error: `Unknown command: ${name}` }
    const view = this.#dependencies.view()
    const report = view.report()
    if (report.mode === undefined && command.always !== true) return { command: name, error: NOT_SERVING }
    if (command.names.some(each => isTooLong(each, view.lists))) return { command: command.names[0]!, error: TOO_LONG }
    const result = await command.answer(view, report, query)
    const { error = null } = result
    return { ...result, command: command.names[0]!, error }
  }
}

function links(path: string): string {
  const names = [...commands.map(({ names: [name] }) => name!), SNAPSHOT[0]!].sort()
  return names.map(name => `<a href="${path}/${name}">${name}</a>\n<br/>\n`).join('')
}
