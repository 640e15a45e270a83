/**
 * The callbacks of `Channel.onStopped`: those of clients that are between two attachments.
 * Before: host/local-channel.ts, thread/thread-channels.ts. After: attachments.ts.
 */
export class StopListeners {
  readonly #callbacks = new Set<() => void>()

  /** Returns a function that removes the callback. */
  readonly add = (callback: () => void): (() => void) => {
    this.#callbacks.add(callback)
    return () => void this.#callbacks.delete(callback)
  }

  /** A callback that is added meanwhile is not called. */
  notify(): void {
    for (const callback of [...this.#callbacks]) callback()
  }
}
