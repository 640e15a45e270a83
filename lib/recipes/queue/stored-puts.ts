/**
 * Keeps an item from running before the store has its put. A crash could otherwise undo a put that has had effects.
 * - The taker waits with its claim, so a key that gets one put after another still has its turn.
 * - If the store is late, the taker gives the claim up, and skips the later puts. So the stored items go on.
 */
import { type Observable, Subject } from 'rxjs'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { hasCode } from '../../model/errors.ts'
import { onSettled, waitFor } from '../../platform/waits.ts'

const LATE_MS = 1000

export class StoredPuts {
  readonly #internals: ClientInternals
  readonly #skipped = new Set<string>()
  readonly #skipEnds = new Subject<undefined>()
  /** The store has all puts up to this zxid. */
  #stored = 0n
  /** The first put that it is known to lack. */
  #late: bigint | undefined
  /** The waits for the store. One outlasts its claim if that is given up. */
  #pending = 0
  #waits = new AbortController()

  constructor(internals: ClientInternals) {
    this.#internals = internals
  }

  /** Emits when the skipped items may be claimed. */
  get skipEnds(): Observable<undefined> {
    return this.#skipEnds
  }

  skips(id: string): boolean {
    return this.#skipped.has(id)
  }

  /** Whether an item with this put may be claimed. If not, it is skipped. */
  admits(id: string, put: bigint): boolean {
    if (this.#late === undefined || put < this.#late) return true
    this.#skipped.add(id)
    return false
  }

  /** Call it beside the claim, so the question to the leader shares its round trip. `wait` reports a failure. */
  ask(put: bigint): void {
    if (put > this.#stored && this.#pending === 0) this.#begin(put).catch(() => undefined)
  }

  #begin(put: bigint): Promise<void> {
    this.#pending++
    return this.#internals.durability.stored(put, this.#waits.signal).finally(() => this.#pending--)
  }

  /** Resolves with false if the store is late, or a restore has lost the put. */
  async wait(put: bigint, signal: AbortSignal): Promise<boolean> {
    if (put <= this.#stored) return true
    const { clock } = this.#internals
    const stored = this.#begin(put)
    const atLimit = (): boolean => {
      signal.throwIfAborted()
      if (this.#late === undefined || put < this.#late) this.#late = put
      const end = () => this.#endSkips()
      onSettled(stored, end, end)
      return false
    }
    const isStored = await waitFor<boolean>(clock, { ms: LATE_MS, signal }, atLimit, (resolve, reject) =>
      onSettled(
        stored,
        () => resolve(true),
        error => (hasCode(error, 'CONNECTION_LOSS') ? resolve(false) : reject(error)),
      ),
    )
    if (isStored && put > this.#stored) this.#stored = put
    return isStored
  }

  /** Call it when the taker has no request left. */
  stopWaiting(): void {
    if (this.#pending === 0) return
    this.#waits.abort()
    this.#waits = new AbortController()
  }

  #endSkips(): void {
    this.#late = undefined
    this.#skipped.clear()
    this.#skipEnds.next(undefined)
  }
}
