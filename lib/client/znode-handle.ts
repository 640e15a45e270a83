/** The handle that `client.at(path)` returns. */
import type { Observable } from 'rxjs'
import type { ClientReads, Data } from './api/reads.ts'
import type { ClientStreams } from './api/streams.ts'
import type { ClientWrites, CreateOptions, DeleteOptions, SetOptions, UpsertOptions } from './api/writes.ts'
import type { ReadOptions } from './calls/freshness.ts'
import type { ChildrenState, DataState, ExistsState } from './streams/streams.ts'
import type { CallOptions } from './values/client-options.ts'
import type { Stat } from './values/stat.ts'

type ZnodeCalls<T> = ClientReads<T> & ClientWrites<T> & ClientStreams<T>

/**
 * One znode of a client, with its own codec and type. It has the client's calls without the path argument. It is
 * stateless, and usable as long as the client.
 *
 * @example
 * const limit = zk.at('/config/limit', json as Codec<number>)
 * await limit.set(10, { upsert: true })
 * limit.data$.subscribe(({ value }) => …)
 */
export class ZnodeHandle<T> {
  readonly path: string
  readonly #client: ZnodeCalls<T>

  /** @internal Handles come from `client.at(…)`. */
  constructor(client: ZnodeCalls<T>, path: string) {
    this.#client = client
    this.path = path
  }

  /** See `Client.create`. @example await limit.create(10, { parents: true }) */
  create(value?: T, options?: CreateOptions): Promise<string> {
    return this.#client.create(this.path, value, options)
  }

  /** See `Client.get`. @example const { value } = await limit.get() */
  get(options?: ReadOptions): Promise<Data<T>> {
    return this.#client.get(this.path, options)
  }

  /** See `Client.exists`. @example const stat = await limit.exists() */
  exists(options?: ReadOptions): Promise<Stat | undefined> {
    return this.#client.exists(this.path, options)
  }

  /** See `Client.set`. @example await limit.set(11, { version: 0 }) */
  set(value: T | undefined, options?: SetOptions): Promise<Stat> {
    return this.#client.set(this.path, value, options)
  }

  /** See `Client.update`. @example await limit.update(value => (value ?? 0) + 1, { upsert: true }) */
  update(
    change: (value: T | undefined, stat: Stat | undefined) => T | undefined | Promise<T | undefined>,
    options: UpsertOptions,
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }>
  /** See `Client.update`. @example await limit.update(value => (value ?? 0) + 1) */
  update(
    change: (value: T | undefined, stat: Stat) => T | undefined | Promise<T | undefined>,
    options?: CallOptions,
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }>
  update(
    change: (value: T | undefined, stat: Stat) => T | undefined | Promise<T | undefined>,
    options?: CallOptions,
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }> {
    return this.#client.update(this.path, change, options)
  }

  /** See `Client.delete`. @example await limit.delete({ ifExists: true }) */
  delete(options?: DeleteOptions): Promise<void> {
    return this.#client.delete(this.path, options)
  }

  /** See `Client.getChildren`. @example const names = await jobs.getChildren() */
  getChildren(options?: ReadOptions): Promise<string[]> {
    return this.#client.getChildren(this.path, options)
  }

  /** See `Client.data$`. @example limit.data$.subscribe(({ value }) => …) */
  get data$(): Observable<DataState<T>> {
    return this.#client.data$(this.path)
  }

  /** See `Client.exists$`. @example limit.exists$.subscribe(({ exists }) => …) */
  get exists$(): Observable<ExistsState> {
    return this.#client.exists$(this.path)
  }

  /** See `Client.children$`. @example jobs.children$.subscribe(({ children }) => …) */
  get children$(): Observable<ChildrenState> {
    return this.#client.children$(this.path)
  }
}
