/**
 * The requests of one client in another process. An ephemeral create waits until the record has its session.
 * - Later requests keep their order behind it. The wait is short enough for the client's pings.
 * - After that wait the create is refused with THROTTLED_OP, which the recipes of every release retry.
 * - If the store is only slow, the wait is that of the requests behind the create. Alone, it may wait twice as long.
 */
import type { ClientRequest, MultiStep } from '../../../model/messages/request.ts'
import type { ClientClock } from '../../../platform/clock.ts'

/** Clients ping after up to a third of their session timeout, and allow at least another third for the answer. */
const WAIT_SHARE = 1 / 4
const WAIT_MS_MAX = 4000
/** The heartbeat of `connect()` is a `sync`, for whose answer it allows 0.37 of the session timeout. */
const HEARTBEAT_SHARE = 0.3
/** After a refusal, a retry delays the client's other calls by only this share of the first wait. */
const RETRY_SHARE = 1 / 10

interface GateDependencies {
  readonly clock: Pick<ClientClock, 'now' | 'schedule'>
  readonly timeoutMs: number
  /** If not, the owner calls `release` when that may have changed. @param isDeleting whether a delete is in flight */
  mayCreate(isDeleting: (path: string) => boolean): boolean
  /** Whether the last attempt to write the record has failed. */
  hasFailed(): boolean
  send(cxid: number, request: ClientRequest): void
}

interface HeldRequest {
  readonly request: ClientRequest
  readonly since: number
}

export class RequestGate {
  readonly #deps: GateDependencies
  /** By cxid, in order. */
  readonly #held = new Map<number, HeldRequest>()
  readonly #refused = new Set<number>()
  /** The cxid of the last unanswered delete of each path, in order. */
  readonly #deletes = new Map<string, number>()
  #hasRefused = false
  #cancelWait: (() => void) | undefined

  constructor(deps: GateDependencies) {
    this.#deps = deps
  }

  send(cxid: number, request: ClientRequest): void {
    if (this.#held.size === 0 && this.#mayPass(cxid, request)) return this.#deps.send(cxid, request)
    this.#held.set(cxid, { request, since: this.#deps.clock.now() })
    if (this.#held.size === 1) this.release()
  }

  release(): void {
    const { clock, send } = this.#deps
    this.#cancelWait?.()
    for (const [cxid, { request, since }] of this.#held) {
      const mayPass = this.#mayPass(cxid, request)
      const leftMs = mayPass ? 0 : this.#dueAt(since) - clock.now()
      if (leftMs > 0) {
        this.#cancelWait = clock.schedule(Math.ceil(leftMs), () => this.release())
        return
      }
      this.#held.delete(cxid)
      if (mayPass) send(cxid, request)
      else this.#refuse(cxid)
    }
  }

  /** Call it for each answer. Returns true if a refusal must replace that answer. */
  answered(cxid: number): boolean {
    for (const [path, deletedBy] of this.#deletes) {
      if (deletedBy > cxid) break
      this.#deletes.delete(path)
    }
    return this.#refused.delete(cxid)
  }

  /** Drops the held requests, except the close of the session: a client may leave without waiting for that answer. */
  end(): void {
    this.#cancelWait?.()
    for (const [cxid, { request }] of this.#held) if (request.kind === 'closeSession') this.#deps.send(cxid, request)
    this.#held.clear()
  }

  /** When a create that has waited since then is looked at again. If that time has come, it is refused. */
  #dueAt(since: number): number {
    const { clock, timeoutMs, hasFailed } = this.#deps
    const waitMs = Math.min(WAIT_SHARE * timeoutMs, WAIT_MS_MAX)
    if (this.#hasRefused) return since + RETRY_SHARE * waitMs
    if (clock.now() < since + waitMs || hasFailed()) return since + waitMs
    // A request that arrives from here on cannot be due earlier than this.
    let dueAt = since + 2 * waitMs
    for (const each of this.#held.values()) {
      const mayWaitMs = each.request.kind === 'sync' ? HEARTBEAT_SHARE * timeoutMs : waitMs
      if (!createsEphemeral(each.request)) dueAt = Math.min(dueAt, each.since + mayWaitMs)
    }
    return dueAt
  }

  /** A ping takes the place of the request, so the refusal is answered in order. */
  #refuse(cxid: number): void {
    this.#hasRefused = true
    this.#refused.add(cxid)
    this.#deps.send(cxid, { kind: 'ping' })
  }

  #mayPass(cxid: number, request: ClientRequest): boolean {
    for (const { kind, path } of stepsOf(request)) {
      if (kind !== 'delete') continue
      this.#deletes.delete(path)
      this.#deletes.set(path, cxid)
    }
    if (!createsEphemeral(request)) return true
    if (!this.#deps.mayCreate(path => this.#deletes.has(path))) return false
    this.#hasRefused = false
    return true
  }
}

function stepsOf(request: ClientRequest): readonly MultiStep[] {
  if (request.kind === 'create' || request.kind === 'delete') return [request]
  return request.kind === 'multi' ? request.steps : []
}

function createsEphemeral(request: ClientRequest): boolean {
  return stepsOf(request).some(step => step.kind === 'create' && step.mode.ephemeral)
}
