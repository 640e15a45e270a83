/**
 * The tickets of one `update` or `transact`, by which processes that compete for a znode write in order. Otherwise the
 * one nearest to the leader always wins. docs/internals/design.md "Turns at a znode" has the reasons.
 *
 * - A ticket is a sequential child of the znode's queue. The last call to leave deletes the queue.
 * - One transaction creates all tickets of a call, so no two calls wait for each other.
 * - Safety rests on the call's own checks alone. So a call may delete the tickets of a queue that has stopped moving.
 * - A call that was too slow for its turn asks for a longer one, by the data of its next tickets.
 * - The requests are the client's own: they count neither for its limits nor for `durable()`.
 */
import { ZooKeeperError } from '../../model/errors.js'
import { ANY_VERSION, type CreateRequest, type MultiStep, type Request } from '../../model/messages/request.js'
import type { CreatedResponse, Response } from '../../model/messages/response.js'
import { OPEN_ACL_UNSAFE } from '../../model/tree/acl.js'
import { PERSISTENT_SEQUENTIAL_WITH_TTL, PERSISTENT_WITH_TTL } from '../../model/tree/create-mode.js'
import { joinPath, nameOf, parentOf } from '../../model/tree/path.js'
import { queueOf } from '../../model/tree/ticket-paths.js'
import { formatZxid, ZERO } from '../../model/zxid.js'
import { waitFor } from '../../platform/waits.js'
import { except, replyError } from '../session/reply-error.js'
import type { Session } from '../session/session.js'
import { watchDeletion } from '../streams/deletion.js'
import type { Watches } from '../streams/watches.js'
import { text } from '../values/codec.js'

/** After this time, the leader deletes what a dead process has left in a queue that no other call joins. */
const TTL_MS = 60_000
/** How long a ticket may stay first: twice the attempt of the call that waits, within these limits. */
const FIRST_MS_MIN = 400
const FIRST_MS_MAX = 2000
/** How often a waiting call looks whether its queue moves. */
const CHECK_MS = 100
/** For how many queues a client remembers the first ticket. */
const REMEMBERED_MAX = 1000

/** What the tickets of one client share. */
export interface TicketDependencies {
  readonly session: Session
  readonly watches: Watches
  /** By queue. It outlasts a call, whose timeout may be shorter than the turn of a dead process. */
  readonly firstTickets: Map<string, { readonly id: string; readonly since: number; askedMs?: number }>
  /** The ensemble has refused a TTL znode, as it does with `extendedTypesEnabled: false`. */
  lacksTtl?: boolean
}

export class Tickets {
  readonly #dependencies: TicketDependencies
  readonly #session: Session
  readonly #queues: readonly string[]
  #tickets: readonly string[] = []
  /** The queues in which a later ticket was seen. Its call deletes the queue. */
  readonly #followed = new Set<string>()
  /** The data of the tickets. */
  #askedFor: Uint8Array | null = null
  #hasLeft = false
  #unlisten: (() => void) | undefined
  #wake: (() => void) | undefined

  constructor(dependencies: TicketDependencies, queues: readonly string[]) {
    this.#dependencies = dependencies
    this.#session = dependencies.session
    this.#queues = queues
  }

  has(queue: string): boolean {
    return this.#queues.includes(queue)
  }

