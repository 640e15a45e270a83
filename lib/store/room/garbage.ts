/**
 * Deletes the parts that no backup needs. A delete that fails or hangs stops no upload.
 * Their ids are never used again, so a delete may go on beside later uploads.
 */
import type { Clock } from '../../platform/clock.ts'
import { awaitAtMost } from '../../platform/waits.ts'
import { type Parts, partName } from '../backup-index.ts'
import type { EncryptedStore } from '../encrypted-store.ts'
import type { PartReader } from '../part-reader.ts'

/** An upload waits this long for the deletes before it. */
const WAIT_MS = 1000
const RETRY_MS = 30_000
/** One sweep ends after this many failures. */
const FAILURES_MAX = 3
/** The index forgets older garbage, so that it stays small. */
const LISTED_MIN = 64
const LISTED_MAX = 1024
const ENTRY_BYTES = 256

export class Garbage {
  /** When a delete has last succeeded. */
  deletedAt = Number.NEGATIVE_INFINITY
  readonly #store: EncryptedStore
  readonly #reader: PartReader
  readonly #clock: Pick<Clock, 'now' | 'schedule'>
  readonly #deleted = new Set<string>()
  readonly #failed = new Map<string, { readonly at: number; readonly error: unknown }>()
  #sweeping: Promise<unknown> | undefined

  constructor(store: EncryptedStore, reader: PartReader, clock: Pick<Clock, 'now' | 'schedule'>) {
    this.#store = store
    this.#reader = reader
    this.#clock = clock
  }

  /** Why some garbage is still there. */
  get failure(): unknown {
    return this.#failed.values().next().value?.error
  }

  /** What the next index must list. */
  remaining(garbage: readonly Parts[]): Parts[] {
    const most = Math.min(LISTED_MAX, Math.max(LISTED_MIN, this.#store.maxBytes / ENTRY_BYTES))
    return garbage.filter(each => !this.#deleted.has(keyOf(each))).slice(-most)
  }

  /** Begins a sweep unless one runs, and waits briefly for it. */
  async sweepBriefly(due: readonly Parts[], signal: AbortSignal): Promise<void> {
    if (this.#sweeping !== undefined) return
    const sweeping = this.sweep(due, signal)
    await awaitAtMost(this.#clock, { ms: WAIT_MS }, sweeping)
  }

  /**
   * Resolves with whether it has deleted anything, and never rejects.
   * @param due all garbage of the index that is due
   * @param retryMs garbage whose delete has failed within this time is skipped
   */
  async sweep(due: readonly Parts[], signal: AbortSignal, retryMs = RETRY_MS): Promise<boolean> {
    while (this.#sweeping !== undefined) await this.#sweeping
    const sweeping = this.#sweep(due, signal, retryMs).finally(() => {
      this.#sweeping = undefined
    })
    this.#sweeping = sweeping
    return sweeping
  }

  /** @param from the number of the first part to delete */
  async delete({ id, parts, mayHaveMore }: Parts, signal: AbortSignal, from = 0): Promise<void> {
    const end = mayHaveMore ? await this.#reader.firstMissing(id, parts, signal) : parts
    // The last part goes first, so an interruption leaves no gap.
    for (let number = end - 1; number >= from; number--) await this.deleteObject(partName(id, number), signal)
  }

  async deleteObject(name: string, signal: AbortSignal): Promise<void> {
    await this.#store.delete(name, signal)
    this.deletedAt = this.#clock.now()
  }

  async #sweep(due: readonly Parts[], signal: AbortSignal, retryMs: number): Promise<boolean> {
    const keys = new Set(due.map(keyOf))
    for (const known of [this.#deleted, this.#failed])
      for (const key of known.keys()) if (!keys.has(key)) known.delete(key)
    const failedAt = (parts: Parts) => this.#failed.get(keyOf(parts))?.at ?? Number.MIN_SAFE_INTEGER
    const wanted = due.filter(each => !this.#deleted.has(keyOf(each)) && failedAt(each) + retryMs <= this.#clock.now())
    const before = this.#deleted.size
    let failures = 0
    // Parts that cannot be deleted come last, so they keep no others in the store.
    for (const parts of wanted.sort((one, other) => failedAt(one) - failedAt(other))) {
      try {
        await this.delete(parts, signal)
        this.#deleted.add(keyOf(parts))
        this.#failed.delete(keyOf(parts))
      } catch (error) {
        if (signal.aborted) break
        this.#failed.set(keyOf(parts), { at: this.#clock.now(), error })
        if (++failures === FAILURES_MAX) break
      }
    }
    return this.#deleted.size > before
  }
}

function keyOf({ id, dueAt }: Parts): string {
  return `${id} ${dueAt}`
}
