/**
 * The calls that the question `clients` makes, in one form for every client library.
 * Each driver uses the cheapest public form of a call: callbacks where the library has them.
 */

/** Called once. The error is falsy after a success. */
export type Done = (error?: unknown) => void

export interface Driver {
  get(path: string, done: Done): void
  exists(path: string, done: Done): void
  children(path: string, done: Done): void
  set(path: string, data: Buffer, done: Done): void
  create(path: string, data: Buffer, done: Done): void
  delete(path: string, done: Done): void
  /** A multi. Absent if the library has none. */
  checkAndSet?(checked: string, path: string, data: Buffer, done: Done): void
  /** Calls `seen` when it has read the data: at first, and after each change. */
  follow(path: string, seen: () => void): void
  close(): Promise<void>
}

export const SESSION_TIMEOUT_MS = 30_000
