/** What one instance of a service needs of a product. */

export interface Product {
  /** Waits for the lock, and resolves with its release. A dead holder keeps it for at most 10 s. */
  lock(name: string): Promise<() => Promise<unknown>>
  /** Stores the setting. It reaches the listener in every instance. */
  set(value: number): Promise<unknown>
  /** Reads the setting from the nearest server, without a cache. */
  read(): Promise<unknown>
  /** Reads a count, adds 1 in the instance, and writes it back. No concurrent update is lost. */
  update?(): Promise<unknown>
  /** Called at most once, and only by the measurements that need it. */
  share?(): Promise<Shared>
  /** Stores a value that no instance listens to. */
  write?(key: string, value: string): Promise<unknown>
  /** Of vivarium: stops the member gracefully. */
  close?(): Promise<unknown>
  /** Starts a worker, and resolves with the way to put an item. */
  queue?(handle: Listener, concurrency: number): Promise<(value: number) => Promise<unknown>>
  /** Of vivarium: the members that vote, those of them that it has a link to or is, and the epoch of their leader. */
  ensemble?(): { readonly voters: number; readonly linked: number; readonly epoch: number; readonly leads: boolean }
}

/** The ways to add 1 to a count from many calls at once. */
export type UpdateKind = 'update' | 'batchedUpdate' | 'increment'

export interface Shared {
  /** Reads the instance's copy of the setting, which the product's notifications keep current. */
  read(): unknown
  /** As `Product.update`, for many calls at once. */
  update(): Promise<unknown>
  /** The same, with code of the application that joins the waiting calls. Absent if `update` does that itself. */
  batchedUpdate?(): Promise<unknown>
  /** The server adds 1, and runs no function of the application. */
  increment?(): Promise<unknown>
}

export type Listener = (value: number) => void

/** @param place the address of its server, the folder or URL of its store, or the variables of `disks` as JSON */
export type OpenProduct = (place: string, changed: Listener) => Promise<Product>

/** For locks without a wait queue. It is the default of redis-semaphore. */
export const RETRY_MS = 10
