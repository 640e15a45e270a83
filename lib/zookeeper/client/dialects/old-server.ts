/**
 * The dialect of ZooKeeper 3.4 and 3.5: emulates persistent watches, `multiRead` and `countDescendants` with reads.
 *
 * - Later requests wait for one that takes several round trips, so requests take effect in order (C2).
 * - Later responses wait while an event is processed, so the event precedes any response that shows its change (W1).
 */
import type { ChannelEvent } from '../../../client/channel/channel.js'
import type { AddWatchMode, ClientRequest, ReadStep } from '../../../model/messages/request.js'
import { DONE, errorResponse, type ReadStepResponse } from '../../../model/messages/response.js'
import type { WatchEvent } from '../../../model/messages/watch-event.js'
import { joinPath } from '../../../model/tree/path.js'
import { sameZxid, ZERO, type Zxid } from '../../../model/zxid.js'
import type { Answer, Answered } from '../wire-connection.js'
import type { Send } from './dialect.js'
import { OneShotWatches } from './one-shot-watches.js'

/** A `multiRead` fails if its steps keep changing during this many reads. */
const READINGS_MAX = 100

export class OldServer {
  readonly #send: Send
  readonly #tell: (event: ChannelEvent) => void
  readonly #watches = new OneShotWatches(request => this.#ask(request))
  #sending: Promise<unknown> = Promise.resolve()
  #telling: Promise<unknown> = Promise.resolve()
  #zxid: Zxid = ZERO

  constructor(send: Send, tell: (event: ChannelEvent) => void) {
    this.#send = send
    this.#tell = tell
  }

  send(request: ClientRequest, answered: Answered): void {
    const inTurn: Answered = (answer, zxid) => void this.#inTurn(() => answered(answer, zxid))
    this.#sending = this.#sending.then(async () => {
      const made = this.#make(request)
      if (made === undefined) this.#send(request, inTurn)
      else inTurn(await made, this.#zxid)
    })
  }

  event(fired: WatchEvent): void {
    void this.#inTurn(() => this.#watches.fired(fired, event => this.#tell({ ...event, readAt: this.#zxid })))
  }

  #inTurn(work: () => unknown): Promise<unknown> {
    this.#telling = this.#telling.then(work)
    return this.#telling
  }

  /** Undefined for a request that needs no emulation. */
  #make(request: ClientRequest): Promise<Answer> | undefined {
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
    await this.#ask({ kind: 'ping' })
    await this.#inTurn(work)
    return DONE
  }

  /** If two consecutive reads agree, their result is a consistent snapshot. */
  async #multiRead(steps: readonly ReadStep[]): Promise<Answer> {
    if (steps.length === 0) await this.#ask({ kind: 'ping' })
    const read = () => Promise.all(steps.map(step => this.#ask(step) as Promise<ReadStepResponse>))
    for (let readings = 0; readings < READINGS_MAX; readings += 2) {
      const [first, results] = await Promise.all([read(), read()])
      if (results.every((result, at) => sameZxid(changedAt(result), changedAt(first[at]!))))
        return { kind: 'multiRead', results }
    }
    return errorResponse('OPERATION_TIMEOUT')
  }

  async #count(path: string): Promise<Answer> {
    const listed = await this.#ask({ kind: 'getChildren', path, watch: false })
    if (listed.kind !== 'children') return listed
    let count = 0
    for (const below of await Promise.all(listed.children.map(name => this.#count(joinPath(path, name))))) {
      if (below.kind === 'count') count += 1 + below.count
      else if (below.kind !== 'error' || below.code !== 'NO_NODE') return below
    }
    return { kind: 'count', count }
  }

  /** Never settles if the connection ends. Only this object awaits it. */
  #ask(request: ClientRequest): Promise<Answer> {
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
