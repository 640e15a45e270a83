/** `GroupDispatcher`: takes the requests for one origin to balancer.ts, and passes on all others. */
import { Dispatcher, getGlobalDispatcher, Pool } from 'undici'
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { POSITION_HEADER } from '../../client/session/reach.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { reasonIn } from '../../model/errors.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import { nameOf } from '../../model/tree/path.ts'
import { formatZxid } from '../../model/zxid.ts'
import { type Checks, checkOptions, defined, isRecord, must, wholeNumber } from '../../platform/option-checks.ts'
import { checkService, owners$ } from '../../recipes/bus/owners.ts'
import { Group } from '../../recipes/groups/group.ts'
import { checkedPath } from '../../recipes/lease/recipe-options.ts'
import { Balancer } from './balancer.ts'
import { fail, withKnownHandlers } from './handlers.ts'
import { MemberPools, parseOrigin } from './member-pools.ts'

/** The options of `new GroupDispatcher`. */
export interface GroupDispatcherOptions {
  /**
   * The origin that stands for the group in URLs. It is never resolved. With `https:`, only members with TLS are used.
   * @default `http://` and the last name of the path
   */
  readonly origin?: string | undefined
  /** How long a request waits while the group has no healthy member, in ms. @default 5000 */
  readonly waitForMemberMs?: number | undefined
  /**
   * The options of undici's `Pool` for each member, such as `connections` or the `ca` in `connect`.
   * @default { connectTimeout: 2000, allowH2: false }
   */
  readonly pool?: Pool.Options | undefined
  /**
   * Sends a request with a key to the instance that owns that key on a `Bus`. That instance must have the same `name`
   * in the group and on the bus, as it has by default.
   *
   * @default all requests go by round robin
   * @example { bus: '/bus', service: 'rooms', key: ({ path }) => path.split('/')[2] }
   */
  readonly owner?: OwnerOptions | undefined
}

/** The option `owner` of a `GroupDispatcher`. */
export interface OwnerOptions {
  /** The path of the bus. */
  readonly bus: string
  /** As in `bus.serve`. */
  readonly service: string
  /** The key of a request. Without one, any member gets the request. */
  key(request: Dispatcher.DispatchOptions): string | undefined
}

const checks: Checks<GroupDispatcherOptions> = {
  origin: must(value => typeof value === 'string' && parseOrigin(value) !== undefined, 'a URL such as http://orders'),
  waitForMemberMs: wholeNumber({ min: 0, max: TIMER_MS_MAX }),
  pool: must(isRecord, 'an object'),
  owner: must(
    value => typeof (value as Partial<OwnerOptions> | null)?.key === 'function',
    '{ bus, service, key }, with a function as key',
  ),
}

/**
 * Spreads HTTP requests over the healthy members of a `Group`, by round robin or to the owner of a key.
 * - If a connection fails, the request goes to another member. A request that may have been sent is never repeated.
 * - A request fails with NO_MEMBER if no member takes it, and with CLOSED or the client's error once the client has
 *   ended. `fetch` has that error as the `cause` of its TypeError.
 * - Requests for other origins, such as redirects, go to the dispatcher that was global at construction.
 * - It emits undici's events `connect`, `disconnect` and `connectionError`, with the origin of the member.
 * - A member's address is `host:port`, optionally after `http://` or `https://`. The `Host` header and the name in the
 *   certificate are the member's. A member with another kind of address gets no requests, and the log warns of it.
 * - A member whose connection has failed comes last for 5 s. One that leaves or is `down` finishes its requests.
 * - An answer with an error status goes to the caller. To repeat idempotent requests, compose the dispatcher with
 *   undici's `interceptors.retry()`.
 * - While the ensemble has no quorum, the last list of members stays in use.
 * - Each request for the group has the client's position in the header `vivarium-position`. With `positionHandler` of
 *   `vivarium/http`, the member then sees all that this client had written or read.
 *
 * @example
 * const orders = new GroupDispatcher(zk, '/services/orders')
 * await orders.fetch('/orders/7')
 * await fetch('http://orders/orders/7', { dispatcher: orders })
 */
export class GroupDispatcher extends Dispatcher implements AsyncDisposable {
  /** The path of the group. */
  readonly path: string
  /** The origin that stands for the group in URLs. */
  readonly origin: string
  // No #fields: `compose` calls the methods on a Proxy.
  private readonly balancer: Balancer
  private readonly router: Pick<Dispatcher, 'dispatch'>