  /**
   * Takes the tickets, and resolves when each is first in its queue. If a request fails, it resolves with that error.
   * @param attemptMs the duration of the call's last attempt
   * @param asksForTime whether to ask for a turn that is long enough for such an attempt
   */
  async awaitTurn(attemptMs: number, asksForTime: boolean): Promise<ZooKeeperError | undefined> {
    const firstMs = Math.min(Math.max(2 * attemptMs, FIRST_MS_MIN), FIRST_MS_MAX)
    const neededMs = Math.ceil(1.5 * attemptMs)
    // A function that needs more than the longest turn would only delay the others.
    if (asksForTime && neededMs <= FIRST_MS_MAX) this.#askedFor = text.encode(`${neededMs}`)
    // The deletes of a client that closes must precede the end of its session.
    this.#unlisten = this.#session.held.present?.onEnd(() => this.leave())
    try {
      do await this.#take()
      while (!(await this.#awaitAll(firstMs)))
      return undefined
    } catch (error) {
      this.leave()
      if (error instanceof ZooKeeperError) return error
      throw error
    }
  }

  /** Gives up the tickets, and does not wait for the replies. Idempotent. */
  leave(): void {
    if (this.#hasLeft) return
    this.#hasLeft = true
    this.#unlisten?.()
    this.#wake?.()
    this.#delete(this.#unneeded())
  }

  #unneeded(): string[] {
    return [...this.#tickets, ...this.#queues.filter(queue => !this.#followed.has(queue))]
  }

  async #take(): Promise<void> {
    this.#delete(this.#tickets)
    this.#tickets = []
    const withTtl = this.#dependencies.lacksTtl ? undefined : await except('UNIMPLEMENTED', this.#create(true))
    if (withTtl === undefined) this.#dependencies.lacksTtl = true
    this.#tickets = withTtl ?? (await this.#create(false))
    // The call may have ended before the names of its tickets arrived.
    if (this.#hasLeft) this.#delete(this.#unneeded())
  }

  async #create(hasTtl: boolean): Promise<string[]> {
    for (;;) {
      const queues = this.#queues.map(queue => except('NODE_EXISTS', this.#send(createOf(queue, false, hasTtl))))
      const steps = this.#queues.map(queue => ({ ...createOf(`${queue}/`, true, hasTtl), data: this.#askedFor }))
      // A client that may not create a queue may still join one.
      const [reply] = await Promise.all([this.#send({ kind: 'multi', steps }), Promise.allSettled(queues)])
      const { results } = reply as Extract<Response, { readonly kind: 'multi' }>
      const failure = results.find(result => result.kind === 'error' && result.code !== 'OK')
      if (failure?.kind !== 'error') return results.map(result => (result as CreatedResponse).path)
      await Promise.all(queues)
      // With NO_NODE, another call has deleted a queue between the two requests.
      if (failure.code !== 'NO_NODE') throw replyError(failure, 'create', undefined)
    }
  }

  /** Resolves with false if another call has deleted a ticket. */
  async #awaitAll(firstMs: number): Promise<boolean> {
    for (let waiting = this.#tickets; ; ) {
      const lists = await Promise.all(waiting.map(ticket => this.#earlierThan(ticket)))
      if (!lists.every(earlier => earlier !== undefined)) return false
      waiting = waiting.filter((_, at) => lists[at]!.length > 0)
      if (waiting.length === 0) return true
      const ahead = lists.filter(earlier => earlier.length > 0)
      const deleted = await Promise.all(ahead.map(earlier => this.#deleteIfStalled(earlier, firstMs)))
      if (!deleted.includes(true)) await this.#awaitDeletion(ahead[0]!.at(-1)!)
    }
  }

  async #deleteIfStalled(earlier: readonly string[], firstMs: number): Promise<boolean> {
    const first = this.#dependencies.firstTickets.get(parentOf(earlier[0]!))
    if (first === undefined) return false
    // The next call in the queue acts first. If it is dead too, a later one deletes all earlier tickets at once.
    const lastsMs = (this.#session.channel.clock.now() - first.since) / (earlier.length === 1 ? 1 : 1.5)
    if (lastsMs >= firstMs) first.askedMs ??= await askedMs(this.#session, earlier[0]!)
    if (lastsMs < Math.max(firstMs, first.askedMs ?? 0)) return false
    await Promise.all(earlier.map(path => except('NO_NODE', this.#send(deleteOf(path)))))
    return true
  }

  /** The tickets before this one, in order. Undefined if it is gone. */
  async #earlierThan(ticket: string): Promise<string[] | undefined> {
    const queue = parentOf(ticket)
    const reply = await except('NO_NODE', this.#send({ kind: 'getChildren', path: queue, watch: false }))
    const { children: names = [], stat = undefined } = reply?.kind === 'children' ? reply : {}
    const distance = (name: string): number => compareNames(name, nameOf(ticket))
    if (names.some(name => distance(name) > 0)) this.#followed.add(queue)
    else this.#followed.delete(queue)
    if (!names.includes(nameOf(ticket))) return undefined
    const earlier = names.filter(name => distance(name) < 0).sort(compareNames)
    // The names repeat in a queue that was deleted and created again.
    if (earlier.length > 0) this.#rememberFirst(queue, `${earlier[0]} ${formatZxid(stat!.czxid)}`)
    return earlier.map(name => joinPath(queue, name))
  }

  #rememberFirst(queue: string, id: string): void {
    const { firstTickets } = this.#dependencies
    if (firstTickets.get(queue)?.id !== id) firstTickets.set(queue, { id, since: this.#session.channel.clock.now() })
    if (firstTickets.size > REMEMBERED_MAX) firstTickets.delete(firstTickets.keys().next().value!)
  }

  /** Resolves after CHECK_MS at the latest. */
  #awaitDeletion(path: string): Promise<void> {
    const nothing = (): void => undefined
    return waitFor<void>(this.#session.channel.clock, { ms: CHECK_MS }, nothing, (resolve, failed) => {
      this.#wake = resolve
      if (this.#hasLeft) resolve()
      return watchDeletion(this.#session, this.#dependencies.watches, path, {
        present: nothing,
        gone: () => resolve(),
        failed,
      })
    })
  }

  #send(request: Request): Promise<Response> {
    if (this.#hasLeft) return Promise.reject(new ZooKeeperError('CONNECTION_LOSS', 'a ticket needs a call that waits'))
    return send(this.#session, request)
  }

  /** If a delete fails, another call or the TTL removes the znode. */
  #delete(paths: readonly string[]): void {
    const ignore = (): void => undefined
    for (const path of paths) if (this.#session.attached) this.#session.sendInternal(deleteOf(path), ignore, ignore)
  }
}

/** Whether the first ticket of a queue asks for time. False if the queue is absent or cannot be read. */
export async function firstAsksForTime(session: Session, queue: string): Promise<boolean> {
  try {
    const reply = await send(session, { kind: 'getChildren', path: queue, watch: false })
    const [first] = reply.kind === 'children' ? [...reply.children].sort(compareNames) : []
    return first !== undefined && (await askedMs(session, joinPath(queue, first))) > 0
  } catch (error) {
    if (error instanceof ZooKeeperError) return false
    throw error
  }
}

/** The turn for which a ticket asks, in ms. 0 if it asks for none. */
async function askedMs(session: Session, path: string): Promise<number> {
  const reply = await except('NO_NODE', send(session, { kind: 'getData', path, watch: false }))
  const digits = reply?.kind === 'data' && reply.data !== null ? String.fromCharCode(...reply.data.subarray(0, 9)) : ''
  return Math.min(Number(digits) || 0, FIRST_MS_MAX)
}

function send(session: Session, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    if (!session.attached) throw new ZooKeeperError('CONNECTION_LOSS', 'a ticket needs a connection')
    const answered = ({ response }: { readonly response: Response }): void =>
      response.kind === 'error' ? reject(replyError(response, request.kind, undefined)) : resolve(response)
    session.sendInternal(request, answered, reject)
  })
}

/** Sequence numbers wrap at 2³¹. */
const compareNames = (a: string, b: string): number => (Number(a) - Number(b)) | 0

/** A step that fails with BAD_VERSION while calls queue for the znode. */
export function noQueueStep(path: string): MultiStep {
  return { kind: 'check', path: queueOf(path), version: ANY_VERSION, read: { of: 'absence', zxid: ZERO } }
}

/** The ACL is open, because clients with different identities share a queue. */
function createOf(path: string, sequential: boolean, hasTtl: boolean): CreateRequest {
  const request = { kind: 'create', path, data: null, acl: OPEN_ACL_UNSAFE } as const
  if (!hasTtl) return { ...request, mode: { ephemeral: false, sequential } }
  const mode = sequential ? PERSISTENT_SEQUENTIAL_WITH_TTL : PERSISTENT_WITH_TTL
  return { ...request, mode, lifetime: { kind: 'ttl', ttlMs: TTL_MS } }
}

const deleteOf = (path: string): Request => ({ kind: 'delete', path, version: ANY_VERSION })
