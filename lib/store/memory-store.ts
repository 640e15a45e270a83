/** A store in the memory of one process, for tests. It uses no timer and no randomness. */
import { checkName } from './object-name.ts'
import type { ProcessState, Store, StoredObject } from './store.ts'

/**
 * The objects that several peers of one test share. Each peer gets its own `open()`.
 *
 * @example
 * const shared = new MemoryStore()
 * const [first, second] = [shared.open(), shared.open()]
 */
export class MemoryStore {
  readonly #maxBytes: number
  readonly #objects = new Map<string, StoredObject>()
  readonly #processes = new Map<string, ProcessState>()
  #writes = 0

  /** @param options.maxBytes the most bytes of one object. @default 1048576 */
  constructor(options: { readonly maxBytes?: number | undefined } = {}) {
    this.#maxBytes = options.maxBytes ?? 1024 * 1024
  }

  /** The names of all objects, sorted. */
  names(): string[] {
    return [...this.#objects.keys()].sort()
  }

  /** The store of one process. After its `close()`, that process counts as ended. */
  open(): Store {
    const own: string[] = []
    const check = (name: string, signal: AbortSignal) => {
      checkName(name)
      signal.throwIfAborted()
    }
    return {
      maxBytes: this.#maxBytes,
      traits: { isInMemory: true },
      read: async (name, signal) => {
        check(name, signal)
        const object = this.#objects.get(name)
        return object && { data: new Uint8Array(object.data), version: object.version }
      },
      write: async (name, data, expected, signal) => {
        check(name, signal)
        if (data.length > this.#maxBytes) throw new RangeError(`an object holds at most ${this.#maxBytes} bytes`)
        if (this.#objects.get(name)?.version !== expected) return undefined
        const version = String(++this.#writes)
        this.#objects.set(name, { data: new Uint8Array(data), version })
        return version
      },
      delete: async (name, signal) => {
        check(name, signal)
        this.#objects.delete(name)
      },
      hasObject: async (name, signal) => {
        check(name, signal)
        return this.#objects.has(name)
      },
      processes: {
        register: async () => {
          const id = `process-${this.#processes.size + 1}`
          this.#processes.set(id, 'running')
          own.push(id)
          return id
        },
        stateOf: async id => this.#processes.get(id) ?? 'missing',
      },
      close: async () => {
        for (const id of own) this.#processes.set(id, 'ended')
      },
    }
  }
}