  /** @throws BAD_ARGUMENTS */
  // biome-ignore lint/suspicious/noExplicitAny: any client, whatever its codec
  constructor(zk: Client<any>, path: string, options: GroupDispatcherOptions = {}) {
    super()
    this.path = checkedPath('GroupDispatcher', path)
    checkOptions('GroupDispatcher', options, checks, 'BAD_ARGUMENTS')
    const url = parseOrigin(options.origin ?? `http://${nameOf(path)}`)
    if (url === undefined) throw badArguments(`GroupDispatcher: ${path} does not end in a host name; set origin`, path)
    this.origin = url.origin
    const { owner } = options
    if (owner !== undefined) checkService(owner.service, checkedPath('GroupDispatcher: owner', owner.bus))
    const internals = internalsOf(zk)
    const pools = new MemberPools(internals, url.protocol, poolOptions(url, options), this)
    this.balancer = new Balancer(new Group(zk, path), pools, internals.clock, options.waitForMemberMs ?? 5000)
    if (owner !== undefined) this.balancer.follow(owners$(zk, owner.bus, owner.service))

    const others = getGlobalDispatcher()
    // undici's WebSocket and EventSource read their size limits from the dispatcher.
    for (const name of ['webSocketOptions', 'eventSourceOptions']) Reflect.set(this, name, Reflect.get(others, name))
    this.router = withKnownHandlers({
      dispatch: (request, handler) => {
        if (!this.isForGroup(request)) return others.dispatch(request, handler)
        let key: string | undefined
        let headers: Dispatcher.DispatchOptions['headers']
        try {
          key = owner?.key(request)
          if (key !== undefined && typeof key !== 'string')
            throw badArguments('GroupDispatcher: a key must be a string')
          headers = withPosition(request.headers, formatZxid(internals.positions.own))
        } catch (error) {
          fail(handler, error as Error)
          return true
        }
        this.balancer.send({ ...request, headers }, handler, key)
        return true
      },
    })
  }

  /**
   * The global `fetch` with this dispatcher. A relative URL is resolved against `origin`.
   *
   * @example const response = await orders.fetch('/orders', { method: 'POST', body: JSON.stringify(order) })
   */
  async fetch(input: string | URL | Request, init: RequestInit = {}): Promise<Response> {
    const target = typeof input === 'string' ? new URL(input, this.origin) : input
    // The types of Node.js describe its own copy of undici.
    return fetch(target, { ...init, dispatcher: this } as unknown as RequestInit)
  }

  /** The method that `fetch` and `request` call. A request without an origin is for the group. */
  override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    return this.router.dispatch(options, handler)
  }

  /**
   * Stops following the group. Resolves when the requests in flight have ended. Waiting and later ones get CLOSED.
   * Closing the client does the same.
   *
   * @example await orders.close()
   */
  override close(): Promise<void>
  override close(callback: () => void): void
  override close(callback?: () => void): Promise<void> {
    return this.balancer.close().then(callback)
  }

  /**
   * Like `close`, but fails the requests in flight, with `error` or CLOSED.
   *
   * @example await orders.destroy()
   */
  override destroy(error?: Error | null): Promise<void>
  override destroy(callback: () => void): void
  override destroy(error: Error | null, callback: () => void): void
  override destroy(first?: Error | null | (() => void), callback?: () => void): Promise<void> {
    if (typeof first === 'function') return this.balancer.destroy().then(first)
    return this.balancer.destroy(first ?? undefined).then(callback)
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  private isForGroup({ origin }: Dispatcher.DispatchOptions): boolean {
    return origin === undefined || origin === this.origin || parseOrigin(String(origin))?.origin === this.origin
  }
}

/**
 * undici takes headers as an object, as a flat list of names and values, or as an iterable of pairs. It refuses any
 * other form later. A position among them is replaced: a gateway may have copied it from a public request.
 */
function withPosition(headers: Dispatcher.DispatchOptions['headers'], position: string): string[] {
  const pairs = pairsOf(headers).filter(([name]) => String(name).toLowerCase() !== POSITION_HEADER)
  return [...pairs.flat(), POSITION_HEADER, position] as string[]
}

function pairsOf(headers: unknown): unknown[][] {
  if (headers === undefined || headers === null) return []
  if (typeof headers !== 'object') throw badArguments('GroupDispatcher: headers must be an object or a list')
  if (!Array.isArray(headers))
    return Symbol.iterator in headers ? [...(headers as Iterable<[]>)] : Object.entries(headers)
  return headers.flatMap((_, at) => (at % 2 === 0 ? [headers.slice(at, at + 2)] : []))
}

/** Tries the options at once. A pool that refused them later would throw in the stream of members. */
function poolOptions(url: URL, { pool = {} }: GroupDispatcherOptions): Pool.Options {
  // undici 8 alone allows HTTP/2 by default.
  const options = { connectTimeout: 2000, allowH2: false, ...defined(pool) }
  try {
    void new Pool(url, options).close()
  } catch (error) {
    throw badArguments(`GroupDispatcher: pool: ${reasonIn(error)}`)
  }
  return options
}
