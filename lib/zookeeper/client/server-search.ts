/**
 * Tries the addresses in rounds, until an attempt succeeds or the search is stopped.
 *
 * - Each attempt gets a share of the timeout, so an unresponsive server leaves time for the others.
 * - The back-off applies between rounds. After `stop` no socket or timer is left.
 */
import type { AttachOptions } from '../../client/channel/channel.js'
import { backOffMs } from '../../client/channel/retry.js'
import { isFinal } from '../../client/session/session-end.js'
import { reasonIn } from '../../model/errors.js'
import type { WireOptions } from './connect-options.js'
import { formatServer } from './connect-string.js'
import { ConnectError, Handshake } from './handshake.js'
import type { ServerList } from './server-list.js'
import type { SessionLease } from './session-lease.js'
import type { Endpoint, WireDependencies } from './wire-dependencies.js'

/** What all attachments of one client share. */
export interface ClientState {
  readonly options: WireOptions
  readonly deps: WireDependencies
  readonly servers: ServerList
  readonly lease: SessionLease
}

export interface Attempt {
  readonly endpoint: Endpoint
  /** Counted from 0. */
  readonly round: number
  /** Closes the attempt's earlier connection, if there is one. */
  dial(requested: AttachOptions): Handshake
}

/** Servers raise a shorter session timeout, so such a timeout is no bound on their response time. */
const ROUND_MS_MIN = 2000
/** Rounds before the first warning. They take about as long as an election. */
const ROUNDS_UNREPORTED = 7

export class ServerSearch {
  readonly #state: ClientState
  readonly #timeoutMs: number
  #handshake: Handshake | undefined
  #cancelTimer = (): void => undefined
  #isStopped = false

  /** @param timeoutMs the session timeout */
  constructor(state: ClientState, timeoutMs: number) {
    this.#state = state
    this.#timeoutMs = timeoutMs
  }

  /**
   * Resolves with the result of the first attempt that succeeds. Its connection stays open until `stop`.
   * Rejects with a final code, such as AUTH_FAILED. After `stop` it may never settle.
   */
  async run<R>(attempt: (attempt: Attempt) => Promise<R>): Promise<R> {
    const { servers, deps, options } = this.#state
    for (let round = 0; ; round++) {
      for await (const endpoint of servers.round(lookUp => this.#withTimeout(round, lookUp))) {
        try {
          return await this.#withTimeout(round, () =>
            attempt({ endpoint, round, dial: requested => this.#dial(endpoint, requested) }),
          )
        } catch (error) {
          const { code, message } = error as ConnectError
          this.#handshake?.connection.close()
          servers.failed(endpoint, reasonIn(error))
          options.logger.debug('the client could not connect', { server: formatServer(endpoint), why: message })
          if (isFinal(code)) throw error
        }
      }
      if (this.#isStopped) throw STOPPED
      if (round === ROUNDS_UNREPORTED)
        options.logger.warn('the client finds no server with a leader, and keeps trying', { why: servers.failures })
      // Cap the back-off, so that several rounds fit into the session timeout.
      const scale = Math.min(1, Math.max(ROUND_MS_MIN, this.#timeoutMs) / 20_000)
      const pauseMs = Math.min(backOffMs(round, deps.random), scale * backOffMs(Infinity, deps.random))
      await new Promise<void>(resolve => {
        this.#cancelTimer = deps.clock.schedule(pauseMs, resolve)
      })
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer()
    this.#handshake?.connection.close()
  }

  #dial(endpoint: Endpoint, requested: AttachOptions): Handshake {
    if (this.#isStopped) throw STOPPED
    this.#handshake?.connection.close()
    this.#handshake = new Handshake(this.#state.deps, this.#state.options, endpoint, requested)
    return this.#handshake
  }

  #withTimeout<R>(round: number, work: () => Promise<R>): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      if (this.#isStopped) return
      const ms = Math.ceil(this.#attemptMs(round))
      this.#cancelTimer = this.#state.deps.clock.schedule(ms, () =>
        reject(new ConnectError(`no answer within ${ms} ms`)),
      )
      work().then(resolve, reject)
    }).finally(() => this.#cancelTimer())
  }

  /** Later rounds have longer timeouts, for servers that are only slow. */
  #attemptMs(round: number): number {
    const { servers, options, lease, deps } = this.#state
    const leftMs = Math.max(lease.expiresAt - deps.clock.now(), this.#timeoutMs / 2)
    const roundMs = Math.min(Math.max(ROUND_MS_MIN, this.#timeoutMs), options.connectTimeoutMs, leftMs)
    return roundMs * Math.min(1, (round + 1) / servers.size)
  }
}

const STOPPED = new ConnectError('the search has ended')
