/**
 * Takes the requests of this instance to the owners of their keys.
 * - A request waits until its key has an owner with a link.
 * - It is sent again only if it was certainly not handled: after NOT_OWNER, or after BYE without an answer.
 * - Every other failure after sending has the outcome `unknown`, unless the owner has refused the request.
 */
import { Subscription } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.js'
import { type Codec, tryDecode } from '../../client/values/codec.js'
import { type ErrorCode, type Outcome, ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'
import { backOff, waitFor } from '../../platform/waits.js'
import type { WaitOptions } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { encodeFrame, type Frame, Type } from './frames.js'
import type { Link } from './link.js'
import type { Mesh, Protocol } from './mesh.js'
import { checkService, type Owner, owners$, shareOf } from './owners.js'

interface Route {
  readonly service: string
  owners: readonly (Owner | undefined)[]
  /** The requests that are not in flight, by share. */
  readonly waiting: Map<number, Set<Pending>>
}

interface Pending {
  readonly route: Route
  readonly share: number
  readonly frame: Uint8Array
  readonly resolve: (answer: never) => void
  readonly reject: (error: unknown) => void
  /** Set while it is in flight. */
  link?: Link | undefined
  refusals: number
  cancelRetry?: () => void
}

const TIMEOUT_MS = 30_000
const PENDING_MAX = 10_000
const PENDING_BYTES_MAX = 64 * 1024 * 1024
const [RETRY_FIRST_MS, RETRY_LONGEST_MS] = [5, 500]

export class Requests<T> implements Protocol {
  readonly #zk: AnyClient
  readonly #clock: ClientClock
  readonly #mesh: Mesh
  readonly #codec: Codec<T>
  readonly #routes = new Map<string, Route>()
  readonly #pending = new Map<number, Pending>()
  readonly #watches = new Subscription()
  #pendingBytes = 0
  #lastNumber = 0

  constructor(zk: AnyClient, mesh: Mesh, codec: Codec<T>) {
    this.#zk = zk
    this.#clock = internalsOf(zk).clock
    this.#mesh = mesh
    this.#codec = codec
  }

  request(service: string, key: string, payload: Uint8Array | null, options: WaitOptions): Promise<T> {
    const { signal, timeout = TIMEOUT_MS } = options
    const route = this.#routes.get(service) ?? this.#follow(service)
    const number = ++this.#lastNumber
    const frame = encodeFrame(Type.REQUEST, number, `${service}/${key}`, payload)
    if (this.#pending.size >= PENDING_MAX || this.#pendingBytes + frame.length > PENDING_BYTES_MAX)
      throw this.#error(route, 'OVERLOADED', `${PENDING_MAX} requests or 64 MiB of this instance are unanswered`)
    let pending: Pending | undefined
    const atLimit = (limit: 'timeout' | 'signal'): never => {
      const outcome = pending?.link === undefined ? 'not-applied' : 'unknown'
      if (limit === 'signal') throw this.#error(route, 'ABORTED', 'aborted by its signal', outcome, signal?.reason)
      const why = outcome === 'unknown' ? 'the owner has not answered' : 'the key has no reachable owner'
      throw this.#error(route, 'OPERATION_TIMEOUT', `${why} after ${timeout} ms`, outcome)
    }
    return waitFor<T>(this.#clock, { ms: timeout, signal, isAwaited: true }, atLimit, (resolve, reject) => {
      if (signal?.aborted) return undefined
      const own: Pending = { route, share: shareOf(key), frame, resolve, reject, refusals: 0 }
      pending = own
      this.#pending.set(number, own)
      this.#pendingBytes += frame.length
      this.#wait(own)
      this.#send(route, own.share)
      return () => {
        this.#pending.delete(number)
        this.#pendingBytes -= frame.length
        this.#stopWaiting(own)
      }
    })
  }

  frame(link: Link, { type, number, name, payload }: Frame): void {
    if (type < Type.ANSWER || type > Type.FAILED) return
    const pending = this.#pending.get(number)
    if (pending?.link !== link) return
    const { route, share, resolve, reject } = pending
    if (type === Type.NOT_OWNER) {
      // One of the two views is behind. If it is that of the owner, no change here follows.
      this.#wait(pending)
      const ms = backOff(pending.refusals++, RETRY_FIRST_MS, RETRY_LONGEST_MS)
      pending.cancelRetry = this.#clock.schedule(ms, () => this.#send(route, share))
    } else if (type === Type.ANSWER) {
      const { value, invalid } = tryDecode(this.#codec, payload, this.#mesh.path)
      if (invalid === undefined) resolve(value as never)
      else reject(this.#error(route, invalid.code, `the answer does not decode`, 'unknown', invalid))
    } else {
      const reason = Buffer.from(payload ?? []).toString()
      reject(this.#error(route, name as ErrorCode, reason, type === Type.REFUSED ? 'not-applied' : 'unknown'))
    }
  }

  linked(): void {
    this.#sendAll()
  }

  drained(): void {
    this.#sendAll()
  }

  unlinked(link: Link, saidBye: boolean): void {
    for (const pending of this.#pending.values()) {
      if (pending.link !== link) continue
      if (saidBye) this.#wait(pending)
      else pending.reject(this.#error(pending.route, 'CONNECTION_LOSS', 'the link with the owner has ended', 'unknown'))
    }
    this.#sendAll()
  }

  ended({ code, reason }: ZooKeeperError): void {
    this.#watches.unsubscribe()
    for (const { route, link, reject } of this.#pending.values())
      reject(this.#error(route, code, reason, link === undefined ? 'not-applied' : 'unknown'))
  }

  #follow(service: string): Route {
    checkService(service, this.#mesh.path)
    const route: Route = { service, owners: [], waiting: new Map() }
    this.#routes.set(service, route)
    const watch = owners$(this.#zk, this.#mesh.path, service).subscribe({
      next: owners => {
        route.owners = owners
        for (const share of [...route.waiting.keys()]) this.#send(route, share)
      },
      error: error => {
        this.#routes.delete(service)
        for (const waiting of route.waiting.values()) for (const { reject } of waiting) reject(error)
      },
    })
    this.#watches.add(watch)
    return route
  }

  #wait(pending: Pending): void {
    const { route, share } = pending
    pending.link = undefined
    route.waiting.set(share, (route.waiting.get(share) ?? new Set<Pending>()).add(pending))
  }

  #stopWaiting(pending: Pending): void {
    const { route, share } = pending
    pending.cancelRetry?.()
    const waiting = route.waiting.get(share)
    if (waiting?.delete(pending) && waiting.size === 0) route.waiting.delete(share)
  }

  #sendAll(): void {
    for (const route of this.#routes.values()) for (const share of [...route.waiting.keys()]) this.#send(route, share)
  }

  /** Sends the waiting requests of a share in order, as far as its link takes them. */
  #send(route: Route, share: number): void {
    const link = this.#mesh.links.get(route.owners[share]?.id ?? '')
    for (const pending of route.waiting.get(share) ?? []) {
      if (link === undefined || link.isCongested || !link.offer(pending.frame)) return
      this.#stopWaiting(pending)
      pending.link = link
    }
  }

  #error({ service }: Route, code: ErrorCode, why: string, outcome?: Outcome, cause?: unknown): ZooKeeperError {
    const { path } = this.#mesh
    return new ZooKeeperError(code, `a request to ${service} of ${path}: ${why}`, { path, outcome, cause })
  }
}
