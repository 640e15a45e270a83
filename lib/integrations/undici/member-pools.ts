/**
 * One pool of connections for each address of a group's healthy members, and their round robin.
 * - The pool of a departed member gets no further request. It closes when its requests have ended.
 * - A member whose connection has failed comes last for a while.
 */
import { type Dispatcher, Pool } from 'undici'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import type { GroupMember } from '../../recipes/groups/group.ts'

/** A dead machine stays a member until its session expires, and each attempt to connect to it takes a timeout. */
const AVOID_MS = 5000

export class MemberPools {
  readonly #internals: ClientInternals
  readonly #protocol: string
  readonly #options: Pool.Options
  readonly #skipped = new WeakSet<GroupMember<unknown>>()
  readonly #failedAt = new WeakMap<Pool, number>()
  readonly #connectionErrors = new WeakSet<Error>()
  readonly #closing = new Map<Pool, Promise<void>>()
  readonly #events: Dispatcher
  #byOrigin = new Map<string, Pool>()
  #byName = new Map<string, Pool | undefined>()
  #pools: readonly Pool[] = []
  #turn: number

  /** @param protocol `http:` or `https:`, for an address without one. With `https:`, no member may use `http:`. */
  constructor(internals: ClientInternals, protocol: string, options: Pool.Options, events: Dispatcher) {
    this.#internals = internals
    this.#protocol = protocol
    this.#options = options
    this.#events = events
    // Processes that start together do not all begin with the first member.
    this.#turn = internals.random.uint32()
  }

  get size(): number {
    return this.#pools.length
  }

  update(members: readonly GroupMember<unknown>[]): void {
    const former = this.#byOrigin
    const origins = new Set(members.flatMap(member => this.#originOf(member) ?? []))
    this.#byOrigin = new Map([...origins].map(origin => [origin, former.get(origin) ?? this.#open(origin)]))
    this.#byName = new Map(members.map(member => [member.name, this.#byOrigin.get(this.#originOf(member) ?? '')]))
    this.#pools = [...this.#byOrigin.values()]
    for (const [origin, pool] of former) if (!origins.has(origin)) this.#retire(pool)
  }

  /** The pool whose turn it is. Undefined if all are in `tried`. */
  next(tried: ReadonlySet<Pool>): Pool | undefined {
    const now = this.#internals.clock.now()
    let avoided: Pool | undefined
    for (let left = this.size; left > 0; left -= 1) {
      this.#turn = (this.#turn + 1) % this.size
      const pool = this.#pools[this.#turn]!
      if (tried.has(pool)) continue
      if (now - (this.#failedAt.get(pool) ?? Number.NEGATIVE_INFINITY) >= AVOID_MS) return pool
      avoided ??= pool
    }
    return avoided
  }

  /** Undefined unless a healthy member with an address has this name. */
  of(name: string): Pool | undefined {
    return this.#byName.get(name)
  }

  /** Whether a pool has failed to connect with this error. A pool reports that just after failing its requests. */
  isConnectionError(error: Error): boolean {
    return this.#connectionErrors.has(error)
  }

  /** Resolves when all requests have ended. */
  async close(): Promise<void> {
    this.update([])
    await Promise.all(this.#closing.values())
  }

  /** Fails all requests with `error`. */
  async destroy(error: Error): Promise<void> {
    this.update([])
    await Promise.all([...this.#closing.keys()].map(pool => pool.destroy(error)))
  }

  #originOf(member: GroupMember<unknown>): string | undefined {
    const { address = '', health, path } = member
    if (health === 'down') return undefined
    const url = parseOrigin(address.includes('://') ? address : `${this.#protocol}//${address}`)
    if (url?.protocol === 'https:' || url?.protocol === this.#protocol) return url.origin
    if (!this.#skipped.has(member)) {
      const wanted = `host:port or ${this.#protocol}//host:port`
      this.#internals.warn(`the member ${path} gets no requests: its address must be ${wanted}`, { path })
    }
    this.#skipped.add(member)
    return undefined
  }

  #open(origin: string): Pool {
    const pool = new Pool(origin, this.#options)
    // As undici's Agent reports those of its pools.
    const events = this.#events
    pool.on('connect', (url, targets) => events.emit('connect', url, [events, ...targets]))
    pool.on('disconnect', (url, targets, error) => events.emit('disconnect', url, [events, ...targets], error))
    return pool.on('connectionError', (url, targets, error) => {
      this.#connectionErrors.add(error)
      this.#failedAt.set(pool, this.#internals.clock.now())
      events.emit('connectionError', url, [events, ...targets], error)
    })
  }

  #retire(pool: Pool): void {
    const forget = (): void => void this.#closing.delete(pool)
    // `close` rejects only for a pool that is destroyed already.
    this.#closing.set(pool, pool.close().then(forget, forget))
  }
}

/** Undefined unless the text is an HTTP origin: no credentials, path or query. */
export function parseOrigin(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined
  return url !== undefined && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/` ? url : undefined
}
