/**
 * The services of this instance: it holds shares of their keys, and handles the requests for them.
 * - A handler begins only with a valid lease. Any other request gets NOT_OWNER, and its caller may repeat it.
 * - A share moves when its handlers and `onRelease` have ended, unless its lease is lost.
 * - Every request that a handler has begun is answered before BYE.
 */
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { type Codec, tryDecode } from '../../client/values/codec.js'
import { reasonIn, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { aborted } from '../../platform/waits.js'
import { Partition } from '../groups/partition.js'
import type { Lease } from '../lease/lease.js'
import { awaitWithin } from '../lease/once.js'
import { unlessAborted, type WaitOptions } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { servicePath } from './bus-znodes.js'
import { encodeFrame, type Frame, payloadOf, Type } from './frames.js'
import type { Link } from './link.js'
import type { Mesh, Protocol } from './mesh.js'
import { contenderOf, SHARES, shareOf } from './owners.js'

/** Handles a request at the owner of its key. It should end soon after `lease.signal` has aborted. */
// biome-ignore lint/suspicious/noConfusingVoidType: a handler need not answer, and may be asynchronous
export type BusHandler<T> = (key: string, request: T, lease: Lease) => T | void | Promise<T | void>

/** The options of `Bus.serve`. */
export interface ServeOptions extends WaitOptions {
  /**
   * Called when this instance gives up a lease, after its last handler. Save and forget the state of its keys here.
   * The next owner waits for it, unless the lease was lost. An error is logged.
   */
  readonly onRelease?: ((lease: Lease) => unknown) | undefined
}

/** A service in this instance. Returned by `Bus.serve`. */
export interface BusService extends AsyncDisposable {
  /**
   * The lease of a key. Undefined unless this instance owns the key.
   *
   * @example if (rooms.leaseOf(id) === undefined) response.writeHead(421).end()
   */
  leaseOf(key: string): Lease | undefined
  /**
   * Passes the keys to the other instances, and resolves when the handlers have ended. At a limit it rejects with
   * OPERATION_TIMEOUT or ABORTED, and the service still closes.
   *
   * @example await rooms.close({ timeout: 5_000 })
   */
  close(options?: WaitOptions): Promise<void>
}

interface Share {
  readonly lease: Lease
  readonly running: Set<Promise<void>>
}

interface Served<T> {
  readonly handler: BusHandler<T>
  readonly shares: Map<number, Share>
  readonly stop: () => Promise<void>
}

interface Request {
  readonly link: Link
  readonly number: number
}

const RUNNING_MAX = 10_000
const REASON_LENGTH_MAX = 1000

export class Services<T> implements Protocol {
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #mesh: Mesh
  readonly #codec: Codec<T>
  readonly #contender: { readonly name: string; readonly acl: Acl | undefined }
  readonly #served = new Map<string, Served<T>>()
  readonly #running = new Set<Request>()

  constructor(zk: AnyClient, mesh: Mesh, codec: Codec<T>, name: string, acl: Acl | undefined) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#mesh = mesh
    this.#codec = codec
    this.#contender = { name: contenderOf({ id: mesh.id, name }), acl }
  }

  /** @param signal limits the wait until this instance takes part */
  async serve(
    service: string,
    handler: BusHandler<T>,
    options: ServeOptions,
    signal: AbortSignal,
  ): Promise<BusService> {
    const [{ path }, internals] = [this.#mesh, this.#internals]
    if (this.#served.has(service)) throw badArguments(`Bus ${path}: this instance serves ${service} already`, path)
    const warn = (what: string) => (error: unknown) => internals.warn(`${what} ${service} of ${path} failed`, { error })
    const shares = new Map<number, Share>()
    const hold = async (lease: Lease, name: string): Promise<void> => {
      const share: Share = { lease, running: new Set() }
      shares.set(Number(name), share)
      await aborted(lease.signal)
      shares.delete(Number(name))
      await Promise.all(share.running)
      await (async () => options.onRelease?.(lease))().catch(warn('onRelease of the service'))
    }
    const stopping = new AbortController()
    const partition = new Partition(this.#zk, servicePath(path, service), SHARES, this.#contender)
    let run!: Promise<void>
    const joined = new Promise<unknown>((onShares, reject) => {
      run = partition.run(hold, { signal: stopping.signal, onShares })
      run.then(() => reject(new ZooKeeperError('CLOSED', `${service} is closed`, { path })), reject)
    })
    const ended = run
      .catch(error => ['CLOSED', 'SESSION_EXPIRED'].includes(error?.code) || warn('the service')(error))
      .then(() => {
        this.#served.delete(service)
        forgetStop?.()
      })
    const stop = (): Promise<void> => {
      stopping.abort()
      return ended
    }
    const forgetStop = internals.started?.beforeStop(stop)
    this.#served.set(service, { handler, shares, stop })
    await unlessAborted(signal, joined).catch(error => {
      void stop()
      throw error
    })
    const close = (limits: WaitOptions = {}) => awaitWithin(internals, `closing ${service} of ${path}`, limits, stop)
    return { leaseOf: key => heldShare(shares, key)?.lease, close, [Symbol.asyncDispose]: () => close() }
  }

  /** Resolves when all keys are released. */
  stop(): Promise<unknown> {
    return Promise.all([...this.#served.values()].map(({ stop }) => stop()))
  }

  frame(link: Link, { type, number, name, payload }: Frame): void {
    if (type !== Type.REQUEST) return
    const slash = name.indexOf('/')
    const [served, key] = [this.#served.get(name.slice(0, slash)), name.slice(slash + 1)]
    const share = served && heldShare(served.shares, key)
    if (share === undefined) return link.send(encodeFrame(Type.NOT_OWNER, number))
    const request = { link, number }
    if (this.#running.size >= RUNNING_MAX)
      return sendError(request, Type.REFUSED, 'OVERLOADED', `the owner handles ${RUNNING_MAX} requests already`)
    const { value, invalid } = tryDecode(this.#codec, payload, this.#mesh.path)
    if (invalid !== undefined) return sendError(request, Type.REFUSED, invalid.code, invalid.reason)
    const running: Promise<void> = this.#handle(request, () => served!.handler(key, value as T, share.lease)).then(
      () => void share.running.delete(running),
    )
    share.running.add(running)
  }

  /** A closed client has lost its leases, but the handlers may still answer. */
  closing(): Promise<unknown> {
    return this.stop()
  }

  ended(): void {
    for (const request of this.#running) sendError(request, Type.FAILED, 'CONNECTION_LOSS', 'the owner has stopped')
    this.#running.clear()
  }

  async #handle(request: Request, handler: () => ReturnType<BusHandler<T>>): Promise<void> {
    const fail = (code: string, reason: string) => sendError(request, Type.FAILED, code, reason)
    let hasAnswered = false
    this.#running.add(request)
    try {
      const answer = (await handler()) as T | undefined
      hasAnswered = true
      const frame = encodeFrame(Type.ANSWER, request.number, '', payloadOf(this.#codec, answer, this.#mesh.path))
      if (!request.link.offer(frame)) fail('OVERLOADED', 'the answer does not fit into the queue of 8 MiB')
    } catch (error) {
      fail(hasAnswered ? (error as ZooKeeperError).code : 'HANDLER_FAILED', reasonIn(error))
    } finally {
      this.#running.delete(request)
    }
  }
}

/** Reading the signal checks the deadline of the lease. */
function heldShare(shares: ReadonlyMap<number, Share>, key: string): Share | undefined {
  const share = shares.get(shareOf(key))
  return share?.lease.signal.aborted === false ? share : undefined
}

function sendError({ link, number }: Request, type: number, code: string, reason: string): void {
  link.send(encodeFrame(type, number, code, Buffer.from(reason.slice(0, REASON_LENGTH_MAX))))
}
