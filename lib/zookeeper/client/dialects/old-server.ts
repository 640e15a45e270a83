/**
 * The dialect of ZooKeeper 3.4 and 3.5: emulates persistent watches, `multiRead` and `countDescendants` with reads.
 *
 * - Later requests wait for one that takes several round trips, so requests take effect in order (C2).
 * - Later responses wait while an event is processed, so the event precedes any response that shows its change (W1).
 */
import type { ChannelEvent } from '../../../client/channel/channel.ts'
import type { AddWatchMode, ClientRequest, ReadStep } from '../../../model/messages/request.ts'
import { DONE, errorResponse, type ReadStepResponse } from '../../../model/messages/response.ts'
import type { WatchEvent } from '../../../model/messages/watch-event.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { sameZxid, ZERO, type Zxid } from '../../../model/zxid.ts'
import type { Answer, Answered } from '../wire-connection.ts'
import type { Send } from './dialect.ts'
import { OneShotWatches } from './one-shot-watches.ts'

/** A `multiRead` fails if its steps keep changing during this many reads. */
const READINGS_MAX = 100

export class OldServer {
  readonly #send: Send
  readonly #emit: (event: ChannelEvent) => void
  readonly #watches = new OneShotWatches(request => this.#request(request))
  #sending: Promise<unknown> = Promise.resolve()
  #emitting: Promise<unknown> = Promise.resolve()
  #zxid: Zxid = ZERO

  constructor(send: Send, emit: (event: ChannelEvent) => void) {
    this.#send = send
    this.#emit = emit
  }

  send(request: ClientRequest, answered: Answered): void {
    const inOrder: Answered = (answer, zxid) => void this.#inOrder(() => answered(answer, zxid))
    this.#sending = this.#sending.then(async () => {
      const made = this.#emulate(request)
      if (made === undefined) this.#send(request, inOrder)
      else inOrder(await made, this.#zxid)
    })
  }

  event(fired: WatchEvent): void {
    void this.#inOrder(() => this.#watches.fired(fired, event => this.#emit({ ...event, readAt: this.#zxid })))
  }

  #inOrder(work: () => unknown): Promise<unknown> {
    this.#emitting = this.#emitting.then(work)
    return this.#emitting
  }

  /** Undefined for a request that needs no emulation. */
  #emulate(request: ClientRequest): Promise<Answer> | undefined {
    const watches = this.#watches
    switch (request.kind) {
      case 'addWatch':
        return this.#change(() => watches.add([request.path], request.mode))
      case 'removeWatches':
        return this.#change(() => watches.remove(request.path, request.type as AddWatchMode))
      case 'setWatches':
        return this.#change(async () => {
          await watches.add(request.persistent, 'persistent')
          await watches.add(request.persistentRecursive, 'persistentRecursive')
        })
      case 'multiRead':
        return this.#multiRead(request.steps)
      case 'countDescendants':
        return this.#count(request.path)
      default:
        return undefined
    }
  }

  /** The ping flushes the responses to earlier requests. */
  async #change(work: () => unknown): Promise<Answer> {
    await this.#request({ kind: 'ping' })
    await this.#inOrder(work)
    return DONE
  }

  /** If two consecutive reads agree, their result is a consistent snapshot. */
  async #multiRead(steps: readonly ReadStep[]): Promise<Answer> {
    if (steps.length === 0) await this.#request({ kind: 'ping' })
    const read = () => Promise.all(steps.map(step => this.#request(step) as Promise<ReadStepResponse>))
    for (let readings = 0; readings < READINGS_MAX; readings += 2) {
      const [first, results] = await Promise.all([read(), read()])
      if (results.every((result, at) => sameZxid(changedAt(result), changedAt(first[at]!))))
        return { kind: 'multiRead', results }
    }
    return errorResponse('OPERATION_TIMEOUT')
  }

  async #count(path: string): Promise<Answer> {
    const listed = await this.#request({ kind: 'getChildren', path, watch: false })
    if (listed.kind !== 'children') return listed
    let count = 0
    for (const below of await Promise.all(listed.children.map(name => this.#count(joinPath(path, name))))) {
      if (below.kind === 'count') count += 1 + below.count
      else if (below.kind !== 'error' || below.code !== 'NO_NODE') return below
    }
    return { kind: 'count', count }
  }

  /** Never settles if the connection ends. Only this object awaits it. */
  #request(request: ClientRequest): Promise<Answer> {
    return new Promise(resolve =>
      this.#send(request, (answer, zxid) => {
        this.#zxid = zxid
        resolve(answer)
      }),
    )
  }
}

function changedAt(result: ReadStepResponse): Zxid {
  if (result.kind === 'data') return result.stat.mzxid
  return result.kind === 'children' ? result.stat.pzxid : ZERO
}
