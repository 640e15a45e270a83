/** What a shared value and a shared map have in common: the state and the lifetime of their mirror. */
import type { Observable } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.ts'
import type { Mirror, MirrorState } from '../mirror/mirror.ts'
import type { ZnodeWriter } from './znode-writer.ts'

/** The members that `SharedValue` and `SharedMap` both have. */
export class SharedZnodes implements AsyncDisposable {
  /** The path of the value, or of the parent of the map's entries. */
  readonly path: string
  /** Resolves when the data are loaded. Rejects if the client ends first. @example await stock.ready */
  readonly ready: Promise<void>
  readonly #mirror: Mirror<unknown>
  readonly #writer: ZnodeWriter

  /** @internal */
  constructor(mirror: Mirror<unknown>, writer: ZnodeWriter) {
    this.path = mirror.path
    this.ready = mirror.ready
    this.#mirror = mirror
    this.#writer = writer
  }

  /** `stale` if newer values may exist, as in an outage. @example if (stock.state !== 'live') … */
  get state(): MirrorState {
    return this.#mirror.state
  }

  /** The state now and whenever it changes. @example stock.state$.subscribe(console.log) */
  get state$(): Observable<MirrorState> {
    return this.#mirror.state$
  }

  /**
   * The errors of the znodes whose data are invalid, by key, now and whenever that changes. A shared value has the key
   * ''. Reads keep the last valid value, `update` rejects, and `set` repairs the znode.
   *
   * @example shows.invalid$.subscribe(invalid => alert.set(invalid.size > 0))
   */
  get invalid$(): Observable<ReadonlyMap<string, ZooKeeperError>> {
    return this.#mirror.invalid$
  }

  /**
   * Waits for the earlier writes, and then stops following the data. Streams complete, the last values stay, and later
   * writes reject with CLOSED. The client stays open.
   *
   * @example await stock.close()
   */
  async close(): Promise<void> {
    await this.#writer.close()
    await this.#mirror.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
