/** Sends the keys that an instance does not own to their owners. A key that cannot be sent stays. Nothing rejects. */
import type { ClientClock } from '../../../platform/clock.ts'
import type { InstanceCalls } from './instance-calls.ts'
import { type KeyCounts, type MovedKey, slotOf } from './key-counts.ts'

/** Keeps a message below 1 MiB, and its handling within a few ms. */
const MOVED_BYTES_MAX = 256 * 1024

/** Undefined for a slot of this instance. */
type OwnerOf = (slot: number, skipped: readonly string[]) => string | undefined

export class KeyHandover {
  /** The calls of `send` that have not resolved. */
  readonly running = new Set<Promise<unknown>>()
  readonly #messages = new Set<Promise<unknown>>()
  readonly #clock: ClientClock
  readonly #counts: KeyCounts
  readonly #calls: InstanceCalls
  readonly #ownerOf: OwnerOf

  constructor(clock: ClientClock, counts: KeyCounts, calls: InstanceCalls, ownerOf: OwnerOf) {
    this.#clock = clock
    this.#counts = counts
    this.#calls = calls
    this.#ownerOf = ownerOf
  }

  /** Sends these keys, or else all. */
  send(keys?: readonly string[]): Promise<unknown> {
    return tracked(this.running, this.#send(keys))
  }

  /** Resolves when these keys have arrived, also those that were in flight. */
  async flush(keys: readonly string[]): Promise<void> {
    await this.send(keys)
    await Promise.all(this.#messages)
  }

  async #send(keys: readonly string[] | undefined): Promise<void> {
    const failed: string[] = []
    const send = ([owner, moved]: [string, MovedKey[]]) =>
      this.#calls.call(owner, 'keys', moved).catch(() => {
        failed.push(owner)
        // If they have arrived all the same, they count twice.
        this.#counts.moveIn(moved, this.#clock.now())
      })
    for (let parts = this.#take(keys, failed); parts.length > 0; parts = this.#take(keys, failed))
      await tracked(this.#messages, Promise.all(parts.map(send)))
  }

  /** Removes the keys of the next messages from the counts. Returns them by owner. */
  #take(keys: readonly string[] | undefined, failed: readonly string[]): [string, MovedKey[]][] {
    const parts = new Map<string, MovedKey[]>()
    const now = this.#clock.now()
    let room = MOVED_BYTES_MAX
    for (const [at, slot] of (keys?.map(slotOf) ?? this.#counts.slots()).entries()) {
      const owner = this.#ownerOf(slot, failed)
      if (owner === undefined) continue
      room -= this.#counts.moveOut(slot, parts.getOrInsert(owner, []), room, now, keys?.[at])
      if (room <= 0) break
    }
    return [...parts].filter(([, moved]) => moved.length > 0)
  }
}

export function tracked(inFlight: Set<Promise<unknown>>, work: Promise<unknown>): Promise<unknown> {
  inFlight.add(work)
  return work.finally(() => inFlight.delete(work))
}

/** Also waits for the work that begins meanwhile. */
export async function settled(inFlight: ReadonlySet<Promise<unknown>>): Promise<void> {
  while (inFlight.size > 0) await Promise.allSettled(inFlight)
}
