/**
 * The port for ZooKeeper clients. It accepts connections, and closes those that exceed a time limit.
 *
 * - A connection over a limit is closed. Existing connections are unaffected, except one that `sessionlessMax` evicts.
 * - After `close()` there is no listener, no connection and no timer.
 */
import type { Socket } from 'node:net'
import type { Channel } from '../../client/channel/channel.js'
import type { ProvedByConnection } from '../../platform/auth/auth-scheme.js'
import type { ResolvedClientSasl } from '../../platform/auth/client-tls.js'
import type { ClientClock } from '../../platform/clock.js'
import { answerWord } from '../words/four-letter-words.js'
import type { ServerFacts, ServerLists } from '../words/server-facts.js'
import type { ServerView } from '../words/server-view.js'
import { Arrival, type ArrivalPorts, endOnError } from './accepted-socket.js'
import { Admission } from './limits/admission.js'
import type { ClientPortLimits } from './limits/client-port-limits.js'
import { RareWarnings, type Warn } from './limits/rare-warnings.js'
import { RequestThrottle } from './limits/request-throttle.js'
import { SharedLimits } from './limits/shared-limits.js'
import { ConnectionTokens } from './limits/token-bucket.js'
import { type Entrance, type EntranceOptions, Entrances } from './listeners.js'
import { type ListeningAddress, plainAddress, UNIX } from './listening.js'
import type { LoopClock } from './out-queue.js'
import { SaslExchange } from './tls/sasl-exchange.js'
import { TlsHandshakes } from './tls/tls-handshakes.js'
import { TlsReloader } from './tls/tls-reloader.js'
import { Traffic } from './traffic.js'

export interface ClientPortOptions extends ClientPortLimits, EntranceOptions {
  readonly sasl: ResolvedClientSasl | undefined
  /** The enabled four-letter words; '*' for all. */
  readonly fourLetterWords: readonly string[]
}

export interface ClientPortPorts {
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
  chance(): number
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
  readonly #ports: ClientPortPorts
  readonly #entrances: Entrances
  readonly #arrivalPorts: ArrivalPorts
  readonly #certificates: TlsReloader | undefined
  readonly #shared: SharedLimits
  readonly #throttle: RequestThrottle
  readonly #tokens: ConnectionTokens
  readonly #traffic = new Traffic()
  readonly #trace = { mask: TRACE_MASK }
  readonly #arrivals = new Set<Arrival>()
  readonly #warnings: RareWarnings
  readonly #admission: Admission
  #cancelSweep: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor(ports: ClientPortPorts) {
    this.#ports = ports
    const { options, clock } = ports
    this.#shared = new SharedLimits(options)
    this.#throttle = new RequestThrottle(options, clock)
    this.#tokens = new ConnectionTokens(options, () => clock.now(), ports.chance)
    this.#warnings = new RareWarnings(() => clock.now(), ports.warn)
    this.#admission = new Admission(options, clock.now(), this.#warnings, ports.refused)
    this.#entrances = new Entrances(ports, (socket, entrance) => this.accept(socket, entrance))
    const handshakes = options.tls && new TlsHandshakes(options.tls, clock, this.#warnRarely)
    this.#arrivalPorts = this.#portsOfArrivals(handshakes)
    if (options.tls === undefined || handshakes === undefined) return
    this.#certificates = new TlsReloader(options.tls, { ...ports, use: settings => handshakes.use(settings) })
  }

  /** @throws PORT_IN_USE, TRANSPORT_FAILED, BAD_OPTIONS */
  async open(): Promise<void> {
    await this.#certificates?.load()
    await this.#entrances.open()
  }

  /** The bound address. Its port is the actual one, even if the option was 0. */
  get address(): ListeningAddress | undefined {
    return this.#entrances.address
  }

  /** The bound address of the TLS port. */
  get secureAddress(): ListeningAddress | undefined {
    return this.#entrances.secureAddress
  }

  /** Also listens at these ports of the member list. */
  useListed(port: number | undefined, securePort: number | undefined): void {
    if (this.#closing === undefined) this.#entrances.useListed(port, securePort)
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
    const closed = this.#entrances.close()
    for (const arrival of this.#arrivals) arrival.giveUp()
    this.#throttle.close()
    return closed
  }

  /** Handles a new socket. The simulation calls this in place of a listener. */
  accept(socket: Socket, entrance: Entrance = 'plain'): void {
    const address = entrance === 'unix' ? UNIX : plainAddress(socket.remoteAddress)
    const now = this.#ports.clock.now()
    this.#cancelSweep ??= this.#ports.clock.schedule(SWEEP_MS, this.#sweep)
    endOnError(socket)
    if (this.#closing !== undefined || address === '' || !this.#admission.admits(address, now))
      return void socket.destroy()
    const arrival = new Arrival(socket, address, now, this.#arrivalPorts)
    this.#arrivals.add(arrival)
    this.#admission.enter(arrival, address, now)
    socket.on('close', () => {
      if (this.#arrivals.delete(arrival)) this.#admission.leave(arrival, arrival.address)
    })
    arrival.begin(entrance)
  }

  #portsOfArrivals(handshakes: TlsHandshakes | undefined): ArrivalPorts {
    return {
      handshakes,
      limits: this.#ports.options,
      shared: this.#shared,
      throttle: this.#throttle,
      tokens: this.#tokens,
      localSessions: this.#ports.localSessions,
      clock: this.#ports.clock,
      traffic: this.#traffic,
      channel: ({ address, proved }) => this.#ports.channel(address, proved),
      sasl: ({ proved }) => new SaslExchange(this.#ports.options.sasl, proved, this.#warnRarely),
      serves: () => this.#ports.mode() !== undefined,
      readOnly: () => this.#ports.mode() === 'read-only',
      word: said => this.#word(said),
      refused: (limit, { address }) => this.#admission.refuse(limit, address),
      warn: this.#warnRarely,
      introduced: origin => this.#admission.knows(origin),
    }
  }

  readonly #warnRarely: Warn = (message, fields) =>
    this.#warnings.tell(message, message, count => ({ ...fields, count }))

  readonly #sweep = (): void => {
    this.#cancelSweep = undefined
    const now = this.#ports.clock.now()
    for (const arrival of this.#arrivals) arrival.sweep(now)
    if (this.#admission.sweep(now)) this.#cancelSweep = this.#ports.clock.schedule(SWEEP_MS, this.#sweep)
  }

  /** A four-letter word that throws gets an empty response, as in ZooKeeper. */
  #word(said: Buffer): ReturnType<typeof answerWord> {
    const answer = answerWord(said, this.#ports.options.fourLetterWords, this)
    if (typeof answer !== 'object') return answer
    return answer.catch((error: unknown) => {
      this.#ports.warn('a four-letter word has failed', { word: said.toString('latin1', 0, 4), error: String(error) })
      return ''
    })
  }

  /** The state that four-letter words and the AdminServer report. */
  get view(): ServerView {
    const { clock, lists, forgetProposalSizes } = this.#ports
    const offset = clock.wall() - clock.now()
    return {
      traffic: this.#traffic,
      trace: this.#trace,
      refused: this.#admission.refused,
      address: this.address,
      secureAddress: this.secureAddress,
      dropChance: this.#tokens.dropChance,
      report: () => this.#ports.report(),
      lists,
      forgetProposalSizes,
      connections: () => [...this.#arrivals].flatMap(({ connection }) => connection ?? []),
      outstanding: this.#shared.outstanding,
      wallOf: monotonic => Math.round(monotonic + offset),
    }
  }
}
