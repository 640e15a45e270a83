/** A typed map with one child znode for each entry. The cost of a change does not depend on the number of entries. */
import type { Observable, Subject } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import type { TransactionView } from '../calls/transaction-view.js'
import type { Mirror } from '../mirror/mirror.js'
import type { ClientInternals } from '../session/client-internals.js'
import { inSubscriberContext, rxjs } from '../streams/rxjs.js'
import type { CallOptions } from '../values/client-options.js'
import { deepFreeze, type Frozen } from '../values/frozen.js'
import { keyOfName, nameOfKey } from './key-names.js'
import { SharedZnodes } from './shared-znodes.js'
import type { ZnodeWriter } from './znode-writer.js'

/** A shared map as one transaction sees it. Its writes take effect at the commit. */
export interface SharedMapView<T, Input = T> {
  /** A copy of the value, with the transaction's own writes. Rejects with INVALID_DATA or CODEC_ERROR. */
  get(key: string): Promise<T | undefined>
  /** Whether `get` finds a value. */
  has(key: string): Promise<boolean>
  /** Needs no `await`. After a `get`, it keeps untouched and unknown fields. Throws what `SharedMap.set` refuses. */
  set(key: string, value: Input): void
  /** As `SharedMap.update`. */
  update(key: string, change: (value: T | undefined) => T): Promise<Frozen<T>>
  /** Needs no `await`. The key may be missing. */
  delete(key: string): void
}

/**
 * A map that all instances share. Its reads are synchronous, and work in an outage. A key is any string of up to 1,024
 * characters. `T` is what readers get, and `Input` is what the schema takes.
 *
 * @example
 * const shows = await sharedMap(zk, '/shows', { schema: z.object({ free: z.number() }) })
 * await shows.set('late', { free: 9 })
 * for (const [name, { free }] of shows) console.log(name, free)
 */
export class SharedMap<T, Input = T> extends SharedZnodes implements ReadonlyMap<string, Frozen<T>> {
  readonly #mirror: Mirror<unknown>
  readonly #writer: ZnodeWriter
  readonly #entries = new Map<string, Frozen<T>>()
  readonly #changes: Subject<ReadonlyMap<string, Frozen<T> | undefined>>
  /** Undefined after the first warning. */
  #warn: ClientInternals['warn'] | undefined
  #sorted: readonly (readonly [string, Frozen<T>])[] | undefined

