/**
 * Takes the requests of this instance to the owners of their keys.
 * - A request waits until its key has an owner with a link.
 * - It is sent again only if it was certainly not handled: after NOT_OWNER, or after BYE without an answer.
 * - Every other failure after sending has the outcome `unknown`, unless the owner has refused the request.
 */
import { Subscription } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.js'
import { type Codec, tryDecode } from '../../client/values/codec.js'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'
import { backOff, waitFor } from '../../platform/waits.js'
import type { WaitOptions } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { encodeFrame, type Frame, Type } from './frames.js'
import type { Link } from './link.js'
import type { Mesh, Protocol } from './mesh.js'
import { checkService, owners$, SHARES, shareOf } from './owners.js'

/** The way to the owner of one share. */
interface Route {
  readonly service: string
  /** The id of the instance. */
  owner: string | undefined
  /** The requests that are not in flight. */
  readonly waiting: Set<Pending>
  /** The retries since the last answer. */
  retries: number
  /** Set while the route backs off after NOT_OWNER. */
  cancelRetry: (() => void) | undefined
}

interface Pending {
  readonly route: Route
  readonly frame: Uint8Array
  readonly resolve: (answer: never) => void
  readonly reject: (error: unknown) => void
  /** Set while it is in flight. */
  link: Link | undefined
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
  /** By service and share. */
  readonly #routes = new Map<string, readonly Route[]>()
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
    const route = (this.#routes.get(service) ?? this.#follow(service))[shareOf(key)]!
    const number = ++this.#lastNumber
    const frame = encodeFrame(Type.REQUEST, number, `${service}/${key}`, payload)
    if (this.#pending.size >= PENDING_MAX || this.#pendingBytes + frame.length > PENDING_BYTES_MAX)
      throw this.#error({ route }, 'OVERLOADED', `${PENDING_MAX} requests or 64 MiB of this instance are unanswered`)
    let sent: Pending | undefined
    const atLimit = (limit: 'timeout' | 'signal'): never => {
      const link = sent?.link
      if (limit === 'signal') throw this.#error({ route, link }, 'ABORTED', 'aborted by its signal', signal?.reason)
      const why = link === undefined ? 'the key has no reachable owner' : 'the owner has not answered'
      throw this.#error({ route, link }, 'OPERATION_TIMEOUT', `${why} after ${timeout} ms`)
    }
    return waitFor<T>(this.#clock, { ms: timeout, signal, isAwaited: true }, atLimit, (resolve, reject) => {
      if (signal?.aborted) return undefined
      const pending: Pending = { route, frame, resolve, reject, link: undefined }
      sent = pending
      this.#pending.set(number, pending)
      this.#pendingBytes += frame.length
      route.waiting.add(pending)
      this.#send(route)
      return () => {
        this.#pending.delete(number)
        this.#pendingBytes -= frame.length
        route.waiting.delete(pending)
      }
    })
  }

  frame(link: Link, { type, number, name, payload }: Frame): void {
    if (type < Type.ANSWER || type > Type.FAILED) return
    const pending = this.#pending.get(number)
    if (pending?.link !== link) return
    const { route, resolve, reject } = pending
    if (type === Type.NOT_OWNER) return this.#retry(pending)
    route.retries = 0
    if (type !== Type.ANSWER) {
      const reason = Buffer.from(payload ?? []).toString()
      return reject(this.#error(type === Type.REFUSED ? { route } : pending, name as ErrorCode, reason))
    }
    const { value, invalid } = tryDecode(this.#codec, payload, this.#mesh.path)
    if (invalid === undefined) resolve(value as never)
    else reject(this.#error(pending, invalid.code, 'the answer does not decode', invalid))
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
      if (saidBye) this.#retry(pending)
      else pending.reject(this.#error(pending, 'CONNECTION_LOSS', 'the link with the owner has ended'))
    }
  }

  ended({ code, reason }: ZooKeeperError): void {
    this.#watches.unsubscribe()
    for (const pending of this.#pending.values()) pending.reject(this.#error(pending, code, reason))
    for (const routes of this.#routes.values()) for (const { cancelRetry } of routes) cancelRetry?.()
  }

  #follow(service: string): readonly Route[] {
    checkService(service, this.#mesh.path)
    const routes = Array.from(
      { length: SHARES },
      (): Route => ({ service, owner: undefined, waiting: new Set(), retries: 0, cancelRetry: undefined }),
    )
    this.#routes.set(service, routes)
    const watch = owners$(this.#zk, this.#mesh.path, service).subscribe({
      next: owners => {
        for (const [share, route] of routes.entries()) {
          if (route.owner === owners[share]?.id) continue
          route.owner = owners[share]?.id
          route.retries = 0
          this.#resume(route)
        }
      },
      error: error => {
        this.#routes.delete(service)
        for (const { waiting } of routes) for (const { reject } of waiting) reject(error)
      },
    })
    this.#watches.add(watch)
    return routes
  }

  /** One of the two views is behind. If it is that of the owner, no change of the owners follows here. */
  #retry(pending: Pending): void {
    const { route } = pending
    pending.link = undefined
    route.waiting.add(pending)
    route.cancelRetry ??= this.#clock.schedule(backOff(route.retries++, RETRY_FIRST_MS, RETRY_LONGEST_MS), () =>
      this.#resume(route),
    )
  }

  #resume(route: Route): void {
    route.cancelRetry?.()
    route.cancelRetry = undefined
    this.#send(route)
  }

  #sendAll(): void {
    for (const routes of this.#routes.values()) for (const route of routes) this.#send(route)
  }

  /** Sends the waiting requests in order, as far as the link takes them. */
  #send({ owner = '', waiting, cancelRetry }: Route): void {
    const link = this.#mesh.links.get(owner)
    if (link === undefined || cancelRetry !== undefined) return
    for (const pending of waiting) {
      if (link.isCongested || !link.offer(pending.frame)) return
      waiting.delete(pending)
      pending.link = link
    }
  }

  /** A request with a link may have been handled. */
  #error({ route, link }: { route: Route; link?: Link | undefined }, code: ErrorCode, why: string, cause?: unknown) {
    const { path } = this.#mesh
    const outcome = link === undefined ? 'not-applied' : 'unknown'
    return new ZooKeeperError(code, `a request to ${route.service} of ${path}: ${why}`, { path, outcome, cause })
  }
}
