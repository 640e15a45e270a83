/**
 * Tries the addresses in rounds, until an attempt succeeds or the search is stopped.
 *
 * - Each step of an attempt gets a share of the timeout. So a silent connection leaves time for further attempts, also
 *   at the same address. The share grows only after time-outs, for servers that are slow.
 * - With many addresses that share is short, so a step gets at least twice the time that the last handshake needed.
 * - The back-off applies between rounds. After `stop` no socket or timer is left.
 */
import type { AttachOptions } from '../../client/channel/channel.ts'
import { backOffMs } from '../../client/channel/retry.ts'
import { isFinal } from '../../client/session/session-end.ts'
import { reasonIn } from '../../model/errors.ts'
import { backOff } from '../../platform/waits.ts'
import type { WireOptions } from './connect-options.ts'
import { formatServer } from './connect-string.ts'
import { ConnectError, Handshake } from './handshake.ts'
import type { Servers } from './server-list.ts'
import type { SessionLease } from './session-lease.ts'
import type { Endpoint, WireDependencies } from './wire-dependencies.ts'

/** What all attachments of one client share. */
export interface ClientState {
  readonly options: WireOptions
  readonly deps: WireDependencies
  readonly servers: Servers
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
/** In the first round, a step gets at most this part of the timeout, or STEP_MS if that is longer. */
const STEPS_PER_ROUND = 8
/** Enough for TCP, TLS and a request between continents. */
const STEP_MS = 1000
/** Rounds before the first warning. They take about as long as an election. */
const ROUNDS_UNREPORTED = 7
const STOP_CHECK_MS = 250

export class ServerSearch {
  readonly #state: ClientState
  readonly #timeoutMs: number
  #handshake: Handshake | undefined
  #cancelTimer = (): void => undefined
  #cancelStopCheck = (): void => undefined
  #timeOuts = 0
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
    if (servers.checkForStop) this.#checkForStopLater()
    for (let round = 0; ; round++) {
      for await (const endpoint of servers.round(lookUp => this.#withTimeout(() => this.#lookUpMs(round), lookUp))) {
        if (deps.mayTry?.(endpoint) === false) continue
        try {
          const result = await this.#withTimeout(
            () => this.#stepMs(),
            stepped => attempt({ endpoint, round, dial: requested => this.#dial(endpoint, requested, stepped) }),
          )
          servers.slowestStepMs = this.#handshake!.slowestStepMs
          this.#cancelStopCheck()
          return result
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
    this.#cancelStopCheck()
    this.#cancelTimer()
    this.#handshake?.connection.close()
  }

  #checkForStopLater(): void {
    this.#cancelStopCheck = this.#state.deps.clock.schedule(STOP_CHECK_MS, () => {
      this.#checkForStopLater()
      this.#state.servers.checkForStop?.()
    })
  }

  #dial(endpoint: Endpoint, requested: AttachOptions, stepped: () => void): Handshake {
    if (this.#isStopped) throw STOPPED
    this.#handshake?.connection.close()
    this.#handshake = new Handshake(this.#state.deps, this.#state.options, endpoint, requested, stepped)
    return this.#handshake
  }

  /** @param work calls `stepped` to restart the timeout */
  #withTimeout<R>(limitMs: () => number, work: (stepped: () => void) => Promise<R>): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      const restart = (): void => {
        this.#cancelTimer()
        if (this.#isStopped) return
        const ms = Math.ceil(limitMs())
        this.#cancelTimer = this.#state.deps.clock.schedule(ms, () => {
          this.#timeOuts++
          reject(new ConnectError(`no answer within ${ms} ms`))
        })
      }
      restart()
      if (!this.#isStopped) work(restart).then(resolve, reject)
    }).finally(() => this.#cancelTimer())
  }

  /** Doubles after as many time-outs as there are addresses. Refusals do not count: a restart causes many. */
  #stepMs(): number {
    const { size, slowestStepMs } = this.#state.servers
    const firstMs = Math.min(this.#roundMs / size, Math.max(STEP_MS, this.#roundMs / STEPS_PER_ROUND))
    const shareMs = this.#withinLease(backOff(Math.floor(this.#timeOuts / size), firstMs, this.#roundMs))
    return Math.max(shareMs, Math.min(2 * slowestStepMs, STEP_MS, this.#leftMs / 3))
  }

  /** A resolver repeats a lost query by itself, so a look-up gets the whole share of its address. */
  #lookUpMs(round: number): number {
    return this.#withinLease(this.#roundMs * Math.min(1, (round + 1) / this.#state.servers.size))
  }

  /** Leaves time for each other address, or for one more attempt, before the session expires. */
  #withinLease(ms: number): number {
    return Math.min(ms, this.#leftMs / Math.max(2, this.#state.servers.size))
  }

  get #leftMs(): number {
    return Math.max(this.#state.lease.leftMs, this.#roundMs / STEPS_PER_ROUND)
  }

  get #roundMs(): number {
    return Math.min(Math.max(ROUND_MS_MIN, this.#timeoutMs), this.#state.options.connectTimeoutMs)
  }
}

const STOPPED = new ConnectError('the search has ended')
