/**
 * The port for ZooKeeper clients. It accepts connections, and closes those that exceed a time limit.
 *
 * - A connection over a limit is closed. Existing connections are unaffected, except one that `sessionlessMax` evicts.
 * - After `close()` there is no listener, no connection and no timer.
 */
import type { Socket } from 'node:net'
import type { Channel } from '../../client/channel/channel.ts'
import type { ServerFacts, ServerLists } from '../../host/status/server-facts.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { ProvedByConnection } from '../../platform/auth/auth-scheme.ts'
import type { ResolvedClientSasl } from '../../platform/auth/client-tls.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { answerWord } from '../words/four-letter-words.ts'
import type { ServerView } from '../words/server-view.ts'
import { AcceptedSocket, endOnError, type SocketDependencies } from './accepted-socket.ts'
import { type ClientPortLimits, WARNING_INTERVAL_MS } from './limits/client-port-limits.ts'
import { ConnectionLimiter } from './limits/connection-limiter.ts'
import { RequestThrottle } from './limits/request-throttle.ts'
import { SharedLimits } from './limits/shared-limits.ts'
import { ConnectionTokens } from './limits/token-bucket.ts'
import { type ListenerKind, type ListenerOptions, Listeners } from './listeners.ts'
import { type ListeningAddress, plainAddress, UNIX, type Warn } from './listening.ts'
import type { LoopClock } from './out-queue.ts'
import { SaslExchange } from './tls/sasl-exchange.ts'
import { TlsHandshakes } from './tls/tls-handshakes.ts'
import { TlsReloader } from './tls/tls-reloader.ts'
import { Traffic } from './traffic.ts'

export interface ClientPortOptions extends ClientPortLimits, ListenerOptions {
  readonly sasl: ResolvedClientSasl | undefined
  readonly ensembleNames?: readonly string[] | undefined
  /** The enabled four-letter words; '*' for all. */
  readonly fourLetterWords: readonly string[]
}

export interface ClientPortDependencies {
  readonly options: ClientPortOptions
  readonly clock: ClientClock & LoopClock & { wall(): number }
  /** The channel for a client that connects from this address. */
  channel(address: string, proved: ProvedByConnection): Channel
  /** The same as `report().mode`. A full report is too expensive for each connection. */
  mode(): ServerFacts['mode']
  report(): ServerFacts
  readonly lists: ServerLists
  forgetProposalSizes(): void
  /** A uniform random number in [0, 1). */
  random(): number
  /** Whether new sessions are local sessions. */
  readonly localSessions: boolean
  /** Called when a limit has closed a connection from this address. */
  readonly refused?: (limit: string, address: string) => void
  readonly warn: Warn
  /** Logs which certificate is in use. */
  readonly info?: Warn
}

const SWEEP_MS = 500
/** ZooKeeper's initial value. */
const TRACE_MASK = 306n

export class ClientPort {
  readonly #deps: ClientPortDependencies
  readonly #listeners: Listeners
  readonly #socketDeps: SocketDependencies
  readonly #certificates: TlsReloader | undefined
  readonly #shared: SharedLimits
  readonly #throttle: RequestThrottle
  readonly #tokens: ConnectionTokens
  readonly #traffic = new Traffic()
  readonly #trace = { mask: TRACE_MASK }
  readonly #sockets = new Set<AcceptedSocket>()
  readonly #warnings = new RateLimit<string>(WARNING_INTERVAL_MS)
  readonly #limiter: ConnectionLimiter
  #cancelSweep: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor(deps: ClientPortDependencies) {
    this.#deps = deps
    const { options, clock } = deps
    this.#shared = new SharedLimits(options)
    this.#throttle = new RequestThrottle(options, clock)
    this.#tokens = new ConnectionTokens(options, () => clock.now(), deps.random)
    this.#limiter = new ConnectionLimiter(options, () => clock.now(), deps.warn, deps.refused)
    this.#listeners = new Listeners(deps, (socket, kind) => this.accept(socket, kind))
    const handshakes = options.tls && new TlsHandshakes(options.tls, clock, this.#warnLimited)
    this.#socketDeps = this.#socketDependencies(handshakes)
    if (options.tls === undefined || handshakes === undefined) return
    this.#certificates = new TlsReloader(options.tls, { ...deps, use: settings => handshakes.use(settings) })
  }

  /** @throws PORT_IN_USE, TRANSPORT_FAILED, BAD_OPTIONS */
  async open(): Promise<void> {
    await this.#certificates?.load()
    await this.#listeners.open()
  }

