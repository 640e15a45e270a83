/**
 * The callbacks of `Channel.onStopped`, for clients that are between attachments.
 * A client may learn of its lost attachment only after the replica has stopped, so a late callback is called too.
 */
export class StopListeners {
  readonly #callbacks = new Set<() => void>()
  #hasStopped = false

  /** Never calls back before it returns. Returns a function that removes the callback. */
  readonly add = (callback: () => void): (() => void) => {
    this.#callbacks.add(callback)
    if (this.#hasStopped) queueMicrotask(() => this.#call(callback))
    return () => void this.#callbacks.delete(callback)
  }

  notify(): void {
    this.#hasStopped = true
    for (const callback of [...this.#callbacks]) this.#call(callback)
  }

  #call(callback: () => void): void {
    if (this.#callbacks.delete(callback)) callback()
  }
}
