/** Lets the recipe objects of one client share a part while it is in use. A handler may make one for each request. */
import { type ClientInternals, chrootOf, internalsOf } from '../client/session/client-internals.ts'

export class InUse<T> {
  readonly #clients = new WeakMap<ClientInternals, Map<string, T>>()

  /** @param name begins with a path of that client */
  get(zk: object, name: string): T | undefined {
    return this.#clients.get(internalsOf(zk))?.get(`${chrootOf(zk)}\0${name}`)
  }

  /** Returns the function that withdraws the part. */
  offer(zk: object, name: string, part: T): () => void {
    const internals = internalsOf(zk)
    const parts = this.#clients.get(internals) ?? new Map<string, T>()
    const id = `${chrootOf(zk)}\0${name}`
    this.#clients.set(internals, parts.set(id, part))
    return () => {
      if (parts.get(id) === part) parts.delete(id)
    }
  }
}