  /** The bound address. Its port is the actual one, even if the option was 0. */
  get address(): ListeningAddress | undefined {
    return this.#listeners.address
  }

  /** The bound address of the TLS port. */
  get secureAddress(): ListeningAddress | undefined {
    return this.#listeners.secureAddress
  }

  /** Also listens at these ports of the member list. */
  useListed(port: number | undefined, securePort: number | undefined): void {
    if (this.#closing === undefined) this.#listeners.useListed(port, securePort)
  }

  /** Undefined without TLS. */
  get certificates(): Pick<TlsReloader, 'load'> | undefined {
    return this.#certificates
  }

  /** Idempotent. Resolves when everything is closed. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  #close(): Promise<void> {
    this.#cancelSweep?.()
    this.#cancelSweep = undefined
    this.#certificates?.close()
    const closed = this.#listeners.close()
    for (const accepted of this.#sockets) accepted.abort()
    this.#throttle.close()
    return closed
  }

  /** Handles a new socket. The simulation calls this in place of a listener. */
  accept(socket: Socket, kind: ListenerKind = 'plain'): void {
    const address = kind === 'unix' ? UNIX : plainAddress(socket.remoteAddress)
    const now = this.#deps.clock.now()
    this.#cancelSweep ??= this.#deps.clock.schedule(SWEEP_MS, this.#sweep)
    endOnError(socket)
    if (this.#closing !== undefined || address === '' || !this.#limiter.admits(address, now))
      return void socket.destroy()
    const accepted = new AcceptedSocket(socket, address, now, this.#socketDeps)
    this.#sockets.add(accepted)
    this.#limiter.enter(accepted, address, now)
    socket.on('close', () => {
      if (this.#sockets.delete(accepted)) this.#limiter.leave(accepted, accepted.address)
    })
    accepted.begin(kind)
  }

  #socketDependencies(handshakes: TlsHandshakes | undefined): SocketDependencies {
    return {
      handshakes,
      limits: this.#deps.options,
      shared: this.#shared,
      throttle: this.#throttle,
      tokens: this.#tokens,
      localSessions: this.#deps.localSessions,
      clock: this.#deps.clock,
      traffic: this.#traffic,
      channel: ({ address, proved }) => this.#deps.channel(address, proved),
      sasl: ({ proved }) => new SaslExchange(this.#deps.options.sasl, proved, this.#warnLimited),
      ensembleNames: this.#deps.options.ensembleNames,
      serves: () => this.#deps.mode() !== undefined,
      readOnly: () => this.#deps.mode() === 'read-only',
      word: received => this.#word(received),
      refused: (limit, { address }) => this.#limiter.refuse(limit, address),
      warn: this.#warnLimited,
      limiter: this.#limiter,
    }
  }

  readonly #warnLimited: Warn = (message, fields) => {
    const count = this.#warnings.admit(this.#deps.clock.now(), message)
    if (count > 0) this.#deps.warn(message, { ...fields, count })
  }

  readonly #sweep = (): void => {
    this.#cancelSweep = undefined
    const now = this.#deps.clock.now()
    for (const accepted of this.#sockets) accepted.sweep(now)
    if (this.#limiter.sweep(now)) this.#cancelSweep = this.#deps.clock.schedule(SWEEP_MS, this.#sweep)
  }

  /** A four-letter word that throws gets an empty response, as in ZooKeeper. */
  #word(received: Buffer): ReturnType<typeof answerWord> {
    const answer = answerWord(received, this.#deps.options.fourLetterWords, this)
    if (typeof answer !== 'object') return answer
    return answer.catch((error: unknown) => {
      this.#deps.warn('a four-letter word has failed', {
        word: received.toString('latin1', 0, 4),
        error,
      })
      return ''
    })
  }

  /** The state that four-letter words and the AdminServer report. */
  get view(): ServerView {
    const { clock, lists, forgetProposalSizes } = this.#deps
    const offset = clock.wall() - clock.now()
    return {
      traffic: this.#traffic,
      trace: this.#trace,
      refused: this.#limiter.refused,
      address: this.address,
      secureAddress: this.secureAddress,
      dropProbability: this.#tokens.dropProbability,
      report: () => this.#deps.report(),
      lists,
      forgetProposalSizes,
      connections: () => [...this.#sockets].flatMap(({ connection }) => connection ?? []),
      outstanding: this.#shared.outstanding,
      wallOf: monotonic => Math.round(monotonic + offset),
    }
  }
}
