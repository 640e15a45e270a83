/**
 * Takes the requests of this instance to the owners of their keys.
 * - A request waits until its key has an owner with a link.
 * - It is sent again only if it was certainly not handled: after NOT_OWNER, or after BYE without an answer.
 * - Every other failure after sending has the outcome `unknown`, unless the owner has refused the request.
 */
import { Subscription } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.ts'
import { type Codec, tryDecode } from '../../client/values/codec.ts'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import { parseAs } from '../../model/members/member-list.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { waitFor } from '../../platform/waits.ts'
import type { WaitOptions } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { encodeFrame, type Frame, isCauseCode, ShareState, Type } from './frames.ts'
import { currentHandling } from './handling.ts'
import type { Link } from './link.ts'
import type { Mesh, Protocol } from './mesh.ts'
import { checkService, type Owner, owners$, SHARES, shareName, shareOf } from './owners.ts'
import { type Destination, Route, type Routed } from './route.ts'

interface Pending extends Routed {
  readonly service: string
  readonly route: Route
  readonly resolve: (answer: never) => void
  readonly reject: (error: unknown) => void
  /** The `code` of what the handler has thrown. It arrives before the frame FAILED. */
  code?: string | number | undefined
}

const TIMEOUT_MS = 30_000
const PENDING_MAX = 10_000
const PENDING_BYTES_MAX = 64 * 1024 * 1024

export class Requests<T> implements Protocol {
  readonly #zk: AnyClient
  readonly #clock: ClientClock
  readonly #mesh: Mesh
  readonly #codec: Codec<T>
  /** By service and share. */
  readonly #routes = new Map<string, readonly Route[]>()
  /** The holders that have announced a move, by the name of the share. The tree does not name one that closes. */
  readonly #moving = new Map<string, Destination>()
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
      throw this.#error({ service }, 'OVERLOADED', `${PENDING_MAX} requests or 64 MiB of this instance are unanswered`)
    let sent: Pending | undefined
    const atLimit = (limit: 'timeout' | 'signal'): never => {
      const link = sent?.link
      if (limit === 'signal') throw this.#error({ service, link }, 'ABORTED', 'aborted by its signal', signal?.reason)
      const why = link === undefined ? 'the key has no reachable owner' : 'the owner has not answered'
      throw this.#error({ service, link }, 'OPERATION_TIMEOUT', `${why} after ${timeout} ms`)
    }
    return waitFor<T>(this.#clock, { ms: timeout, signal, isAwaited: true }, atLimit, (resolve, reject) => {
      if (signal?.aborted) return undefined
      const handling = currentHandling()
      const rootBeganAt = handling && this.#clock.now() - handling.rootAgeMs
      const pending: Pending = { service, route, number, frame, rootBeganAt, resolve, reject, link: undefined }
      sent = pending
      this.#pending.set(number, pending)
      this.#pendingBytes += frame.length
      route.add(pending)
      return () => {
        this.#pending.delete(number)
        this.#pendingBytes -= frame.length
        route.remove(pending)
      }
    })
  }

  frame(link: Link, { type, number, name, payload }: Frame): void {
    if (type === Type.SHARE) return this.#announced(link, name, number)
    if (type !== Type.CAUSE && (type < Type.ANSWER || type > Type.FAILED)) return
    const pending = this.#pending.get(number)
    if (pending?.link !== link) return
    if (type === Type.CAUSE) {
      pending.code = parseAs(isCauseCode, name)
      return
    }
    const { service, route, resolve, reject, code } = pending
    if (type === Type.NOT_OWNER) return route.retry(pending)
    route.answered()
    if (type !== Type.ANSWER) {
      const reason = Buffer.from(payload ?? []).toString()
      const cause = code === undefined ? undefined : Object.assign(new Error(reason), { code })
      return reject(this.#error(type === Type.REFUSED ? { service } : pending, name as ErrorCode, reason, cause))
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
    for (const [name, holder] of this.#moving) if (holder.link === link) this.#moving.delete(name)
    for (const pending of this.#pending.values()) {
      if (pending.link !== link) continue
      if (saidBye) pending.route.retry(pending)
      else pending.reject(this.#error(pending, 'CONNECTION_LOSS', 'the link with the owner has ended'))
    }
  }

  ended({ code, reason }: ZooKeeperError): void {
    this.#watches.unsubscribe()
    for (const pending of this.#pending.values()) pending.reject(this.#error(pending, code, reason))
    for (const routes of this.#routes.values()) for (const route of routes) route.redirect()
  }

  #follow(service: string): readonly Route[] {
    checkService(service, this.#mesh.path)
    let owners: readonly (Owner | undefined)[] = []
    const routes = Array.from({ length: SHARES }, (_, share) => {
      const name = shareName(service, share)
      return new Route(name, this.#clock, () => this.#destination(name, owners[share]))
    })
    this.#routes.set(service, routes)
    const watch = owners$(this.#zk, this.#mesh.path, service).subscribe({
      next: next => {
        const former = owners
        owners = next
        for (const [share, route] of routes.entries()) if (former[share]?.id !== next[share]?.id) route.redirect()
      },
      error: error => {
        this.#routes.delete(service)
        for (const each of this.#pending.values()) if (each.service === service && !each.link) each.reject(error)
      },
    })
    this.#watches.add(watch)
    return routes
  }

  #destination(name: string, owner: Owner | undefined): Destination | undefined {
    if (this.#mesh.signal.aborted) return undefined
    const moving = this.#moving.get(name)
    if (owner === undefined || owner.id === moving?.link.id) return moving
    const link = this.#mesh.links.get(owner.id)
    return link && { link }
  }

  #announced(link: Link, name: string, state: number): void {
    if (state === ShareState.DRAINING) this.#moving.set(name, { link, drainsSince: this.#clock.now() })
    else if (state === ShareState.SERVING) this.#moving.set(name, { link })
    else if (this.#moving.get(name)?.link === link) this.#moving.delete(name)
    const [service, share] = name.split('/')
    this.#routes.get(service!)?.[Number(share)]?.redirect()
  }

  #sendAll(): void {
    for (const routes of this.#routes.values()) for (const route of routes) route.send()
  }

  /** A request with a link may have been handled. */
  #error(
    { service, link }: { service: string; link?: Link | undefined },
    code: ErrorCode,
    why: string,
    cause?: unknown,
  ) {
    const { path } = this.#mesh
    const outcome = link === undefined ? 'not-applied' : 'unknown'
    return new ZooKeeperError(code, `a request to ${service} of ${path}: ${why}`, { path, outcome, cause })
  }
}
