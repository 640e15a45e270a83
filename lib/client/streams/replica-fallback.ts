/**
 * Gives a state stream the state of the local replica, marked stale, while its session cannot read (C27, W19).
 *
 * - A starting client reads the replica at once. Otherwise a subscriber waits a second, which outlasts most elections.
 * - All reads for one state are of one zxid. If the replica moves on between them, they are repeated.
 * - The replica knows no identity from `addAuth`. So its refusal ends no stream, which waits for the session.
 */
import type { LookUpRequest } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import { above, USUAL_ELECTION_MS } from '../../model/timing.ts'
import { isAfter, sameZxid, type Zxid } from '../../model/zxid.ts'
import type { Session } from '../session/session.ts'
import type { WatchObserver } from './watches.ts'

const WAIT_MS = above(1000, USUAL_ELECTION_MS)

/** After a read that fails, no read of the same attempt is answered. */
export type ReplicaRead = (request: LookUpRequest, answered: (response: Response, zxid: Zxid) => void) => void

export interface ReplicaReader<V> {
  /** Reads one state, calls `found` with it, and emits it to all subscribers. */
  readReplica(read: ReplicaRead, found: (state: V) => void): void
}

export class ReplicaFallback<V extends { readonly zxid: Zxid }> implements WatchObserver {
  readonly #session: Session
  readonly #stream: ReplicaReader<V>
  readonly #isAwaited: () => boolean
  /** Cancels the timer or the reads. Undefined while there are none. */
  #cancel: (() => void) | undefined
  /** The replica's state, until the session may have a newer one. */
  #state: V | undefined

  /** @param isAwaited whether a subscriber has no state yet. */
  constructor(session: Session, stream: ReplicaReader<V>, isAwaited: () => boolean) {
    this.#session = session
    this.#stream = stream
    this.#isAwaited = isAwaited
  }

  start(): void {
    if (this.#session.isStarting) this.#read()
    else this.#readLater()
  }

  /** The state for a further subscriber. If there is none, the subscriber's wait begins. */
  current(): V | undefined {
    const state = this.#state
    if (state !== undefined && !isAfter(this.#session.lastZxidSeen, state.zxid)) return state
    this.#readLater()
    return undefined
  }

  event(): void {
    this.#state = undefined
  }

  resumed(): void {
    this.#state = undefined
  }

  suspended(): void {
    if (this.#isAwaited()) this.#readLater()
  }

  ended(): void {
    this.#cancel?.()
  }

  #readLater(): void {
    const { channel, current } = this.#session
    if (current || this.#cancel !== undefined || channel.readReplica === undefined) return
    this.#cancel = channel.clock.schedule(WAIT_MS, () => {
      this.#cancel = undefined
      if (this.#isAwaited()) this.#read()
    })
  }

  #read(): void {
    let first: Zxid | undefined
    let isOver = false
    const end = (): void => {
      isOver = true
      this.#cancel = undefined
    }
    const read: ReplicaRead = (request, answered) =>
      this.#session.readReplica(request, answer => {
        if (isOver) return
        first ??= answer?.zxid
        if (answer === undefined || !sameZxid(answer.zxid, first!)) {
          end()
          this.#readLater()
        } else if (answer.response.kind === 'error' && answer.response.code === 'NO_AUTH') end()
        else answered(answer.response, answer.zxid)
      })
    this.#cancel = end
    this.#stream.readReplica(read, state => {
      end()
      this.#state = state
    })
  }
}