  /** @internal It comes from `sharedMap(…)`. */
  constructor(mirror: Mirror<unknown>, writer: ZnodeWriter, warn: ClientInternals['warn']) {
    super(mirror, writer)
    const { Subject } = rxjs()
    this.#mirror = mirror
    this.#writer = writer
    this.#warn = warn
    this.#changes = new Subject()
    mirror.followNames(names => this.#apply(names))
  }

  get size(): number {
    return this.#entries.size
  }

  /** The frozen value of a key. @example shows.get('late')?.free */
  get(key: string): Frozen<T> | undefined {
    return this.#entries.get(key)
  }

  has(key: string): boolean {
    return this.#entries.has(key)
  }

  /** Sorted by key. All entries are of one moment, even if the loop awaits. @example new Map(shows.entries()) */
  *entries(): Generator<[string, Frozen<T>], undefined> {
    this.#sorted ??= [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1))
    for (const [key, value] of this.#sorted) yield [key, value]
  }

  *keys(): Generator<string, undefined> {
    for (const [key] of this) yield key
  }

  *values(): Generator<Frozen<T>, undefined> {
    for (const [, value] of this) yield value
  }

  forEach(callback: (value: Frozen<T>, key: string, map: this) => void, thisArg?: unknown): void {
    for (const [key, value] of this) callback.call(thisArg, value, key, this)
  }

  [Symbol.iterator](): Generator<[string, Frozen<T>], undefined> {
    return this.entries()
  }

  /** The entries as an object, for `JSON.stringify`. @example response.json(shows) */
  toJSON(): Record<string, Frozen<T>> {
    return Object.fromEntries(this)
  }

  /** The value of a key now and whenever it changes. @example shows.value$('late').subscribe(console.log) */
  value$(key: string): Observable<Frozen<T> | undefined> {
    return this.#mirror.value$(nameOfKey(key)) as Observable<Frozen<T> | undefined>
  }

  /**
   * All entries once they are loaded, and then those that change. A deleted key has the value undefined. The changes of
   * one transaction come together.
   *
   * @example shows.changes$.subscribe(changes => changes.forEach((show, name) => console.log(name, show)))
   */
  get changes$(): Observable<ReadonlyMap<string, Frozen<T> | undefined>> {
    const { Observable } = rxjs()
    // The states say when the entries are loaded, and how the stream ends.
    return this.state$.pipe(
      states =>
        new Observable<ReadonlyMap<string, Frozen<T> | undefined>>(subscriber => {
          let hasBegun = false
          const next = (state: string): void => {
            if (hasBegun || state === 'loading') return
            hasBegun = true
            subscriber.add(inSubscriberContext(this.#changes).subscribe(changes => subscriber.next(changes)))
            subscriber.next(new Map(this))
          }
          return states.subscribe({
            next,
            error: error => subscriber.error(error),
            complete: () => subscriber.complete(),
          })
        }),
    )
  }

  override get invalid$(): Observable<ReadonlyMap<string, ZooKeeperError>> {
    const { map } = rxjs()
    return super.invalid$.pipe(map(all => new Map(Array.from(all, ([name, error]) => [keyOfName(name)!, error]))))
  }

  /**
   * As `SharedValue.set`, for one key. Rejects with BAD_ARGUMENTS for a key that is no string or too long.
   *
   * @example await shows.set('late', { free: 9 })
   */
  async set(key: string, value: Input, options: CallOptions = {}): Promise<void> {
    return await this.#writer.set(this.#pathOf(key), value, this.get(key), options)
  }

  /**
   * As `SharedValue.update`, for one key. `change` gets undefined if the key is missing.
   *
   * @example const count = await visits.update('home', (count = 0) => count + 1)
   */
  async update(key: string, change: (value: T | undefined) => T, options: CallOptions = {}): Promise<Frozen<T>> {
    return await this.#writer.update(this.#pathOf(key), change, options)
  }

  /** Resolves with whether the key's znode existed. Rejects as `set` does. @example await shows.delete('late') */
  async delete(key: string, options: CallOptions = {}): Promise<boolean> {
    return await this.#writer.delete(this.#pathOf(key), options)
  }

  /**
   * The map as part of a transaction. Throws BAD_ARGUMENTS if the view has another chroot, or has ended.
   *
   * @example await zk.transact(view => { shows.in(view).delete('early'); shows.in(view).set('late', { free: 9 }) })
   */
  in<U>(view: TransactionView<U>): SharedMapView<T, Input> {
    const znodes = this.#writer.in(view)
    return {
      get: key => znodes.get(this.#pathOf(key)),
      has: async key => await znodes.has(this.#pathOf(key)),
      set: (key, value) => znodes.set(this.#pathOf(key), value),
      update: (key, change) => znodes.update(this.#pathOf(key), change),
      delete: key => znodes.delete(this.#pathOf(key)),
    }
  }

  #pathOf(key: string): string {
    return joinPath(this.path, nameOfKey(key))
  }

  #apply(names: Iterable<string>): void {
    const changes = this.#changes.observed ? new Map<string, Frozen<T> | undefined>() : undefined
    for (const name of names) {
      const key = keyOfName(name)
      if (key === undefined && name !== '' && !name.includes('/')) this.#warnOfName(name)
      const value = this.#mirror.get(name) as Frozen<T> | undefined
      if (key === undefined || Object.is(value, this.#entries.get(key))) continue
      if (value === undefined) this.#entries.delete(key)
      else this.#entries.set(key, value)
      this.#sorted = undefined
      changes?.set(key, value)
    }
    if (changes !== undefined && changes.size > 0) this.#changes.next(deepFreeze(changes))
  }

  #warnOfName(name: string): void {
    const message = 'a shared map leaves out a znode whose name is too long, or has a % that is not written as %25'
    this.#warn?.(message, { path: joinPath(this.path, name) })
    this.#warn = undefined
  }
}
